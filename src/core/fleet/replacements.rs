//! When the replacement of a failed pod gets clients. It starts with old data, and nothing speaks against it yet.

use std::time::Duration;

use super::{Fleet, PolicyEntry, Replica};
use crate::{
    health::PAUSE,
    pod::{Place, PodView},
    signal::{Mono, Progress, Server, Signal},
};

/// A failure of the pod before counts if it ended this shortly before the new pod, which covers a long grace period.
const FAILED_WITHIN: Duration = Duration::from_secs(600);
/// A pod that its policy has found healthy for so long (milliseconds) serves with whatever lag it has.
const HEALTHY_ENOUGH: u64 = 120_000;

impl Fleet {
    /// Whether this pod (uid) waits for its label or for the opening of its gate.
    pub fn has_to_catch_up(&self, uid: &str, now: Mono) -> bool {
        let entries = self.selecting.get(uid).into_iter().flatten().filter_map(|key| self.policies.get(key));
        entries.filter(|entry| entry.policy.escalation.reroute.is_some() && entry.policy.mode.acts()).any(
            |entry| {
                entry.targets.get(uid).is_some_and(|target| {
                    follows_a_failure(target) && !has_caught_up(target, now) && any_serves(entry)
                })
            },
        )
    }

    /// Whether a policy that re-routes selects this pod, and has not seen it yet.
    pub fn is_about_to_watch(&self, pod: &PodView) -> bool {
        !self.selecting.contains_key(&pod.uid)
            && self.in_namespace(&pod.namespace).any(|(_, entry)| {
                entry.policy.escalation.reroute.is_some() && entry.policy.selector.matches(&pod.labels)
            })
    }
}

fn follows_a_failure(target: &Replica) -> bool {
    let since = target.past.pod_since;
    let downtimes = crate::replica::list_downtimes(
        target.past.of_all(),
        crate::replica::Failure::length,
        since.before(FAILED_WITHIN),
        since,
    );
    downtimes.iter().any(|(from, until)| until.since(*from) >= PAUSE)
}

fn has_caught_up(target: &Replica, now: Mono) -> bool {
    let values = &target.values;
    let is_in_step = matches!(values.heads.progress(), Progress::InStep | Progress::Unknown)
        && values.read(Signal::Syncing, now).whole() != Some(1);
    let health = target.past.work;
    target.has_worked()
        && (is_in_step
            || health.is_some_and(|of| of.until.since(of.since.max(target.known_since)) >= HEALTHY_ENOUGH))
}

fn any_serves(entry: &PolicyEntry) -> bool {
    entry.targets.values().any(|target| {
        let (pod, health) = (&target.pod, &target.health);
        let is_in = pod.rotation(Server::default()).place == Place::In;
        is_in && pod.ready && !pod.terminating && health.grounds().next().is_none()
    })
}

/// Whether it is only behind, and no other pod serves.
pub(super) fn is_needed_before_it_has_caught_up(entry: &PolicyEntry, target: &Replica) -> bool {
    let mut signals = target.health.grounds().map(|finding| finding.signal);
    signals.all(|signal| matches!(signal, Some(Signal::Head | Signal::HeadLag | Signal::Syncing)))
        && follows_a_failure(target)
        && !any_serves(entry)
}
