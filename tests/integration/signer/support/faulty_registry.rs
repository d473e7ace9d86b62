//! An API server that loses answers and applies writes late, and an operator process that constantly moves the signer.

use std::sync::{Arc, Mutex};

use fastrand::Rng;
use mainstay_resources::{SigningIdentitySpec, SigningIdentityStatus};
use mainstay_signer::registry::{Registry, RegistryError, Seen};
use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Phase, Pod, Record, Share, step};

/// A safety rule that is left out, to prove that the tests detect it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Without {
    Nothing,
    /// All processes have the same boot ID.
    BootIds,
    /// The API server accepts writes with an outdated version.
    CompareAndSwap,
    /// Nothing is ever durable.
    Durability,
}

/// The API server and the operator process.
#[derive(Clone)]
pub struct FaultyRegistry(pub Arc<Mutex<State>>);

pub struct State {
    rng: Rng,
    version: u64,
    status: SigningIdentityStatus,
    /// Writes that timed out and have not arrived yet.
    late: Vec<(u64, SigningIdentityStatus)>,
    /// All pods, including former ones.
    pub pods: Vec<Arc<Pod>>,
    pub without: Without,
    /// Whether no more faults occur.
    pub faults_stopped: bool,
}

impl FaultyRegistry {
    /// Without an active signer.
    pub fn new(rng: Rng, without: Without) -> Self {
        let status = SigningIdentityStatus::from(&Record::adopted(Epoch(0), Activation(1), Height(100)));
        let (late, pods) = (Vec::new(), Vec::new());
        Self(Arc::new(Mutex::new(State { rng, version: 1, status, late, pods, without, faults_stopped: false })))
    }
}

impl State {
    pub fn record(&self) -> Record {
        Record::try_from(&self.status).unwrap()
    }

    fn apply(&mut self, event: Event) {
        let next = step(&self.record(), event);
        if next != self.record() {
            (self.version, self.status) = (self.version + 1, SigningIdentityStatus::from(&next));
        }
    }

    /// The next step of the operator process.
    pub fn operate(&mut self) {
        let record = self.record();
        let event = match &record.phase {
            Phase::Active(_) => Event::Wanted { epoch: record.term.epoch },
            Phase::Revoking { .. } => {
                let (waited, share) = (self.rng.u64(..3) * 10_000, self.rng.u64(..4));
                let share = if share == 0 && !self.faults_stopped { Share::Third } else { Share::Small };
                Event::Found { proof: None, share, waited }
            }
            Phase::Fenced(_) => {
                let pod = self.rng.usize(..self.pods.len());
                let pod = if self.faults_stopped { self.pods.last() } else { self.pods.get(pod) };
                let (pod, activation) = (Arc::clone(pod.unwrap()), Activation(self.rng.u64(..).into()));
                Event::Offered { pod, activation, hand_over: HandOver::Gate }
            }
        };
        self.apply(event);
    }

    /// Events during a request.
    fn interfere(&mut self) {
        if self.faults_stopped {
            return;
        }
        if self.rng.u32(..80) == 0 || !matches!(self.record().phase, Phase::Active(_)) && self.rng.u32(..3) == 0 {
            self.operate();
        }
        if !self.late.is_empty() && self.rng.u32(..3) == 0 {
            let at = self.rng.usize(..self.late.len());
            let (version, status) = self.late.swap_remove(at);
            self.write(version, status);
        }
    }

    fn write(&mut self, version: u64, status: SigningIdentityStatus) -> bool {
        let fits = version == self.version || self.without == Without::CompareAndSwap;
        if fits {
            (self.version, self.status) = (self.version + 1, status);
        }
        fits
    }

    fn seen(&self) -> Seen {
        let spec = SigningIdentitySpec {
            network: "n".into(),
            namespace: "ns".into(),
            group: "g".into(),
            window: 8,
            additional_keys: Vec::new(),
        };
        Seen { version: self.version.to_string(), spec, record: Some(self.record()) }
    }
}

fn unanswered<T>() -> Result<T, RegistryError> {
    Err(RegistryError::Failed("no answer".into()))
}

#[expect(clippy::unused_async_trait_impl, reason = "it answers when it is polled, like the real one")]
impl Registry for FaultyRegistry {
    async fn read(&self) -> Result<Seen, RegistryError> {
        let mut state = self.0.lock().unwrap();
        state.interfere();
        if !state.faults_stopped && state.rng.u32(..8) == 0 { unanswered() } else { Ok(state.seen()) }
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, RegistryError> {
        let mut state = self.0.lock().unwrap();
        state.interfere();
        let (version, status) = (seen.version.parse().unwrap(), SigningIdentityStatus::from(record));
        let outcome = if state.faults_stopped { 9 } else { state.rng.u64(..10) };
        match outcome {
            0 => unanswered(),
            1 => {
                state.late.push((version, status));
                unanswered()
            }
            2 => {
                state.write(version, status);
                unanswered()
            }
            _ if state.write(version, status) => Ok(state.seen()),
            _ => Err(RegistryError::Conflict),
        }
    }
}
