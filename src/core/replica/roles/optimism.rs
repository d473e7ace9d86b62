//! A beacon node that follows the chain without verifying it has a fresh head, and refuses the duties of validators.

use crate::signal::{Mono, Poll, Signal};

/// Nodes are optimistic for a moment when a block takes long to execute (milliseconds).
const PAUSE: u64 = 15_000;

pub const EVIDENCE: &str = "it follows the chain optimistically, so validators cannot use it";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Optimism {
    since: Option<Mono>,
    is_lasting: bool,
    /// When it last ended, after more than a pause.
    pub ended_at: Mono,
}

impl Optimism {
    /// Notes the poll of a beacon node. One without an answer changes nothing.
    pub fn note(&mut self, poll: &Poll) {
        let now = poll.observed_at;
        match poll.whole(Signal::Syncing) {
            Some(0) if self.is_lasting => *self = Self { ended_at: now, ..Self::default() },
            Some(0) => self.since = None,
            Some(_) => self.is_lasting = now.since(*self.since.get_or_insert(now)) >= PAUSE,
            None => {}
        }
    }

    pub const fn is_lasting(&self) -> bool {
        self.is_lasting
    }
}
