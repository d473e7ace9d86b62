//! A sequencer works while it makes blocks.

use super::{Kind, Lost};
use crate::{
    health::is_syncing,
    replica::{Loss, Proof, Replica},
    signal::{Mono, Poll, Progress, Signal, slow_block},
};

/// op-conductor has moved the work to another sequencer by then (milliseconds).
const HANDED_OVER_WITHIN: u64 = 20_000;

/// What op-node has last said of itself. It says nothing without `--rpc.enable-admin`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Sequencing {
    /// Whether its flags or its policy say that it is a sequencer.
    #[serde(skip)]
    pub is_declared: bool,
    pub is_active: Option<bool>,
    /// The last head with which it was active.
    #[serde(skip)]
    pub active_at: Option<u64>,
    #[serde(skip)]
    pub has_conductor: bool,
}

impl Sequencing {
    pub fn note(&mut self, poll: &Poll) {
        self.is_active = poll.reported.is_sequencing.or(self.is_active);
        self.has_conductor = poll.reported.has_conductor.unwrap_or(self.has_conductor);
        if poll.reported.is_sequencing == Some(true) {
            self.active_at = poll.whole(crate::signal::Signal::Head);
        }
    }

    pub const fn is_sequencer(&self) -> bool {
        self.is_declared || self.active_at.is_some()
    }

    pub fn is_stopped(&self) -> bool {
        self.is_active == Some(false)
    }

    /// The time without a block (milliseconds) that is more than a pause.
    pub fn longest_pause(&self, block_time: u64) -> u64 {
        if self.is_stopped() {
            block_time.saturating_mul(5).max(HANDED_OVER_WITHIN)
        } else {
            slow_block(block_time)
        }
    }
}

impl Replica {
    /// Whatever role its policy declares.
    pub fn is_sequencer(&self) -> bool {
        self.role.kind == Kind::Sequencer
            || self.sequencing.is_sequencer()
            || self.pod.details.setup.sequencer.is_enabled
    }

    /// No node is ahead of a sequencer that has stopped, so its own head has to show that.
    pub(super) fn find_missing_blocks(&self, block_time: u64, now: Mono) -> Option<Lost> {
        let catches_up = is_syncing(&self.values) || self.values.heads.progress() == Progress::Gains;
        let head = self.find_head(now).filter(|_| !catches_up)?;
        let loss = Loss { from: head.since, observed_at: head.until, ..Loss::at(Proof::Proven, now) };
        (head.until.since(head.since) >= self.sequencing.longest_pause(block_time)).then_some((Signal::Head, loss))
    }
}
