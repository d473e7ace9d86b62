//! Randomized fault injection with two members: power failures during writes, volumes that are rolled back or corrupted,
//! processes that outlive their pods, lost answers and late writes of the API server, and random requests. Every signature
//! is checked from outside.

use std::{
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{Arc, Mutex},
};

use fastrand::Rng;
use mainstay_signer::{
    Counts,
    durable_guard::{DurableGuard, lock},
    follow::look,
    signature_log::SignatureLog,
};
use mainstay_signing::{Boot, Pod, Term, signing::Me};
use tempfile::TempDir;

use crate::signer::support::{
    faulty_registry::{FaultyRegistry, Without},
    node::{KINDS, SignRequest, Signatures},
    volume::{Handle, Volume},
};

/// A running process.
struct Process {
    guard: Arc<Mutex<DurableGuard<Handle>>>,
    handle: Handle,
    member: usize,
    /// A unique number, also if all boot IDs are equal.
    number: u64,
}

/// The panic payload of a process whose disk fails.
struct DiskFailure;

struct Cluster {
    rng: Rng,
    registry: FaultyRegistry,
    volumes: [Volume; 2],
    processes: Vec<Process>,
    signatures: Signatures,
    /// The only process that may sign at a height.
    owners: BTreeMap<u64, (Term, u64)>,
    boots: u64,
    head: u64,
    folder: TempDir,
    runtime: tokio::runtime::Runtime,
    disk_failures: u32,
}

impl Cluster {
    fn new(seed: u64, without: Without) -> Self {
        let mut rng = Rng::with_seed(seed);
        let registry = FaultyRegistry::new(rng.fork(), without);
        let mut cluster = Self {
            rng,
            registry,
            volumes: [(); 2].map(|()| match without {
                Without::Durability => Volume::without_durability(),
                _ => Volume::default(),
            }),
            processes: Vec::new(),
            signatures: Signatures::default(),
            owners: BTreeMap::new(),
            boots: 0,
            head: 100,
            folder: tempfile::tempdir().unwrap(),
            runtime: tokio::runtime::Builder::new_current_thread().build().unwrap(),
            disk_failures: 0,
        };
        for member in [0, 1] {
            cluster.add_pod(member);
            cluster.start(member);
        }
        cluster
    }

    /// A new pod of a member. Processes of the former pod may continue.
    fn add_pod(&self, member: usize) {
        let mut state = self.registry.0.lock().unwrap();
        let uid = format!("uid-{}", state.pods.len());
        let pod = Pod { member: ["a", "b"][member].into(), uid, node: "n1".into() };
        state.pods.push(Arc::new(pod));
    }

    /// Starts a process in the newest pod of a member.
    fn start(&mut self, member: usize) {
        self.boots += 1;
        let state = self.registry.0.lock().unwrap();
        let name = ["a", "b"][member];
        let pod = Arc::clone(state.pods.iter().rfind(|pod| pod.member == name).unwrap());
        let boot = if state.without == Without::BootIds { 7 } else { self.boots };
        drop(state);
        let (handle, signature_log) =
            (self.volumes[member].handle(), SignatureLog::open(self.folder.path()).unwrap());
        let me = Me { pod, boot: Boot(boot.into()) };
        let guard = DurableGuard::open(me, handle.clone(), signature_log, Counts::default(), || 0).unwrap();
        let guard = Arc::new(Mutex::new(guard.dying(|_| resume_unwind(Box::new(DiskFailure)))));
        self.processes.push(Process { guard, handle, member, number: self.boots });
    }

    /// Runs `work` with a process, which may end through it.
    fn with_process<T>(&mut self, which: usize, work: impl FnOnce(&mut Self, &Process) -> T) {
        let process = self.processes.swap_remove(which);
        match catch_unwind(AssertUnwindSafe(|| work(self, &process))) {
            Ok(_) => self.processes.push(process),
            Err(end) if end.is::<DiskFailure>() => {
                self.disk_failures += 1;
                let power = self.rng.u32(..2) == 0;
                self.volumes[process.member].crash(power, &mut self.rng);
                if power {
                    // A power failure ends all processes of the machine.
                    self.processes.retain(|other| other.member != process.member);
                }
            }
            Err(wrong) => resume_unwind(wrong),
        }
    }

    fn random_process(&mut self) -> Option<usize> {
        let many = self.processes.len();
        (many > 0).then(|| self.rng.usize(..many))
    }

    fn look(&mut self, which: usize) {
        let registry = self.registry.clone();
        self.with_process(which, |cluster, process| {
            drop(cluster.runtime.block_on(look(&process.guard, &registry)));
        });
    }

    fn ask(&mut self, which: usize, ask: &SignRequest) {
        self.with_process(which, |cluster, process| {
            let (signed, _) = cluster.signatures.send(&ask.frame(), &mut Arc::clone(&process.guard)).unwrap();
            if signed > 0 {
                let owner = (lock(&process.guard).gate().hold().unwrap().term, process.number);
                let first = cluster.owners.entry(ask.height.unsigned_abs()).or_insert(owner);
                assert_eq!(*first, owner, "two owners of {}", ask.height);
            }
        });
    }

