//! A remote signer works while it answers, and passes its own health check.

use super::{Loss, Observed, Proof, Span};
use crate::signal::Signal;

/// A failed check leads only to a page: a restart may do more harm to its slashing database.
pub(super) fn find_lost_work(observed: &Observed<'_>) -> Option<Span> {
    let fails_check = observed.values.read(Signal::SignerAnswers, observed.now).whole() == Some(0);
    observed.failed_poll.or(fails_check.then_some(Span::at(Loss::Answers, Proof::Unproven, observed.now)))
}
