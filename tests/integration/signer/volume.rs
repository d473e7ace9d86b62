//! A volume that keeps only what is guaranteed to be durable.

use std::{
    io,
    sync::{Arc, Mutex},
};

use mainstay_signer::store::{Medium, SLOT};

use crate::dice::Dice;

/// The unit that a disk writes atomically (bytes).
const SECTOR: usize = 512;

/// A volume, which several processes can have open.
#[derive(Clone, Default)]
pub struct Volume(Arc<Mutex<Inside>>);

#[derive(Default)]
struct Inside {
    durable: Vec<u8>,
    /// The content that processes read, durable or not.
    written: Vec<u8>,
    /// All former durable contents.
    history: Vec<Vec<u8>>,
    /// Whether a sync succeeds without effect.
    lies: bool,
}

/// The open volume of one process.
#[derive(Clone)]
pub struct Handle {
    volume: Volume,
    /// The number of operations until a failure.
    fuse: Arc<Mutex<Option<u64>>>,
}

impl Volume {
    /// A volume whose syncs have no effect.
    pub fn lying() -> Self {
        Self(Arc::new(Mutex::new(Inside { lies: true, ..Inside::default() })))
    }

    pub fn handle(&self) -> Handle {
        Handle { volume: self.clone(), fuse: Arc::default() }
    }

    /// A process died within a write. After a power failure each unsynced sector has its old or its new content, or a part
    /// of both.
    pub fn died(&self, power: bool, random: &mut Dice) {
        let mut inside = self.0.lock().unwrap();
        if !power {
            return;
        }
        let mut left = inside.durable.clone();
        left.resize(inside.written.len(), 0);
        for (at, sector) in inside.written.chunks(SECTOR).enumerate() {
            let end = match random.below(3) {
                0 => 0,
                1 => sector.len(),
                _ => usize::try_from(random.below(sector.len() as u64)).unwrap(),
            };
            left[at * SECTOR..at * SECTOR + end].copy_from_slice(&sector[..end]);
        }
        inside.durable.clone_from(&left);
        inside.written = left;
    }

    /// Restores an older snapshot.
    pub fn roll_back(&self, random: &mut Dice) {
        let mut inside = self.0.lock().unwrap();
        if !inside.history.is_empty() {
            let at = usize::try_from(random.below(inside.history.len() as u64)).unwrap();
            let before = inside.history[at].clone();
            inside.durable.clone_from(&before);
            inside.written = before;
        }
    }

    /// Corrupts one bit, or everything.
    pub fn rot(&self, random: &mut Dice) {
        let mut inside = self.0.lock().unwrap();
        if inside.durable.is_empty() {
            return;
        }
        if random.one_in(3) {
            inside.durable = vec![0xa5; 2 * SLOT];
        } else {
            let at = usize::try_from(random.below(inside.durable.len() as u64)).unwrap();
            inside.durable[at] ^= 1 << random.below(8);
        }
        let durable = inside.durable.clone();
        inside.written = durable;
    }
}

impl Handle {
    /// Fails at this operation, counted from now.
    pub fn fail_after(&self, operations: u64) {
        *self.fuse.lock().unwrap() = Some(operations);
    }

    fn burn(&self) -> io::Result<()> {
        let mut fuse = self.fuse.lock().unwrap();
        if let Some(left) = fuse.as_mut() {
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
            let mut inside = self.volume.0.lock().unwrap();
            let at = usize::try_from(at).unwrap();
            let length = inside.written.len().max(at + bytes.len());
            inside.written.resize(length, 0);
            inside.written[at..at + bytes.len()].copy_from_slice(bytes);
        }
        self.burn()
    }

    fn sync(&mut self) -> io::Result<()> {
        self.burn()?;
        let mut inside = self.volume.0.lock().unwrap();
        if inside.lies {
            return Ok(());
        }
        let written = inside.written.clone();
        inside.history.push(written.clone());
        inside.durable = written;
        Ok(())
    }
}
