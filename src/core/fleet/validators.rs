//! What follows for a validator from its signatures as other nodes see them, whatever its chain.

use super::{Fleet, PolicyEntry, Replica, TargetKey, Touched};
use crate::{
    health::Finding,
    policy::{Condition, Key, Policy, Source, SourceKind, Trigger},
    replica::roles::Signing,
    signal::{Fault, Mono, Poll, Signal, Unknown, Value},
};

#[cfg(test)]
mod commit_tests;
#[cfg(test)]
mod tests;

/// Commits rank after the policy's own sources: one that reads `last_signed_age` from a signer is preferred.
const AFTER_SOURCES: u8 = u8::MAX - 1;
/// Vote accounts and liveness rank before them, because those have only the validator's own view.
const BEFORE_SOURCES: u8 = 0;

/// Whether a validator misses blocks, and has given no answer for as long as its rule allows misses. Its breaches may be
/// much older, from a time in which it answered or signed now and then.
pub(super) fn has_stopped_answering_and_signing(policy: &Policy, target: &Replica, now: Mono) -> bool {
    let Some(answered_at) = target.answers.last else { return false };
    let misses = target.health.firing().filter(|finding| finding.signal == Some(Signal::LastSignedAge));
    let mut rules = misses.filter_map(|finding| policy.rules.iter().find(|rule| rule.name == finding.rule));
    target.values.fault == Some(Fault::Hung)
        && rules.any(|rule| matches!(rule.trigger, Trigger::For(hold) if now.since(answered_at) >= hold))
}

/// For how long (milliseconds) this `last_signed_age` has been above the limits of the policy's rules.
fn time_in_breach(policy: &Policy, age: u64) -> u64 {
    let limits = policy.rules.iter().filter_map(|rule| match (rule.signal, rule.condition) {
        (Signal::LastSignedAge, Condition::Above(micros)) => Some(micros.unsigned_abs() / 1000),
        _ => None,
    });
    age.saturating_sub(limits.max().unwrap_or(age))
}

impl PolicyEntry {
    /// Gives a target its `last_signed_age`. Without duties or answers it has none, and is judged by its own sources.
    fn report_age(&mut self, uid: &str, block_time: u64, now: Mono) {
        let owes_attestation = self.follow_idle_client(uid, now);
        let Self { policy, targets, signatures, liveness, .. } = self;
        let Some(target) = targets.get_mut(uid) else { return };
        let work = signatures.find_work(target, block_time, now);
        let doubt = work.doubt.or_else(|| liveness.find_doubt(target, block_time, now));
        let work = Signing { doubt, owes_attestation, ..work };
        target.role.note_signing(work);
        target.note_missing_work(policy, now);
        let (age, rank) = if policy.reads_commits() || policy.counts_work() {
            (signatures.age(target, block_time, now), AFTER_SOURCES)
        } else if policy.reads_vote_accounts() {
            (signatures.age(target, block_time, now), BEFORE_SOURCES)
        } else if policy.reads_liveness() {
            // The counter of a client with many keys shows a stop epochs before a beacon node does.
            let has_many_keys = target.waits.of("preset/unsigned").is_some();
            (liveness.age(target, block_time, now).filter(|_| !has_many_keys), BEFORE_SOURCES)
        } else if target.values.rank_of(Signal::LastSignedAge) == Some(BEFORE_SOURCES) {
            // The policy was edited.
            (None, BEFORE_SOURCES)
        } else {
            return;
        };
        let values = vec![(Signal::LastSignedAge, age.map(Value::of_millis).ok_or(Unknown::Unsupported))];
        let stale_after = policy.sources.iter().map(Source::stale_after).max().unwrap_or(0);
        // A breach begins with its request. The time that it took to rule out chance must not delay the repair.
        let late_by = signatures.find_belated_age(target, now).map_or(0, |age| time_in_breach(policy, age));
        let asked_at = Mono(now.0.saturating_sub(late_by));
        target.values.file(&Poll { asked_at, observed_at: now, values, ..Poll::default() }, rank, stale_after);
    }
}

