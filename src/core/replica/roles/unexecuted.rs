//! A block that a node has stored and cannot execute, as at an upgrade.

use crate::signal::{Mono, Poll, Signal};

/// A block that is stored and not executed for this long (milliseconds) has failed. The application does not answer while it
/// executes one, and writes the file before it fails (tried with Cosmos SDK 0.54.0 and `CometBFT` 0.39.0).
pub const HALTED_FOR: u64 = 10_000;

/// A `CometBFT` node whose application is one block behind its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnexecutedBlock {
    pub height: u64,
    since: Mono,
    pub until: Mono,
}

impl UnexecutedBlock {
    /// Without an answer, what was known stays until it is stale.
    pub fn after(before: Option<Self>, poll: &Poll) -> Option<Self> {
        let Some((height, state)) = poll.whole(Signal::Head).zip(poll.reported.state) else { return before };
        let (until, since) = (poll.observed_at, before.filter(|of| of.height == height).map(|of| of.since));
        (state.height.checked_add(1) == Some(height)).then(|| Self {
            height,
            since: since.unwrap_or(until),
            until,
        })
    }

    pub fn lasted(&self) -> u64 {
        self.until.since(self.since)
    }

    pub fn is_halt(&self) -> bool {
        self.lasted() >= HALTED_FOR
    }
}
