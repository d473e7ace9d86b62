//! A sequencer works while it makes blocks.

use super::{Loss, Observed, Proof, Span, validator::judge_by_polls};
use crate::signal::{Poll, Progress, slow_block};

/// op-conductor has moved the work to another sequencer by then (milliseconds).
const HANDED_OVER_WITHIN: u64 = 20_000;

/// What op-node has last said of itself. It says nothing without `--rpc.enable-admin`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Sequencing {
    /// Whether its flags or its policy say that it is a sequencer.
    pub is_declared: bool,
    pub is_active: Option<bool>,
    /// The last head with which it was active.
    pub active_at: Option<u64>,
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

/// No node is ahead of a sequencer that has stopped.
pub(super) fn find_missing_blocks(observed: &Observed<'_>) -> Option<Span> {
    judge_by_polls(observed).or_else(|| {
        let head = observed.find_head().filter(|_| observed.values.heads.progress() != Progress::Gains)?;
        let span = Span {
            from: head.since,
            observed_at: head.until,
            ..Span::at(Loss::Blocks, Proof::Proven, observed.now)
        };
        (head.until.since(head.since) >= observed.sequencing.longest_pause(observed.block_time)).then_some(span)
    })
}
