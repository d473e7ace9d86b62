//! A validator works while its key signs.

use mainstay_resources::reported::Cause;

use super::{MissingWork, Observed, Span};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ValidatorWork {
    /// Whether the chain or its counters show each of its signatures. Its answers then say nothing about its work.
    pub is_seen_on_chain: bool,
    /// What the newest commit or vote shows it to have missed alone.
    pub miss: Option<Span>,
    /// What is wrong with its signatures, and is no reason for a restart.
    pub doubt: Option<MissingWork>,
    /// Whether it replaces a client that had stopped attesting, and has not attested either.
    pub owes_attestation: bool,
}

impl ValidatorWork {
    pub(super) fn find_lost_work(&self, observed: &Observed<'_>) -> Option<Span> {
        if self.is_seen_on_chain { self.miss } else { judge_by_polls(observed) }
    }

    pub(super) fn find_missing_work(&self) -> Option<MissingWork> {
        self.doubt.or(self
            .owes_attestation
            .then_some(MissingWork::new(Cause::Stalled, "it has not attested since its restart either")))
    }
}

pub(super) fn judge_by_polls(observed: &Observed<'_>) -> Option<Span> {
    observed.failed_poll.or_else(|| observed.find_old_head())
}