    fn random_request(&mut self) -> SignRequest {
        let near = self.head + self.rng.u64(..3);
        let height = match self.rng.u64(..12) {
            0 => self.rng.u64(..near),
            1 => near + self.rng.u64(..600),
            2 => self.rng.u64(..) >> 2,
            _ => near,
        };
        SignRequest {
            kind: KINDS[self.rng.usize(..3)],
            height: height.try_into().unwrap(),
            round: self.rng.i32(0..2),
            block: Some(self.rng.u8(..3)),
            seconds: self.rng.u64(..3).try_into().unwrap(),
        }
    }

    fn step(&mut self) {
        let member = self.rng.usize(..2);
        match self.rng.u64(..100) {
            0..25 => {
                if let Some(which) = self.random_process() {
                    self.look(which);
                }
            }
            25..72 => {
                if let Some(which) = self.random_process() {
                    let ask = self.random_request();
                    self.ask(which, &ask);
                }
            }
            72..85 => self.head += 1 + self.rng.u64(..2),
            85..88 => {
                if let Some(which) = self.random_process() {
                    let operations_left = self.rng.u64(1..=4);
                    self.processes[which].handle.fail_after(operations_left);
                }
            }
            88 => {
                if let Some(which) = self.random_process() {
                    self.with_process(which, |_, process| lock(&process.guard).stop());
                }
            }
            // A killed process loses no written data.
            89 => {
                if let Some(which) = self.random_process() {
                    drop(self.processes.swap_remove(which));
                }
            }
            90 => self.volumes[member].roll_back(&mut self.rng),
            91 => self.volumes[member].corrupt(&mut self.rng),
            92 => self.add_pod(member),
            _ if self.processes.len() < 4 => self.start(member),
            _ => {}
        }
    }

    /// Ends all faults. A new pod must be able to sign, with nothing but the operator process.
    fn recover(&mut self) {
        self.processes.clear();
        self.add_pod(0);
        let mut state = self.registry.0.lock().unwrap();
        state.faults_stopped = true;
        let (before, uid) = (state.record().term.epoch, state.pods.last().unwrap().uid.clone());
        while state.record().term.epoch == before
            || state.record().holder().is_none_or(|holder| holder.pod.uid != uid)
        {
            state.operate();
        }
        let height = (state.record().floor.0 + 1).try_into().unwrap();
        drop(state);
        self.start(0);
        for round in 0..3 {
            self.ask(0, &SignRequest { kind: KINDS[0], height, round, block: Some(9), seconds: 1 });
            self.look(0);
        }
        let last = self.signatures.places().last().map(|place| i64::try_from(place.height).unwrap());
        assert_eq!(last, Some(height), "the key cannot sign any more");
    }
}

/// One random run. Returns the numbers of signatures and of processes that ended through disk failures.
fn run_seed(seed: u64, without: Without) -> (usize, u32) {
    let mut cluster = Cluster::new(seed, without);
    for _ in 0..400 {
        cluster.step();
    }
    cluster.recover();
    (cluster.signatures.places().len(), cluster.disk_failures)
}

fn runs(usual: u64) -> u64 {
    std::env::var("RUNS").ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

#[test]
fn random_faults_cause_no_double_signature() {
    let (mut signed, mut disk_failures) = (0, 0);
    let runs = runs(150);
    for seed in 0..runs {
        let cluster = catch_unwind(|| run_seed(seed, Without::Nothing)).unwrap_or_else(|_| panic!("seed {seed}"));
        (signed, disk_failures) = (signed + cluster.0, disk_failures + cluster.1);
    }
    println!("{runs} runs: {signed} signatures, {disk_failures} disk failures");
    assert!(
        signed as u64 > 5 * runs && u64::from(disk_failures) > runs,
        "{signed} signatures, {disk_failures} disk failures"
    );
}

/// Proves that the checks above detect double signatures.
#[test]
fn missing_safety_rule_causes_a_detected_double_signature() {
    // The search starts at a seed that is known to sign twice; after a change it only takes longer.
    for (without, first_seed) in [(Without::BootIds, 1), (Without::CompareAndSwap, 779)] {
        let twice = |seed| {
            let end = catch_unwind(|| run_seed(seed, without)).err();
            let words = end.and_then(|end| end.downcast::<String>().ok());
            words.is_some_and(|words| words.contains("two owners") || words.contains("signed twice"))
        };
        let seed = (first_seed..10_000).find(|seed| twice(*seed));
        println!("without {without:?}: seed {seed:?} signs twice");
        assert!(seed.is_some(), "{without:?}");
    }
}

/// No process signs because of the disk's content alone: each has a new boot ID, and does not use the claims of others. So
/// durable state only saves reserved heights, and the boot IDs prevent double signatures.
#[test]
fn disk_without_durability_causes_no_double_signature() {
    let signed: usize = (0..runs(150)).map(|seed| run_seed(seed, Without::Durability).0).sum();
    assert!(signed > 100, "{signed} signatures");
}
