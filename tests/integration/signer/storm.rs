//! Randomized fault injection with two members: power failures during writes, volumes that are rolled back or corrupted,
//! processes that outlive their pods, lost answers and late writes of the API server, and random requests. Every signature
//! is checked from outside.

use std::{
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{Arc, Mutex},
};

use mainstay_signer::{
    Counts,
    durable_guard::{DurableGuard, lock},
    follow::look,
    signature_log::SignatureLog,
};
use mainstay_signing::{Boot, Pod, Term, signing::Me};
use tempfile::TempDir;

use crate::{
    dice::Dice,
    signer::{
        node::{Ask, KINDS, Signatures},
        server::{Server, Without},
        volume::{Handle, Volume},
    },
};

/// A running process.
struct Life {
    guard: Arc<Mutex<DurableGuard<Handle>>>,
    handle: Handle,
    member: usize,
    /// A unique number, also if all boot IDs are equal.
    number: u64,
}

/// The panic payload of a process whose disk fails.
struct Death;

struct World {
    random: Dice,
    server: Server,
    volumes: [Volume; 2],
    lives: Vec<Life>,
    signatures: Signatures,
    /// The only process that may sign at a height.
    owners: BTreeMap<u64, (Term, u64)>,
    boots: u64,
    head: u64,
    folder: TempDir,
    runtime: tokio::runtime::Runtime,
    deaths: u32,
}

impl World {
    fn new(seed: u64, without: Without) -> Self {
        let mut random = Dice(seed);
        let server = Server::new(Dice(random.roll()), without);
        let mut world = Self {
            random,
            server,
            volumes: [(); 2].map(|()| match without {
                Without::Durability => Volume::lying(),
                _ => Volume::default(),
            }),
            lives: Vec::new(),
            signatures: Signatures::default(),
            owners: BTreeMap::new(),
            boots: 0,
            head: 100,
            folder: tempfile::tempdir().unwrap(),
            runtime: tokio::runtime::Builder::new_current_thread().build().unwrap(),
            deaths: 0,
        };
        for member in [0, 1] {
            world.pod(member);
            world.start(member);
        }
        world
    }

    /// A new pod of a member. Processes of the former pod may continue.
    fn pod(&self, member: usize) {
        let mut inside = self.server.0.lock().unwrap();
        let uid = format!("uid-{}", inside.pods.len());
        let pod = Pod { member: ["a", "b"][member].into(), uid, node: "n1".into() };
        inside.pods.push(Arc::new(pod));
    }

    /// Starts a process in the newest pod of a member.
    fn start(&mut self, member: usize) {
        self.boots += 1;
        let inside = self.server.0.lock().unwrap();
        let name = ["a", "b"][member];
        let pod = Arc::clone(inside.pods.iter().rfind(|pod| pod.member == name).unwrap());
        let boot = if inside.without == Without::BootIds { 7 } else { self.boots };
        drop(inside);
        let (handle, signature_log) =
            (self.volumes[member].handle(), SignatureLog::open(self.folder.path()).unwrap());
        let me = Me { pod, boot: Boot(boot.into()) };
        let guard = DurableGuard::open(me, handle.clone(), signature_log, Counts::default(), || 0).unwrap();
        let guard = Arc::new(Mutex::new(guard.dying(|_| resume_unwind(Box::new(Death)))));
        self.lives.push(Life { guard, handle, member, number: self.boots });
    }

    /// Runs `work` with a process, which may end through it.
    fn with<T>(&mut self, which: usize, work: impl FnOnce(&mut Self, &Life) -> T) {
        let life = self.lives.swap_remove(which);
        match catch_unwind(AssertUnwindSafe(|| work(self, &life))) {
            Ok(_) => self.lives.push(life),
            Err(end) if end.is::<Death>() => {
                self.deaths += 1;
                let power = self.random.one_in(2);
                self.volumes[life.member].died(power, &mut self.random);
                if power {
                    // A power failure ends all processes of the machine.
                    self.lives.retain(|other| other.member != life.member);
                }
            }
            Err(wrong) => resume_unwind(wrong),
        }
    }

    fn any(&mut self) -> Option<usize> {
        let many = self.lives.len() as u64;
        (many > 0).then(|| usize::try_from(self.random.below(many)).unwrap())
    }

    fn look(&mut self, which: usize) {
        let server = self.server.clone();
        self.with(which, |world, life| drop(world.runtime.block_on(look(&life.guard, &server))));
    }

    fn ask(&mut self, which: usize, ask: &Ask) {
        self.with(which, |world, life| {
            let (signed, _) = world.signatures.hear(&ask.frame(), &mut Arc::clone(&life.guard)).unwrap();
            if signed > 0 {
                let owner = (lock(&life.guard).gate().hold().unwrap().term, life.number);
                let first = world.owners.entry(ask.height.unsigned_abs()).or_insert(owner);
                assert_eq!(*first, owner, "two owners of {}", ask.height);
            }
        });
    }

