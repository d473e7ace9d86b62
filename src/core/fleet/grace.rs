//! Which pod may be killed before its grace period is over. One that shows any sign of life may be writing its state.

use super::{Fleet, PolicyEntry, TargetEntry};
use crate::{
    pod::PodView,
    policy::{Key, Policy},
    signal::{Mono, Signal},
};

/// Milliseconds.
const SILENT_FOR: u64 = 120_000;
/// The seconds that a hung process gets if a kill loses nothing. One that only paused can still end by itself.
pub const SHORT_GRACE: u64 = 5;

impl Fleet {
    /// In seconds; `None` if the pod keeps its own.
    pub fn find_shorter_grace(&self, policy: &Key, uid: &str, now: Mono) -> Option<u32> {
        let entry = self.policies.get(policy)?;
        let (target, written) = (entry.targets.get(uid)?, entry.policy.escalation.restart?.grace_if_hung);
        let pod = &target.pod;
        let by_default = || (target.has_short_wait() && is_kill_safe(&entry.policy, pod)).then_some(SHORT_GRACE);
        let grace = written.map(|grace| grace / 1_000).or_else(by_default)?;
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
        let is_long = |since| target.has_short_wait() || now.since(since) >= SILENT_FOR;
        target.answers.hung_since.is_some_and(is_long)
            && ports.all(|port| port.micros == 0 && is_long(port.since))
            && !self.still_signs(entry, target, target, now)
    }
}

/// Nothing is known of what other containers write, or of what a hook does.
fn is_kill_safe(policy: &Policy, pod: &PodView) -> bool {
    let own = policy.node_container(pod).map(|container| &container.name);
    let mut containers = pod.details.containers.iter();
    policy.is_kill_safe()
        && !pod.details.setup.restart.kill_may_harm
        && containers.all(|of| !of.has_stop_hook && (Some(&of.name) == own || !of.stores_data))
}
