//! A validator works while its key signs.

use mainstay_resources::reported::Cause;

use super::{Downtime, MissingWork, Observed};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ValidatorWork {
    /// Whether the chain shows each of its signatures. Its answers then say nothing about its work.
    pub is_seen_on_chain: bool,
    /// What the newest commit or vote shows it to have missed alone.
    pub miss: Option<Downtime>,
    /// Whether it has stopped voting on Solana with much of the stake.
    pub misses_with_many: bool,
    /// Whether it replaces a client that had stopped attesting, and has not attested either.
    pub owes_attestation: bool,
}

impl ValidatorWork {
    pub(super) fn find_downtime(&self, observed: &Observed<'_>) -> Option<Downtime> {
        if self.is_seen_on_chain { self.miss } else { judge_by_polls(observed) }
    }

    pub(super) fn find_missing_work(&self) -> Option<MissingWork> {
        if self.misses_with_many {
            let what =
                "it has stopped voting, and so has at least 5% of the stake: see the announcements of the cluster";
            return Some(MissingWork::unexplained(what));
        }
        self.owes_attestation
            .then_some(MissingWork::new(Cause::Stalled, "it has not attested since its restart either"))
    }
}

/// A validator that answers only now and then may sign all the same.
pub(super) fn judge_by_polls(observed: &Observed<'_>) -> Option<Downtime> {
    observed.failed_poll.map(|poll| Downtime { is_proven: false, ..poll }).or_else(|| observed.find_old_head())
}
