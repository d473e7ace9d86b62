//! An API server that loses answers and applies writes late, and an operator process that constantly moves the signer.

use std::sync::{Arc, Mutex};

use mainstay_resources::{SigningIdentitySpec, SigningIdentityStatus};
use mainstay_signer::registry::{Registry, RegistryError, Seen};
use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Phase, Pod, Record, Share, step};

use crate::dice::Dice;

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
pub struct Server(pub Arc<Mutex<Inside>>);

pub struct Inside {
    random: Dice,
    version: u64,
    status: SigningIdentityStatus,
    /// Writes that timed out and have not arrived yet.
    late: Vec<(u64, SigningIdentityStatus)>,
    /// All pods, including former ones.
    pub pods: Vec<Arc<Pod>>,
    pub without: Without,
    /// Whether no more faults occur.
    pub calm: bool,
}

impl Server {
    /// Without an active signer.
    pub fn new(random: Dice, without: Without) -> Self {
        let status = SigningIdentityStatus::from(&Record::adopted(Epoch(0), Activation(1), Height(100)));
        let (late, pods) = (Vec::new(), Vec::new());
        Self(Arc::new(Mutex::new(Inside { random, version: 1, status, late, pods, without, calm: false })))
    }
}

impl Inside {
    pub fn record(&self) -> Record {
        Record::try_from(&self.status).unwrap()
    }

    fn take(&mut self, event: Event) {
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
                let (waited, share) = (self.random.below(3) * 10_000, self.random.below(4));
                let share = if share == 0 && !self.calm { Share::Third } else { Share::Small };
                Event::Found { proof: None, share, waited }
            }
            Phase::Fenced(_) => {
                let pod = usize::try_from(self.random.below(self.pods.len() as u64)).unwrap();
                let pod = if self.calm { self.pods.last() } else { self.pods.get(pod) };
                let (pod, activation) = (Arc::clone(pod.unwrap()), Activation(self.random.roll().into()));
                Event::Offered { pod, activation, hand_over: HandOver::Gate }
            }
        };
        self.take(event);
    }

    /// Events during a request.
    fn meanwhile(&mut self) {
        if self.calm {
            return;
        }
        if self.random.one_in(80) || !matches!(self.record().phase, Phase::Active(_)) && self.random.one_in(3) {
            self.operate();
        }
        if !self.late.is_empty() && self.random.one_in(3) {
            let at = usize::try_from(self.random.below(self.late.len() as u64)).unwrap();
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
        let spec =
            SigningIdentitySpec { network: "n".into(), namespace: "ns".into(), group: "g".into(), window: 8 };
        Seen { version: self.version.to_string(), spec, record: Some(self.record()) }
    }
}

fn unanswered<T>() -> Result<T, RegistryError> {
    Err(RegistryError::Failed("no answer".into()))
}

impl Registry for Server {
    async fn read(&self) -> Result<Seen, RegistryError> {
        let mut inside = self.0.lock().unwrap();
        inside.meanwhile();
        if !inside.calm && inside.random.one_in(8) { unanswered() } else { Ok(inside.seen()) }
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, RegistryError> {
        let mut inside = self.0.lock().unwrap();
        inside.meanwhile();
        let (version, status) = (seen.version.parse().unwrap(), SigningIdentityStatus::from(record));
        let fate = if inside.calm { 9 } else { inside.random.below(10) };
        match fate {
            0 => unanswered(),
            1 => {
                inside.late.push((version, status));
                unanswered()
            }
            2 => {
                inside.write(version, status);
                unanswered()
            }
            _ if inside.write(version, status) => Ok(inside.seen()),
            _ => Err(RegistryError::Conflict),
        }
    }
}
