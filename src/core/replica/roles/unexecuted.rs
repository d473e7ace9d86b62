//! What a node shows of an upgrade: its last block, one that it has stored and cannot execute, and the forks that it knows.

use mainstay_resources::Family;

use crate::{
    policy::Policy,
    replica::Replica,
    signal::{LastKnown, Mono, Poll, Signal, Wall},
};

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

impl Replica {
    /// The last height that it has reported.
    pub fn last_block(&self) -> Option<(u64, LastKnown)> {
        let known = self.values.last_known(Signal::Head).max_by_key(|known| known.until)?;
        Some((u64::try_from(known.micros / 1_000_000).ok()?, known))
    }

    /// The last fork that its client has had ahead; time 0 for none, and `None` if it does not report forks.
    pub fn last_fork(&self, policy: &Policy) -> Option<Wall> {
        let is_ethereum = matches!(policy.family, Family::EthereumExecution | Family::EthereumConsensus);
        let (seconds, _) = self.values.peak(Signal::ScheduledFork).filter(|_| is_ethereum)?;
        Some(Wall(i64::try_from(seconds.saturating_mul(1000)).unwrap_or(i64::MAX)))
    }
}
