//! All that a process takes from outside: time, random numbers and the network.

use std::{
    hash::{BuildHasher, RandomState},
    sync::Arc,
};

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::task::JoinError;

use crate::{Clock, SystemClock, Transport};

/// Code that reads these nowhere else runs unchanged in virtual time. Clones share their state.
#[derive(Clone)]
pub struct Environment {
    pub clock: Arc<dyn Clock>,
    pub transport: Transport,
    random: Arc<Mutex<fastrand::Rng>>,
}

impl Environment {
    pub fn new(clock: Arc<dyn Clock>, transport: Transport, seed: u64) -> Self {
        Self { clock, transport, random: Arc::new(Mutex::new(fastrand::Rng::with_seed(seed))) }
    }

    /// That of this machine. Create one per process, like its clock.
    pub fn system() -> Self {
        Self::new(Arc::new(SystemClock::start()), Transport::Sockets, RandomState::new().hash_one(()))
    }

    /// The wall clock.
    pub fn timestamp(&self) -> Timestamp {
        Timestamp::from_millisecond(self.clock.wall().0).unwrap_or(Timestamp::UNIX_EPOCH)
    }

    /// For jitter. Not for secrets, nor for values that must be unique.
    pub fn random(&self) -> u64 {
        self.random.lock().u64(..)
    }

    /// Starts work that may block, on another thread. In memory it is done at once: the order of threads cannot be repeated.
    pub fn spawn_blocking<T, F>(&self, work: F) -> impl Future<Output = Result<T, JoinError>> + use<T, F>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        match self.transport {
            Transport::Sockets => tokio::task::spawn_blocking(work),
            Transport::InMemory(_) => tokio::spawn(async { work() }),
        }
    }
}
