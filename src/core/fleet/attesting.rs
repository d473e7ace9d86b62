//! Whether an Ethereum validator client has attested since it started. A new pod is healthy for two epochs although it does
//! nothing, so health alone does not show that a restart has helped.

use super::{Fleet, PolicyEntry, TargetEntry};
use crate::{
    policy::{EPOCH, Key},
    signal::{Mono, Signal, metrics::ATTESTATIONS},
};

/// Clients wait for doppelgangers for up to three epochs. One that has no duties after that has no active key.
const DUTIES_BEGIN_WITHIN: u64 = 4 * EPOCH;

/// After this time (milliseconds), a process knows why the former pod of a replica was restarted.
const FORMER_POD_SEEN_FOR: u64 = 120_000;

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
    // A beacon node shows an attestation up to two epochs late. Only a client that had stopped attesting may count false ones.
    let is_believed = last(ATTESTATIONS).is_some_and(|count| count > 0)
        && (target.has_worked_before || target.first_seen.since(entry.since) > FORMER_POD_SEEN_FOR)
        && !entry.idle_clients.contains(&*super::slot_of(&target.pod));
    !is_believed && entry.liveness.awaits_first(target, now).unwrap_or_else(by_counters)
}

impl Fleet {
    /// What shows that the restart of a validator client has failed: the pod after `former` has answered, and then
    /// hangs or misses its duties for as long as a rule allows. The rest of its time is for a wait for doppelgangers, which it does not have.
    pub fn find_idle_replacement(&self, policy: &Key, replica: &str, former: &str, now: Mono) -> Option<String> {
        let entry = self.policies.get(policy).filter(|entry| entry.policy.has_only_validator_clients())?;
        let target = entry.targets.values().find(|target| target.pod.replaces(replica, former))?;
        let has_had_time = now.since(target.answers.first?) >= 2 * EPOCH;
        let is = |signal, value| target.state.latest_values.read(signal, now).whole() == Some(value);
        let is_idle = has_had_time && is(Signal::Reachable, 1) && !is(Signal::Signing, 0) && !target.need_fails;
        let signal = Some(if is_idle { Signal::LastSignedAge } else { Signal::Reachable });
        let finding =
            target.state.health().firing().find(|finding| finding.signal == signal && !finding.clearing)?;
        Some(format!("{}: {}", target.pod.name, finding.evidence))
    }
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