    fn nonsense(&mut self) -> Ask {
        let near = self.head + self.random.below(3);
        let height = match self.random.below(12) {
            0 => self.random.below(near),
            1 => near + self.random.below(600),
            2 => self.random.roll() >> 2,
            _ => near,
        };
        Ask {
            kind: KINDS[usize::try_from(self.random.below(3)).unwrap()],
            height: height.try_into().unwrap(),
            round: i32::try_from(self.random.below(2)).unwrap(),
            block: Some(u8::try_from(self.random.below(3)).unwrap()),
            seconds: self.random.below(3).try_into().unwrap(),
        }
    }

    fn turn(&mut self) {
        let member = usize::try_from(self.random.below(2)).unwrap();
        match self.random.below(100) {
            0..25 => {
                if let Some(which) = self.any() {
                    self.look(which);
                }
            }
            25..72 => {
                if let Some(which) = self.any() {
                    let ask = self.nonsense();
                    self.ask(which, &ask);
                }
            }
            72..85 => self.head += 1 + self.random.below(2),
            85..88 => {
                if let Some(which) = self.any() {
                    let fuse = self.random.below(4) + 1;
                    self.lives[which].handle.fail_after(fuse);
                }
            }
            88 => {
                if let Some(which) = self.any() {
                    self.with(which, |_, life| lock(&life.guard).stop());
                }
            }
            // A killed process loses no written data.
            89 => {
                if let Some(which) = self.any() {
                    drop(self.lives.swap_remove(which));
                }
            }
            90 => self.volumes[member].roll_back(&mut self.random),
            91 => self.volumes[member].rot(&mut self.random),
            92 => self.pod(member),
            _ if self.lives.len() < 4 => self.start(member),
            _ => {}
        }
    }

    /// Ends all faults. A new pod must be able to sign, with nothing but the operator process.
    fn recover(&mut self) {
        self.lives.clear();
        self.pod(0);
        let mut inside = self.server.0.lock().unwrap();
        inside.calm = true;
        let (before, uid) = (inside.record().term.epoch, inside.pods.last().unwrap().uid.clone());
        while inside.record().term.epoch == before
            || inside.record().holder().is_none_or(|holder| holder.pod.uid != uid)
        {
            inside.operate();
        }
        let height = (inside.record().floor.0 + 1).try_into().unwrap();
        drop(inside);
        self.start(0);
        for round in 0..3 {
            self.ask(0, &Ask { kind: KINDS[0], height, round, block: Some(9), seconds: 1 });
            self.look(0);
        }
        let last = self.signatures.places().last().map(|place| i64::try_from(place.height).unwrap());
        assert_eq!(last, Some(height), "the key cannot sign any more");
    }
}

/// One random run. Returns the numbers of signatures and of processes that ended through disk failures.
fn live(seed: u64, without: Without) -> (usize, u32) {
    let mut world = World::new(seed, without);
    for _ in 0..400 {
        world.turn();
    }
    world.recover();
    (world.signatures.places().len(), world.deaths)
}

fn seeds(usual: u64) -> u64 {
    std::env::var("RUNS").ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

#[test]
fn random_faults_cause_no_double_signature() {
    let (mut signed, mut deaths) = (0, 0);
    let runs = seeds(150);
    for seed in 0..runs {
        let world = catch_unwind(|| live(seed, Without::Nothing)).unwrap_or_else(|_| panic!("seed {seed}"));
        (signed, deaths) = (signed + world.0, deaths + world.1);
    }
    println!("{runs} runs: {signed} signatures, {deaths} disk failures");
    assert!(signed as u64 > 5 * runs && u64::from(deaths) > runs, "{signed} signatures, {deaths} disk failures");
}

/// Proves that the checks above detect double signatures.
#[test]
fn missing_safety_rule_causes_a_detected_double_signature() {
    for without in [Without::BootIds, Without::CompareAndSwap] {
        let twice = |seed| {
            let end = catch_unwind(|| live(seed, without)).err();
            let words = end.and_then(|end| end.downcast::<String>().ok());
            words.is_some_and(|words| words.contains("two owners") || words.contains("signed twice"))
        };
        assert!((0..300).any(twice), "{without:?}");
    }
}

/// No process signs because of the disk's content alone: each has a new boot ID, and does not use the claims of others. So
/// durable state only saves reserved heights, and the boot IDs prevent double signatures.
#[test]
fn disk_without_durability_causes_no_double_signature() {
    let signed: usize = (0..seeds(150)).map(|seed| live(seed, Without::Durability).0).sum();
    assert!(signed > 100, "{signed} signatures");
}
