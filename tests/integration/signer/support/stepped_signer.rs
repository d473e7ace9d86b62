//! A signer without a cluster: its guard, which a test takes through single steps, and a disk that can fail.

use std::{
    io,
    sync::{Arc, Mutex},
};

use futures::FutureExt;
use mainstay_signer::{
    Counts, DoubleSignGuard, SigningDecision, SigningRequest,
    durable_guard::DurableGuard,
    follow::look,
    privval::{BlockId, PartSetHeader, Place, Step, Timestamp, Vote, canonical, message},
    registry::RegistryError,
    signature_log::SignatureLog,
    store::Medium,
};
use mainstay_signing::{Boot, Event, Pod, Share, signing::Me};
use mainstay_test_support::signing_records::Records;
use tempfile::TempDir;

use crate::signer::CHAIN;

/// A disk with durable and merely written content. It fails at operation number `fails_at`; `remains` decides what remains.
#[derive(Clone, Default)]
pub struct Disk(Arc<Mutex<DiskState>>);

#[derive(Default)]
struct DiskState {
    durable: Vec<u8>,
    written: Vec<u8>,
    operations: u32,
    fails_at: Option<u32>,
    remains: Remains,
}

/// What remains of unsynced writes after a failure.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Remains {
    #[default]
    Nothing,
    Half,
    All,
}

impl Disk {
    pub fn failing(fails_at: u32, remains: Remains) -> Self {
        Self(Arc::new(Mutex::new(DiskState { fails_at: Some(fails_at), remains, ..DiskState::default() })))
    }

    /// The durable content.
    pub fn durable(&self) -> Vec<u8> {
        self.0.lock().unwrap().durable.clone()
    }

    /// Restores an earlier content.
    pub fn roll_back(&self, durable: Vec<u8>) {
        self.0.lock().unwrap().durable = durable;
    }

    fn operate(&self) -> io::Result<std::sync::MutexGuard<'_, DiskState>> {
        let mut state = self.0.lock().unwrap();
        state.operations += 1;
        if state.fails_at == Some(state.operations) {
            let (durable, written) = (state.durable.clone(), state.written.clone());
            state.durable = match state.remains {
                Remains::Nothing => durable,
                Remains::All => written,
                Remains::Half => {
                    // Only the first bytes of each slot are new.
                    let mut torn = written;
                    for (at, byte) in torn.iter_mut().enumerate().filter(|(at, _)| at % 4096 >= 300) {
                        *byte = durable.get(at).copied().unwrap_or(0);
                    }
                    torn
                }
            };
            let durable = state.durable.clone();
            state.written = durable;
            return Err(io::Error::other("the disk is gone"));
        }
        Ok(state)
    }
}

impl Medium for Disk {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        let mut state = self.0.lock().unwrap();
        let durable = state.durable.clone();
        state.written = durable;
        Ok(state.durable.clone())
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        let at = usize::try_from(at).unwrap();
        // A failed write may be partly done.
        let end = at + bytes.len();
        {
            let mut state = self.0.lock().unwrap();
            let length = state.written.len().max(end);
            state.written.resize(length, 0);
            state.written[at..end].copy_from_slice(bytes);
        }
        self.operate().map(drop)
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut state = self.operate()?;
        let written = state.written.clone();
        state.durable = written;
        Ok(())
    }
}

fn pod_of(name: &str) -> Arc<Pod> {
    Arc::new(Pod { member: name.into(), uid: format!("uid-{name}"), node: "n1".into() })
}

/// One process of a member.
pub struct SteppedSigner {
    pub guard: Arc<Mutex<DurableGuard<Disk>>>,
    pub counts: Counts,
    pub folder: Arc<TempDir>,
}

impl SteppedSigner {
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
    pub fn read_record(&self, record: &Records) -> Result<(), RegistryError> {
        look(&self.guard, record).now_or_never().expect("a record in memory answers at once")
    }

    /// The decision about a vote for a block whose hash consists of the byte `block`.
    pub fn vote(&mut self, height: u64, round: u32, kind: i32, block: u8, seconds: i64) -> SigningDecision {
        self.vote_for(height, round, kind, &[block; 32], seconds)
    }

    pub fn vote_for(&mut self, height: u64, round: u32, kind: i32, hash: &[u8], seconds: i64) -> SigningDecision {
        let vote = Vote {
            kind,
            height: height.try_into().unwrap(),
            round: round.try_into().unwrap(),
            block: BlockId { hash, parts: PartSetHeader { total: 1, hash } },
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
        self.guard.decide(&SigningRequest { place, block: vote.block, time: vote.time, sign_bytes: &sign_bytes })
    }

    pub fn prevote(&mut self, height: u64, block: u8) -> SigningDecision {
        self.vote(height, 0, message::PREVOTE, block, 1_000)
    }

    pub fn assert_refuses(&mut self, height: u64, words: &str) {
        let SigningDecision::Refuse(why) = self.prevote(height, 9) else { panic!("signed {height}") };
        assert!(why.contains(words), "{height}: {why}");
    }

    pub fn lines(&self) -> Vec<mainstay_signer::signature_log::Line> {
        let text = std::fs::read_to_string(self.folder.path().join("signatures.log")).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

/// The former signer has not answered for so long (milliseconds), and the chain does not need its key.
pub fn report_silence(record: &Records, waited: u64) {
    record.step(Event::Found { proof: None, share: Share::Small, waited });
}
