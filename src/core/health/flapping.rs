//! Counts the failures of a node that answers in between, so that a few lucky answers do not make it healthy.

use crate::signal::Mono;

/// A node flaps when it has failed this many times, each time before it had recovered or within [`RELAPSE_WITHIN`] of good
/// answers. Pauses that are further apart are noise.
const FLAPPING: u8 = 6;
const RELAPSE_WITHIN: u64 = 20_000;
/// Until then it needs good answers for this long per failure (milliseconds).
const DOUBT_PER_FAILURE: u64 = 10_000;
/// A node that flaps has recovered after this long without a failure (milliseconds): one that fails a third of its
/// requests often has a good minute by chance.
pub(super) const RECOVERY_FROM_FLAPPING: u64 = 120_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Flapping {
    /// The uninterrupted runs of failures that have closely followed each other.
    runs: u8,
    /// The first and the last failure of these runs.
    failed: (Mono, Mono),
    answers_since: Option<Mono>,
}

impl Flapping {
    /// `is_in_doubt`: it had not recovered from its last failure.
    pub fn note_failure(&mut self, at: Mono, is_in_doubt: bool) {
        match self.answers_since.take() {
            Some(since) if self.runs > 0 && (is_in_doubt || at.since(since) <= RELAPSE_WITHIN) => {
                self.runs = self.runs.saturating_add(1);
            }
            None if self.runs > 0 => {}
            _ => (self.runs, self.failed.0) = (1, at),
        }
        self.failed.1 = at;
    }

    pub fn note_answer(&mut self, at: Mono) {
        self.answers_since.get_or_insert(at);
    }

    pub fn is_flapping(self) -> bool {
        // A node that fails nearly every request has few runs, but long ones.
        let has_lasted = self.runs > 1 && self.failed.1.since(self.failed.0) >= RECOVERY_FROM_FLAPPING;
        self.runs >= FLAPPING || has_lasted
    }

    pub fn assume(&mut self) {
        self.runs = self.runs.max(FLAPPING);
    }

    /// For how long good answers must last to end a breach (milliseconds), if that usually takes `usual`.
    pub fn recovery(self, usual: u64) -> u64 {
        if self.is_flapping() { usual.max(RECOVERY_FROM_FLAPPING) } else { usual }
    }

    /// The same until the node counts as healthy, where no rule has fired.
    pub fn doubt(self, usual: u64) -> u64 {
        let repeated = if self.runs > 1 { self.runs.min(FLAPPING).into() } else { 0 };
        self.recovery(usual.max(DOUBT_PER_FAILURE * repeated))
    }
}
