//! A signer without a cluster: its guard, a signing record in memory with compare-and-swap, and a disk that can fail.

use std::{
    io,
    sync::{Arc, Mutex},
};

use mainstay_resources::SigningIdentitySpec;
use mainstay_signer::{
    Counts, DoubleSignGuard, SigningDecision, VoteRequest,
    durable_guard::DurableGuard,
    follow::look,
    privval::{BlockId, PartSetHeader, Place, Step, Timestamp, Vote, canonical, message},
    registry::{Registry, RegistryError, Seen},
    signature_log::SignatureLog,
    store::Medium,
};
use mainstay_signing::{Activation, Boot, Epoch, Event, HandOver, Height, Pod, Record, Share, signing::Me};
use tempfile::TempDir;

use crate::signer::CHAIN;

/// The API server.
#[derive(Clone)]
pub struct Memory(Arc<Mutex<(u64, Option<Record>, bool)>>);

impl Memory {
    pub fn adopted(floor: u64) -> Self {
        let record = Record::adopted(Epoch(0), Activation(1), Height(floor));
        Self(Arc::new(Mutex::new((1, Some(record), true))))
    }

    pub fn record(&self) -> Record {
        self.0.lock().unwrap().1.clone().unwrap()
    }

    /// Sets whether it answers.
    pub fn answers(&self, answers: bool) {
        self.0.lock().unwrap().2 = answers;
    }

    /// Applies an event, as the operator does.
    pub fn step(&self, event: Event) {
        let mut state = self.0.lock().unwrap();
        let next = mainstay_signing::step(state.1.as_ref().unwrap(), event);
        (state.0, state.1) = (state.0 + 1, Some(next));
    }

    pub fn offer(&self, pod: &str) {
        let activation = Activation(u128::from(self.record().term.epoch.0) + 100);
        self.step(Event::Offered { pod: pod_of(pod), activation, hand_over: HandOver::Gate });
    }

    pub fn put(&self, record: Record) {
        let mut state = self.0.lock().unwrap();
        (state.0, state.1) = (state.0 + 1, Some(record));
    }
}

impl Registry for Memory {
    async fn read(&self) -> Result<Seen, RegistryError> {
        let (version, record, answers) = self.0.lock().unwrap().clone();
        if !answers {
            return Err(RegistryError::Failed("no answer".into()));
        }
        let spec =
            SigningIdentitySpec { network: "n".into(), namespace: "ns".into(), group: "g".into(), window: 20 };
        Ok(Seen { version: version.to_string(), spec, record })
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, RegistryError> {
        {
            let mut state = self.0.lock().unwrap();
            if state.0.to_string() != seen.version {
                return Err(RegistryError::Conflict);
            }
            (state.0, state.1) = (state.0 + 1, Some(record.clone()));
        }
        self.read().await
    }
}

/// A disk with durable and merely written content. It fails at operation number `fails_at`; `leaves` decides what remains.
#[derive(Clone, Default)]
pub struct Disk(Arc<Mutex<Inside>>);

#[derive(Default)]
struct Inside {
    durable: Vec<u8>,
    written: Vec<u8>,
    operations: u32,
    fails_at: Option<u32>,
    leaves: Leaves,
}

/// What remains of unsynced writes after a failure.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Leaves {
    #[default]
    Nothing,
    Half,
    All,
}

impl Disk {
    pub fn failing(fails_at: u32, leaves: Leaves) -> Self {
        Self(Arc::new(Mutex::new(Inside { fails_at: Some(fails_at), leaves, ..Inside::default() })))
    }

    /// The durable content.
    pub fn durable(&self) -> Vec<u8> {
        self.0.lock().unwrap().durable.clone()
    }

    /// Restores an earlier content.
    pub fn roll_back(&self, durable: Vec<u8>) {
        self.0.lock().unwrap().durable = durable;
    }

