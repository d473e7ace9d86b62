//! Whether an Ethereum validator client has attested since it started. A new pod is healthy for two epochs although it does
//! nothing, so health alone does not show that a restart has helped.

use super::{PolicyEntry, TargetEntry};
use crate::{
    policy::EPOCH,
    signal::{Mono, Signal, metrics::ATTESTATIONS},
};

/// Clients wait for doppelgangers for up to three epochs. One that has no duties after that has no active key.
const DUTIES_BEGIN_WITHIN: u64 = 4 * EPOCH;

pub(super) fn may_get_duties(target: &TargetEntry, now: Mono) -> bool {
    target.answers.first.is_none_or(|first| now.since(first) < DUTIES_BEGIN_WITHIN)
}

pub(super) fn awaits_first_attestation(entry: &PolicyEntry, target: &TargetEntry, now: Mono) -> bool {
    if !entry.policy.counts_attestations() {
        return false;
    }
    let last = |signal| target.state.latest_values.last_known(signal).next().map(|last| last.micros);
    let by_counters =
        || last(ATTESTATIONS) == Some(0) && (may_get_duties(target, now) || last(Signal::Signing) != Some(0));
    entry.liveness.awaits_first(target, now).unwrap_or_else(by_counters)
}
