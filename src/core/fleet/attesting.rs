//! Whether an Ethereum validator client has attested since it started. A new pod is healthy for two epochs although it does
//! nothing, so health alone does not show that a restart has helped.

use super::{Fleet, PolicyEntry, Replica};
use crate::{
    policy::{EPOCH, Key},
    signal::{Mono, Signal, metrics::ATTESTATIONS},
};

/// After this time (milliseconds), a process knows why the former pod of a replica was restarted.
const FORMER_POD_SEEN_FOR: u64 = 120_000;

pub(super) fn awaits_first_attestation(entry: &PolicyEntry, target: &Replica, now: Mono) -> bool {
    if !entry.policy.counts_attestations() {
        return false;
    }
    let last = |signal| target.values.last_known(signal).next().map(|last| last.micros);
    let by_counters =
        || last(ATTESTATIONS) == Some(0) && (target.may_get_duties(now) || last(Signal::Signing) != Some(0));
    // A beacon node shows an attestation up to two epochs late. Only a client that had stopped attesting may count false ones.
    let is_believed = last(ATTESTATIONS).is_some_and(|count| count > 0)
        && (target.has_worked_before || target.first_seen.since(entry.since) > FORMER_POD_SEEN_FOR)
        && !target.past.is_idle_client;
    !is_believed && entry.liveness.awaits_first(target, now).unwrap_or_else(by_counters)
}

impl Fleet {
    /// What shows that the restart of a validator client has failed: the pod after `former` has answered, and then
    /// hangs or misses its duties for as long as a rule allows. The rest of its time is for a wait for doppelgangers, which it does not have.
    pub fn find_idle_replacement(&self, policy: &Key, replica: &str, former: &str, now: Mono) -> Option<String> {
        let entry = self.policies.get(policy).filter(|entry| entry.policy.has_only_validator_clients())?;
        let target = entry.targets.values().find(|target| target.pod.replaces(replica, former))?;
        let has_had_time = now.since(target.answers.first?) >= 2 * EPOCH;
        let is = |signal, value| target.values.read(signal, now).whole() == Some(value);
        let is_idle =
            has_had_time && is(Signal::Reachable, 1) && !is(Signal::Signing, 0) && !target.membership.need_fails;
        let signal = Some(if is_idle { Signal::LastSignedAge } else { Signal::Reachable });
        let finding = target.health.firing().find(|finding| finding.signal == signal && !finding.clearing)?;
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
        let duties = target.values.last_known(Signal::Signing).next().filter(|_| !target.pod.terminating);
        let has_stopped = target.health.breaches(Signal::LastSignedAge);
        let is_excused = duties.is_some_and(|duties| {
            let waits_for_doppelgangers = duties.micros == 0 && duties.until.since(duties.since) >= EPOCH;
            waits_for_doppelgangers || !awaits_first_attestation(self, target, now)
        });
        let Some(target) = self.targets.get_mut(uid) else { return false };
        target.past.is_idle_client = has_stopped || (target.past.is_idle_client && !is_excused);
        !has_stopped && target.past.is_idle_client && duties.is_some_and(|duties| duties.micros != 0)
    }
}
