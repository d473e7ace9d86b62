//! Which pod may be killed before its grace period is over. One that shows any sign of life may be writing its state.

use super::{Fleet, PolicyEntry, TargetEntry};
use crate::{
    policy::Key,
    signal::{Mono, Signal},
};

/// Milliseconds.
const SILENT_FOR: u64 = 120_000;

impl Fleet {
    /// In seconds; `None` if the pod keeps its own.
    pub fn find_shorter_grace(&self, policy: &Key, uid: &str, now: Mono) -> Option<u32> {
        let entry = self.policies.get(policy)?;
        let (pod, grace) = (&entry.targets.get(uid)?.pod, entry.policy.escalation.restart?.grace_if_hung? / 1_000);
        // A signer needs its time to seal its term.
        let is_member =
            self.group_members.contains(&Key { namespace: pod.namespace.clone(), name: pod.name.clone() })
                || crate::pod::is_labelled_as_signer(&pod.labels);
        // The grace period is that of all containers, and each may have a policy of its own.
        let mut watchers = self.selecting.get(uid)?.iter().filter_map(|key| self.policies.get(key));
        let is_lifeless = watchers.all(|entry| {
            entry.policy.escalation.failover.is_none()
                && entry.targets.get(uid).is_some_and(|target| self.is_lifeless(entry, target, now))
        });
        u32::try_from(grace).ok().filter(|_| grace < pod.grace && !is_member && is_lifeless)
    }

    /// A closed port may be that of a process which shuts down or starts.
    fn is_lifeless(&self, entry: &PolicyEntry, target: &TargetEntry, now: Mono) -> bool {
        let mut ports = target.state.latest_values.last_known(Signal::Reachable);
        target.answers.hung_since.is_some_and(|since| now.since(since) >= SILENT_FOR)
            && ports.all(|port| port.micros == 0 && now.since(port.since) >= SILENT_FOR)
            && !self.still_signs(entry, target, target, now)
    }
}
