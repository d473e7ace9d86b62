//! Gives each validator the signal `duties_lost`.

use mainstay_resources::policy::ExpectedDuty;

use super::{Fleet, PolicyEntry, Replica, TargetKey};
use crate::{
    policy::{Key, SourceKind},
    signal::{
        Mono, Poll, Reported, Signal, Unknown, Value,
        metrics::{ATTESTATIONS, UNVERIFIED_KEYS},
    },
};

impl Fleet {
    pub(super) fn note_duties(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono) -> Option<()> {
        let entry = self.policies.get(&key.policy)?;
        let (target, rank) = (entry.targets.get(&key.uid)?, entry.policy.rank(source)?);
        target.values.rank_of(Signal::Signing).filter(|owner| *owner == rank)?;
        let is_intended = self.may_have_no_duties(entry, target);
        let PolicyEntry { policy, targets, expected_duties, .. } = self.policies.get_mut(&key.policy)?;
        let (target, source) = (targets.get_mut(&key.uid)?, policy.source(source)?);
        // A Solana validator changes its identity for maintenance, and is judged by the votes of the former one meanwhile.
        let address =
            poll.reported.address.as_deref().filter(|_| matches!(source.kind, SourceKind::CometBft { .. }));
        let replica = target.name.as_str();
        let is_lost = match poll.whole(Signal::Signing) {
            _ if is_intended => {
                expected_duties.forget(&replica);
                Some(false)
            }
            Some(0) if policy.counts_attestations() && awaits_duties(target, poll, now) => None,
            Some(0) if policy.counts_work() && !knows_the_active_set(target, now) => None,
            Some(signs) => {
                Some(expected_duties.note(&replica, (signs > 0).then_some(address.unwrap_or_default())))
            }
            // No hang and no sync brings a key back.
            None => expected_duties.are_lost(&replica).then_some(true),
        };
        let values =
            vec![(Signal::DutiesLost, is_lost.map(|lost| Value::Whole(lost.into())).ok_or(Unknown::Unsupported))];
        target.values.file(&Poll { values, reported: Reported::default(), ..*poll }, rank, source.stale_after());
        Some(())
    }

    /// Whether its owner has said so, a failover group decides who signs, or another replica has its key.
    fn may_have_no_duties(&self, entry: &PolicyEntry, target: &Replica) -> bool {
        let (pod, replica) = (&target.pod, target.name.as_str());
        let lost_key = entry
            .expected_duties
            .key_of(&replica)
            .filter(|key| !key.is_empty() && entry.signatures.address_of(target) != Some(key));
        let has_moved = |key: &str| {
            self.neighbours(entry).any(|(_, other)| {
                other
                    .targets
                    .values()
                    .any(|holder| holder.pod.uid != pod.uid && other.signatures.address_of(holder) == Some(key))
            })
        };
        pod.details.expects_no_duties
            || entry.policy.escalation.failover.is_some()
            || self.group_members.contains(&pod.key())
            || lost_key.is_some_and(has_moved)
    }

    /// For the status of a policy.
    pub fn list_expected_duties(&self, policy: &Key) -> Vec<ExpectedDuty> {
        self.policies.get(policy).map_or_default(|entry| entry.expected_duties.list())
    }
}

/// Some nodes learn of their duties a while after their start, and forget them during a sync.
fn knows_the_active_set(target: &Replica, now: Mono) -> bool {
    let values = &target.values;
    target.answers.first.is_some_and(|first| now.since(first) >= crate::health::RECOVERY)
        && values.read(Signal::Syncing, now).whole() != Some(1)
        && values.heads.was_near_the_head() != Some(false)
}

/// A validator client has no duties while it waits for doppelgangers, or lacks a beacon node.
fn awaits_duties(target: &Replica, poll: &Poll, now: Mono) -> bool {
    let is_positive = |signal| Some(poll.value(signal)?.as_ref().ok()?.micros()? > 0);
    target.membership.need_fails
        || is_positive(Signal::BeaconNodes) == Some(false)
        || is_positive(UNVERIFIED_KEYS) == Some(true)
        || (target.may_get_duties(now) && is_positive(ATTESTATIONS) != Some(true))
}
