//! Gives each pod the waits that the cost of its restart allows. A short wait needs proof that the fault is the pod's, and that
//! no source sees it work. Without that, the preset's rules apply as they are.

use std::{collections::BTreeMap, time::Duration};

use mainstay_resources::policy::RestartWait;

use super::{Fleet, PolicyEntry, Replica, TargetKey};
use crate::{
    health::HealthState,
    policy::{Condition, Key, Policy, Trigger},
    replica::RestartFacts,
    replica::Wait,
    signal::{Mono, Signal},
};

/// A counter of work rises this long after the node was needed for it: a slot, and a poll.
const WORK_IS_SEEN_WITHIN: Duration = Duration::from_secs(30);
/// In the status of a policy.
const MOST_WAITS: usize = 8;
const MOST_PODS: usize = 16;

impl PolicyEntry {
    fn has_siblings(&self) -> bool {
        (self.policy.serves_clients() && self.targets.len() > 1) || self.policy.escalation.fails_over_first()
    }

    pub(super) fn describe_restart(&self, target: &Replica) -> RestartFacts {
        target.describe_restart(&self.policy, self.has_siblings())
    }

    /// Whether a start was slow enough to matter to the next process.
    pub(super) fn has_started_slowly(&self, target: &Replica) -> bool {
        !target.start.took.is_zero() && {
            let facts = self.describe_restart(target);
            facts.find_wait() != RestartFacts { start: Duration::ZERO, ..facts }.find_wait()
        }
    }
}

impl Fleet {
    /// Call it after each poll of a pod.
    pub(super) fn follow_waits(&mut self, key: &TargetKey, now: Mono) -> Option<()> {
        let entry = self.policies.get(&key.policy)?;
        let (target, policy) = (entry.targets.get(&key.uid)?, &entry.policy);
        let surroundings =
            (!entry.has_siblings()).then(|| (entry.describe_restart(target), self.block_time(policy)));
        let has_failing_node = &|since| self.has_failing_node(policy, since);
        let waits = surroundings.map_or_default(|(facts, block_time)| {
            target.find_waits(policy, crate::replica::Surroundings { facts, block_time, has_failing_node }, now)
        });
        let entry = self.policies.get_mut(&key.policy)?;
        let target = entry.targets.get_mut(&key.uid)?;
        target.follow_start(&entry.policy, now);
        target.set_waits(waits);
        Some(())
    }

    /// Among those that its pod may depend on. It does not depend on one that was silent when it last worked.
    fn has_failing_node(&self, policy: &Policy, worked_at: Mono) -> bool {
        let nodes = self.in_namespace(&policy.id.namespace).map(|(_, entry)| entry).filter(|entry| {
            let other = &entry.policy;
            let is_of_its_chains = other.network == policy.network || policy.joins.contains(&other.network);
            if policy.needs.is_empty() {
                other.serves_clients() && is_of_its_chains
            } else {
                policy.need_for(other).is_some()
            }
        });
        nodes.flat_map(|entry| entry.targets.values()).any(|node| {
            let silent_since = node.past.fault(Signal::Reachable).and_then(|fault| fault.fails_since);
            matches!(node.health.kind, HealthState::Suspect | HealthState::Unhealthy)
                && silent_since.is_none_or(|since| worked_at.time_since(since) < WORK_IS_SEEN_WITHIN)
        })
    }

    /// For the status of a policy. The commonest wait of each kind names no pods.
    pub fn list_waits(&self, key: &Key) -> Vec<RestartWait> {
        let Some(entry) = self.policies.get(key).filter(|entry| entry.policy.escalation.restart.is_some()) else {
            return Vec::new();
        };
        let (policy, block_time) = (&entry.policy, self.block_time(&entry.policy));
        let hang = |target: &Replica| {
            let usual = find_wait_of_rule(policy, "preset/silent")?;
            Some(if policy.written.silence_wait { usual } else { entry.describe_restart(target).find_wait() })
        };
        let attestations = |target: &Replica| {
            let usual = find_wait_of_rule(policy, "preset/unsigned").filter(|_| policy.counts_attestations())?;
            let short = target.find_attestation_wait(policy, &entry.describe_restart(target), block_time);
            Some(short.map_or(usual, |time| Wait { time, reason: "some of its keys have a duty in that time" }))
        };
        [entry.group_waits("Hang", hang), entry.group_waits("NoAttestations", attestations)].concat()
    }
}

impl PolicyEntry {
    fn group_waits(&self, failure: &str, find: impl Fn(&Replica) -> Option<Wait>) -> Vec<RestartWait> {
        let mut groups = BTreeMap::<Wait, Vec<&str>>::new();
        for target in self.targets.values().filter(|target| !target.pod.terminating) {
            if let Some(wait) = find(target) {
                groups.entry(wait).or_default().push(&target.pod.name);
            }
        }
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|(_, pods)| std::cmp::Reverse(pods.len()));
        let describe = |(index, (wait, mut pods)): (usize, (Wait, Vec<&str>))| {
            pods.truncate(if index == 0 { 0 } else { pods.len() });
            pods.sort_unstable();
            RestartWait {
                failure: failure.into(),
                seconds: wait.time.as_secs().try_into().unwrap_or(i32::MAX),
                reason: wait.reason.into(),
                pods: pods.into_iter().take(MOST_PODS).map(Into::into).collect(),
            }
        };
        groups.into_iter().take(MOST_WAITS).enumerate().map(describe).collect()
    }
}

fn find_wait_of_rule(policy: &Policy, name: &str) -> Option<Wait> {
    let rule = policy.rules.iter().find(|rule| rule.name == name)?;
    let Trigger::For(hold) = rule.trigger else { return None };
    let (age, is_written) = match (rule.signal, rule.condition) {
        (Signal::LastSignedAge, Condition::Above(micros)) => {
            (micros.unsigned_abs(), policy.written.signature_wait)
        }
        _ => (0, true),
    };
    let reason = if is_written { "its policy says so" } else { "it has few keys, or its restart is costly" };
    Some(Wait { time: Duration::from_micros(age) + Duration::from_millis(hold), reason })
}
