//! Which pods get the label for re-routing from Mainstay, because their template cannot have it, and when the replacement of a
//! failed pod gets clients. That one starts with old data, and nothing speaks against it yet.

use std::{sync::Arc, time::Duration};

use mainstay_resources::IN_ROTATION;

use crate::{
    fleet::{Fleet, Member, PolicyEntry, Scope},
    health::PAUSE,
    pod::{Place, PodView},
    policy::Key,
    replica::{Failure, Replica, list_downtimes},
    signal::{Mono, Now, Progress, Server, Signal},
};

/// A failure of the pod before counts if it ended this shortly before the new pod, which covers a long grace period.
const FAILED_WITHIN: Duration = Duration::from_secs(600);
/// A pod that its policy has found healthy for so long (milliseconds) serves with whatever lag it has.
const HEALTHY_ENOUGH: u64 = 120_000;

/// The pods that need the label now.
pub fn list_pods_to_label(fleet: &Fleet) -> impl Iterator<Item = &Arc<PodView>> {
    let labelled = fleet.scopes(Now::default()).filter(|scope| scope.policy.adds_label());
    labelled.flat_map(Scope::members).filter(|target| gets_label(*target)).map(|target| &target.replica.pod)
}

/// Only an acting policy begins to label a workload, because only users who may delete pods can write one. It goes on in
/// every mode: otherwise the next rollout after a return to `Observe` would empty the Services.
pub fn gets_label(target: Member<'_>) -> bool {
    let Scope { fleet, entry, policy, .. } = target.scope;
    let labelled = || fleet.labelled_workloads.get(&Key::of(policy)).zip(target.pod.name_workload());
    policy.adds_label()
        && needs_label(entry, &target)
        && (policy.mode.acts() || labelled().is_some_and(|(names, name)| names.contains(&*name)))
}

/// A new pod gets it at once, as from a template, unless it [`has_to_catch_up`]. A failing one waits: some operators reset the labels of their pods,
/// which must not return it to its Service.
fn needs_label(entry: &PolicyEntry, target: &Replica) -> bool {
    let pod = &target.pod;
    let takes_part = pod.labels.contains_key(IN_ROTATION) || pod.gate.is_some();
    let is_left_alone = pod.ignored || pod.terminating || pod.finished;
    !takes_part
        && !is_left_alone
        && (target.health.grounds().next().is_none() || is_needed_before_it_has_caught_up(entry, target))
}

/// Whether its pod waits for its label or for the opening of its gate.
pub fn has_to_catch_up(target: Member<'_>) -> bool {
    let Scope { entry, policy, now, .. } = target.scope;
    let reroutes = policy.escalation.reroute.is_some() && policy.mode.acts();
    reroutes && follows_a_failure(&target) && !has_caught_up(&target, now.mono) && any_serves(entry)
}

/// Whether a policy that re-routes selects this pod, and has not seen it yet.
pub fn is_about_to_watch(fleet: &Fleet, pod: &PodView) -> bool {
    !fleet.selecting.contains_key(&pod.uid)
        && fleet.in_namespace(&pod.namespace).any(|(_, entry)| {
            entry.policy.escalation.reroute.is_some() && entry.policy.selector.matches(&pod.labels)
        })
}

fn follows_a_failure(target: &Replica) -> bool {
    let since = target.past.pod_since;
    let downtimes = list_downtimes(target.past.of_all(), Failure::length, since.before(FAILED_WITHIN), since);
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
fn is_needed_before_it_has_caught_up(entry: &PolicyEntry, target: &Replica) -> bool {
    let mut signals = target.health.grounds().map(|finding| finding.signal);
    signals.all(|signal| matches!(signal, Some(Signal::Head | Signal::HeadLag | Signal::Syncing)))
        && follows_a_failure(target)
        && !any_serves(entry)
}