impl Fleet {
    /// Learns from a poll which key a validator has, and whether it follows the chain.
    pub(super) fn note_validator_poll(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono) {
        let asked = self.policies.get(&key.policy).and_then(|entry| entry.policy.source(source));
        if asked.is_some_and(|asked| matches!(asked.kind, SourceKind::Work { .. })) {
            self.note_counters(key, poll, now);
        }
        let block_time = self.policies.get(&key.policy).map_or(0, |entry| self.block_time(&entry.policy));
        let Some(entry) = self.policies.get_mut(&key.policy) else { return };
        let Some((target, source)) = entry.targets.get(&key.uid).zip(entry.policy.source(source)) else { return };
        let slot = target.name.as_str();
        match (&source.kind, &poll.reported.address) {
            (SourceKind::CometBft { .. }, _) => entry.signatures.note_key(&slot, poll),
            (SourceKind::Solana { .. }, Some(identity)) => entry.signatures.note_identity(&slot, identity),
            _ => {}
        }
        if matches!(source.kind, SourceKind::CometBft { .. } | SourceKind::Solana { .. })
            || (entry.policy.counts_work() && entry.voting == entry.policy.rank(&source.name))
        {
            entry.signatures.note_head(&slot, poll, block_time, now);
        }
        entry.report_age(&key.uid, block_time, now);
    }

    /// Evaluates the health of a policy's validators after news of their keys.
    pub(super) fn report_signatures(&mut self, key: &Key, now: Mono) -> Touched {
        let mut touched = Touched::default();
        let Some(entry) = self.policies.get(key) else { return touched };
        let block_time = self.block_time(&entry.policy);
        for uid in entry.targets.keys().cloned().collect::<Vec<_>>() {
            if let Some(entry) = self.policies.get_mut(key) {
                entry.report_age(&uid, block_time, now);
            }
            self.evaluate(key, &uid, now, &mut touched);
        }
        touched
    }

    /// The healthy validators of a policy whose signatures cannot be checked although the chain moves.
    pub fn list_unchecked_validators(&self, key: &Key, now: Mono) -> Vec<String> {
        let Some(PolicyEntry { policy, targets, signatures, .. }) = self.policies.get(key) else {
            return Vec::new();
        };
        let block_time = self.block_time(policy);
        let is_wanted = policy.rules.iter().any(|rule| rule.signal == Signal::LastSignedAge)
            && self.networks.get(&policy.network).is_some_and(|network| {
                network.chain.seen_from(&key.namespace).stalled_since(now).is_none()
                    && (policy.counts_work() || !network.plan.is_irregular)
            });
        let is_unchecked = |target: &&Replica| {
            target.healthy_since().is_some()
                && now.since(target.first_seen) >= crate::health::RECOVERY
                && !target.pod.details.expects_no_duties
                && signatures.is_unchecked(target, policy, block_time, now)
        };
        let mut pods: Vec<_> = targets
            .values()
            .filter(|_| is_wanted)
            .map(AsRef::as_ref)
            .filter(is_unchecked)
            .map(|target| target.pod.name.clone())
            .collect();
        pods.sort();
        pods
    }

    /// Whether a validator signs in spite of what is wrong with `failing`: itself, or a pod that it needs.
    pub(super) fn still_signs(
        &self,
        entry: &PolicyEntry,
        validator: &Replica,
        failing: &Replica,
        now: Mono,
    ) -> bool {
        use Signal::{BeaconNodes, ExecutionOffline, Head, HeadLag, LastSignedAge, Reachable, SignerAnswers};
        let signed_at = entry.signatures.signed_at(validator, self.block_time(&entry.policy), now);
        let Some(signed_at) = signed_at.or_else(|| entry.liveness.signed_at(validator, now)) else { return false };
        // A signature from before such a fault proves nothing.
        let may_stop_it = |of: &&Finding| {
            matches!(
                of.signal,
                Some(Reachable | Head | HeadLag | LastSignedAge | BeaconNodes | ExecutionOffline | SignerAnswers)
            )
        };
        failing.health.firing().filter(may_stop_it).all(|finding| finding.breach_since < signed_at)
    }

    /// Whether a validator signs, and only its answers are late or missing.
    pub(super) fn fails_only_to_answer(&self, entry: &PolicyEntry, target: &Replica, now: Mono) -> bool {
        // The time of its silence must not count for a short pause in its signatures: those have their own rule.
        let is_judged_by_signatures = || {
            let rule = entry.policy.rules.iter().any(|rule| {
                (rule.signal, rule.severity)
                    == (Signal::LastSignedAge, mainstay_resources::policy::Severity::Critical)
            });
            let block_time = self.block_time(&entry.policy);
            rule && target
                .health
                .firing()
                .all(|finding| entry.signatures.has_signed_since(target, finding.breach_since, block_time, now))
        };
        let mut firing = target.health.firing().peekable();
        entry.policy.role == mainstay_resources::policy::Role::Validator
            && firing.peek().is_some()
            && firing.all(|finding| matches!(finding.signal, Some(Signal::Reachable | Signal::RpcLatency)))
            && (self.still_signs(entry, target, target, now) || is_judged_by_signatures())
    }
}
