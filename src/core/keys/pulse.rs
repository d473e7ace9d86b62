//! Whether the node of a group's active signer answers at all. A switch with a seal costs no block, so silence and one missed
//! block are enough for it. Polls are too rare to show that in time.

use super::Signatures;
use crate::facts::GroupView;

/// The shortest and the longest pause between two requests (milliseconds).
const EVERY: (u64, u64) = (1_000, 3_000);
/// One request may be lost.
const SILENT_AFTER: u8 = 2;

/// A process that has crashed may answer again before a commit shows its miss, and yet take blocks to catch up. So a closed port
/// counts for so many further requests, which take about three blocks.
const CLOSED_FOR: u8 = 9;

/// What a request to the node has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Beat {
    Answered,
    Unanswered,
    Closed,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pulse {
    /// In a row.
    unanswered: u8,
    closed_for: u8,
}

impl Pulse {
    pub const fn has_failed(self) -> bool {
        self.unanswered > 0 || self.closed_for > 0
    }

    pub const fn is_silent(self) -> bool {
        self.unanswered >= SILENT_AFTER || self.closed_for > 0
    }

    const fn after(self, beat: Beat) -> Self {
        let closed_for = self.closed_for.saturating_sub(1);
        match beat {
            Beat::Answered => Self { unanswered: 0, closed_for },
            Beat::Unanswered => Self { unanswered: self.unanswered.saturating_add(1), closed_for },
            Beat::Closed => Self { unanswered: 0, closed_for: CLOSED_FOR },
        }
    }
}

impl Signatures {
    /// The pause before the next request (milliseconds).
    pub fn find_pulse_pause(block_time: u64) -> u64 {
        (block_time / 3).clamp(EVERY.0, EVERY.1)
    }

    /// Returns whether the active signer has become silent, or has ceased to be.
    pub fn note_pulse(&mut self, uid: &str, beat: Beat) -> bool {
        let before = self.pulse;
        if self.signer().is_some_and(|signer| signer == uid) {
            self.pulse = before.after(beat);
        }
        self.pulse.is_silent() != before.is_silent()
    }

    /// The active signer (uid), if a request to its node has just failed.
    pub fn find_failing_signer(&self) -> Option<&String> {
        self.signer().filter(|_| self.pulse.has_failed())
    }

    /// Whether the next commit may decide about a failover, because the active signer has just begun to be silent.
    pub fn awaits_first_miss(&self) -> bool {
        self.pulse.has_failed() && self.keys.values().all(|key| key.missed_blocks == 0)
    }

    pub fn view_group(&self) -> Option<GroupView> {
        Some(GroupView { is_signer_silent: self.pulse.is_silent(), ..self.group.clone()? })
    }
}