    fn operate(&self) -> io::Result<std::sync::MutexGuard<'_, Inside>> {
        let mut inside = self.0.lock().unwrap();
        inside.operations += 1;
        if inside.fails_at == Some(inside.operations) {
            let (durable, written) = (inside.durable.clone(), inside.written.clone());
            inside.durable = match inside.leaves {
                Leaves::Nothing => durable,
                Leaves::All => written,
                Leaves::Half => {
                    // Only the first bytes of each slot are new.
                    let mut torn = written;
                    for (at, byte) in torn.iter_mut().enumerate().filter(|(at, _)| at % 4096 >= 300) {
                        *byte = durable.get(at).copied().unwrap_or(0);
                    }
                    torn
                }
            };
            let durable = inside.durable.clone();
            inside.written = durable;
            return Err(io::Error::other("the disk is gone"));
        }
        Ok(inside)
    }
}

impl Medium for Disk {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        let mut inside = self.0.lock().unwrap();
        let durable = inside.durable.clone();
        inside.written = durable;
        Ok(inside.durable.clone())
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        let at = usize::try_from(at).unwrap();
        // A failed write may be partly done.
        let end = at + bytes.len();
        {
            let mut inside = self.0.lock().unwrap();
            let length = inside.written.len().max(end);
            inside.written.resize(length, 0);
            inside.written[at..end].copy_from_slice(bytes);
        }
        self.operate().map(drop)
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut inside = self.operate()?;
        let written = inside.written.clone();
        inside.durable = written;
        Ok(())
    }
}

fn pod_of(name: &str) -> Arc<Pod> {
    Arc::new(Pod { member: name.into(), uid: format!("uid-{name}"), node: "n1".into() })
}

/// One process of a member.
pub struct Process {
    pub guard: Arc<Mutex<DurableGuard<Disk>>>,
    pub counts: Counts,
    pub folder: Arc<TempDir>,
}

impl Process {
    pub fn start(member: &str, boot: u128, medium: &Disk, folder: &Arc<TempDir>) -> Self {
        let counts = Counts::default();
        let me = Me { pod: pod_of(member), boot: Boot(boot) };
        let signature_log = SignatureLog::open(folder.path()).unwrap();
        let guard = DurableGuard::open(me, medium.clone(), signature_log, counts.clone(), || 0).unwrap();
        let guard = Arc::new(Mutex::new(guard.dying(|error| panic!("disk failure: {error}"))));
        Self { guard, counts, folder: Arc::clone(folder) }
    }

    pub fn new(member: &str, boot: u128) -> Self {
        Self::start(member, boot, &Disk::default(), &Arc::new(tempfile::tempdir().unwrap()))
    }

    /// Reads the record once.
    pub fn look(&self, record: &Memory) -> Result<(), RegistryError> {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(look(&self.guard, record))
    }

    /// The decision about a vote for a block whose hash consists of the byte `block`.
    pub fn vote(&mut self, height: u64, round: u32, kind: i32, block: u8, seconds: i64) -> SigningDecision {
        let hash = [block; 32];
        let vote = Vote {
            kind,
            height: height.try_into().unwrap(),
            round: round.try_into().unwrap(),
            block: BlockId { hash: &hash, parts: PartSetHeader { total: 1, hash: &hash } },
            time: Timestamp::new(seconds, 0).unwrap(),
            address: &[],
            index: 0,
            signature: &[],
            extension: &[],
            extension_signature: &[],
        };
        let step = if kind == message::PREVOTE { Step::Prevote } else { Step::Precommit };
        let sign_bytes = canonical::vote(CHAIN, &vote);
        let place = Place { height, round, step };
        self.guard.vote(&VoteRequest { place, vote: &vote, sign_bytes: &sign_bytes })
    }

    pub fn prevote(&mut self, height: u64, block: u8) -> SigningDecision {
        self.vote(height, 0, message::PREVOTE, block, 1_000)
    }

    pub fn refuses(&mut self, height: u64, words: &str) {
        let SigningDecision::Refuse(why) = self.prevote(height, 9) else { panic!("signed {height}") };
        assert!(why.contains(words), "{height}: {why}");
    }

    pub fn lines(&self) -> Vec<mainstay_signer::signature_log::Line> {
        let text = std::fs::read_to_string(self.folder.path().join("signatures.log")).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

pub fn revoke(record: &Memory) {
    record.step(Event::Wanted { epoch: record.record().term.epoch });
}

pub fn found(record: &Memory, waited: u64) {
    record.step(Event::Found { proof: None, share: Share::Small, waited });
}
