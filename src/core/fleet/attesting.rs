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

impl PolicyEntry {
    /// Whether a client had stopped attesting before its restart, and has not attested since although it has duties. Its time
    /// without work runs from its last attestation.
    pub(super) fn follow_idle_client(&mut self, uid: &str, now: Mono) -> bool {
        let Some(target) = self.targets.get(uid).filter(|_| self.policy.counts_attestations()) else {
            return false;
        };
        let (replica, state) = (super::slot_of(&target.pod), &target.state);
        if state.health().critical().any(|finding| finding.signal == Some(Signal::LastSignedAge)) {
            self.idle_clients.insert(replica.into_owned());
            return false;
        }
        let Some(duties) =
            state.latest_values.last_known(Signal::Signing).next().filter(|_| !target.pod.terminating)
        else {
            return false;
        };
        let waits_for_doppelgangers = duties.micros == 0 && duties.until.since(duties.since) >= EPOCH;
        if waits_for_doppelgangers || !awaits_first_attestation(self, target, now) {
            self.idle_clients.remove(&*replica);
        }
        duties.micros != 0 && self.idle_clients.contains(&*replica)
    }
}
