//! A volume that keeps only what is guaranteed to be durable.

use std::{
    io,
    sync::{Arc, Mutex},
};

use fastrand::Rng;
use mainstay_signer::store::{Medium, SLOT};

/// The unit that a disk writes atomically (bytes).
const SECTOR: usize = 512;

/// A volume, which several processes can have open.
#[derive(Clone, Default)]
pub struct Volume(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    durable: Vec<u8>,
    /// The content that processes read, durable or not.
    written: Vec<u8>,
    /// All former durable contents.
    history: Vec<Vec<u8>>,
    /// Whether a sync succeeds without effect.
    ignores_syncs: bool,
}

/// The open volume of one process.
#[derive(Clone)]
pub struct Handle {
    volume: Volume,
    /// The number of operations until a failure.
    operations_left: Arc<Mutex<Option<u64>>>,
}

impl Volume {
    /// A volume whose syncs have no effect.
    pub fn without_durability() -> Self {
        Self(Arc::new(Mutex::new(State { ignores_syncs: true, ..State::default() })))
    }

    pub fn handle(&self) -> Handle {
        Handle { volume: self.clone(), operations_left: Arc::default() }
    }

    /// A process died within a write. After a power failure each unsynced sector has its old or its new content, or a part
    /// of both.
    pub fn crash(&self, power: bool, rng: &mut Rng) {
        let mut state = self.0.lock().unwrap();
        if !power {
            return;
        }
        let mut left = state.durable.clone();
        left.resize(state.written.len(), 0);
        for (at, sector) in state.written.chunks(SECTOR).enumerate() {
            let end = match rng.u64(..3) {
                0 => 0,
                1 => sector.len(),
                _ => rng.usize(..sector.len()),
            };
            left[at * SECTOR..at * SECTOR + end].copy_from_slice(&sector[..end]);
        }
        state.durable.clone_from(&left);
        state.written = left;
    }

    /// Restores an older snapshot.
    pub fn roll_back(&self, rng: &mut Rng) {
        let mut state = self.0.lock().unwrap();
        if !state.history.is_empty() {
            let at = rng.usize(..state.history.len());
            let before = state.history[at].clone();
            state.durable.clone_from(&before);
            state.written = before;
        }
    }

    /// Corrupts one bit, or everything.
    pub fn corrupt(&self, rng: &mut Rng) {
        let mut state = self.0.lock().unwrap();
        if state.durable.is_empty() {
            return;
        }
        if rng.u32(..3) == 0 {
            state.durable = vec![0xa5; 2 * SLOT];
        } else {
            let at = rng.usize(..state.durable.len());
            state.durable[at] ^= 1 << rng.u64(..8);
        }
        let durable = state.durable.clone();
        state.written = durable;
    }
}

impl Handle {
    /// Fails at this operation, counted from now.
    pub fn fail_after(&self, operations: u64) {
        *self.operations_left.lock().unwrap() = Some(operations);
    }

    fn count_operation(&self) -> io::Result<()> {
        let mut operations_left = self.operations_left.lock().unwrap();
        if let Some(left) = operations_left.as_mut() {
            *left = left.saturating_sub(1);
            if *left == 0 {
                return Err(io::Error::other("the disk is gone"));
            }
        }
        Ok(())
    }
}

impl Medium for Handle {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        Ok(self.volume.0.lock().unwrap().written.clone())
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        // A failed write may have succeeded.
        {
            let mut state = self.volume.0.lock().unwrap();
            let at = usize::try_from(at).unwrap();
            let length = state.written.len().max(at + bytes.len());
            state.written.resize(length, 0);
            state.written[at..at + bytes.len()].copy_from_slice(bytes);
        }
        self.count_operation()
    }

    fn sync(&mut self) -> io::Result<()> {
        self.count_operation()?;
        let mut state = self.volume.0.lock().unwrap();
        if state.ignores_syncs {
            return Ok(());
        }
        let written = state.written.clone();
        state.history.push(written.clone());
        state.durable = written;
        Ok(())
    }
}
