//! Whether a pod works with a release that it has just got.

use std::sync::Arc;

use mainstay_resources::{NodeRemediation, Phase};

use super::{Fleet, PolicyEntry, Replica, snapshot::is_never_healthy, verification::judge};
use crate::{
    health::HealthState,
    plan::steps::{acted_at, changed_at},
    pod::{PodView, is_pull_failure},
    policy::Key,
    remediation::Observation,
    signal::{Mono, Now, Server, Signal},
    snapshot::{Pace, Start, SyncFacts},
};

/// The kubelet's third start of a container comes after this time (milliseconds). The first two may fail for a partner that
/// is not up yet.
const CRASHES_FOR: u64 = 25_000;
/// So many crashes are no accident.
const CRASHES: u64 = 3;
/// The kubelet has tried four times by then (milliseconds).
const PULLED_WITHIN: u64 = 120_000;
/// A node that has moved within this time (milliseconds) may still catch up.
const MOVED_WITHIN: u64 = 120_000;

/// The newest remediation of a replica among those that `fits`, and when it acted.
pub(super) fn find_last_taken<'a>(
    journal: &'a [Arc<NodeRemediation>],
    (entry, target): (&PolicyEntry, &Replica),
    fits: impl Fn(&NodeRemediation) -> bool,
) -> Option<(Server, &'a NodeRemediation)> {
    let slot = target.name.as_str();
    let own = journal.iter().filter(|of| fits(of) && of.spec.target.slot == *slot && of.serves(&entry.policy.id));
    own.filter_map(|of| Some((acted_at(of)?, &**of))).max_by_key(|(at, _)| *at)
}

impl Fleet {
    /// Observes the first pod that fits, whose release has changed at `since`. A halted node is healthy, so it also has to
    /// get a block, and a validator has to sign one.
    pub fn observe_release(
        &self,
        key: &Key,
        fits: &dyn Fn(&PodView) -> bool,
        since: Server,
        now: Now,
    ) -> Observation {
        let found =
            self.policies.get(key).and_then(|of| Some((of, of.targets.values().find(|of| fits(&of.pod))?)));
        let Some((entry, target)) = found else { return self.observe_pod(key, fits, now.mono) };
        if let Some(failure) = self.find_failure(entry, target, since, now) {
            return Observation::Failed(format!("{}: {failure}", target.pod.name));
        }
        let (signatures, began) = (&entry.signatures, Some(now.mono_at(since)));
        let awaits_block = target.has_head(&entry.policy) && target.values.last_rise(Signal::Head) <= began;
        let awaits_signature = entry.policy.reads_commits()
            && signatures.key_of(target).is_some()
            && signatures.signed_at(target, self.block_time(&entry.policy), now.mono) <= began;
        match judge(entry, target, now.mono) {
            Observation::Healthy { pod, .. } if awaits_block => {
                Observation::NotYet(format!("{pod}: its head has not risen yet"))
            }
            Observation::Healthy { pod, .. } if awaits_signature => {
                Observation::NotYet(format!("{pod}: it has not signed yet"))
            }
            observation => observation,
        }
    }

    /// What shows that waiting will not help. A node that has not answered yet may migrate its data.
    fn find_failure(&self, entry: &PolicyEntry, target: &Replica, since: Server, now: Now) -> Option<String> {
        let (policy, pod, values) = (&entry.policy, &target.pod, &target.values);
        let since = since.max(pod.started.unwrap_or(since));
        if is_pull_failure(&pod.waiting_reason) {
            let has_tried = now.server.since(since) >= PULLED_WITHIN;
            return has_tried.then(|| format!("its image cannot be pulled ({})", pod.waiting_reason));
        }
        let last_start = pod.details.containers.iter().filter_map(|container| container.failed_start).max();
        if pod.waiting_reason == "CrashLoopBackOff" {
            let has_tried = last_start >= Some(since.plus(CRASHES_FOR));
            return has_tried.then(|| format!("it crashes again and again: {}", pod.last_exit));
        }
        let health = &target.health;
        let finding = health.firing().find(|of| !of.clearing && of.signal != Some(Signal::FatalExit))?;
        let chain = &self.networks.get(&policy.network)?.chain;
        let is_recent = |at: Mono| now.mono.since(at) <= MOVED_WITHIN;
        let is_idle =
            entry.signatures.pace(target, self.block_time(policy), now.mono) == Some(Pace::InStepWithoutSigning);
        let (_, progress) = target.find_sync(&policy, now.mono);
        let moves = values.last_rise(Signal::Head).is_some_and(is_recent)
            || target.find_progress(policy, now.mono).is_some()
            || matches!(progress, SyncFacts::MovedAt(at) if is_recent(at));
        let has_had_time = pod.running_since.is_some_and(|at| now.server.since(at.max(since)) > MOVED_WITHIN)
            && target.answers.start(pod, values.fault) == Start::Done;
        let reference = chain.view_without_blocks(&target.membership.voter, now.mono).reference;
        let chain_moves = reference.is_none_or(|head| head.risen_at > finding.breach_since);
        (has_had_time
            && chain_moves
            && !target.membership.need_fails
            && !target.answers.is_dropped()
            && (is_idle || !moves))
            .then(|| finding.evidence.clone())
    }

    /// How a pod has failed with a release that it has not worked with yet.
    pub(super) fn find_bad_release(
        &self,
        entry: &PolicyEntry,
        target: &Replica,
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) -> Option<String> {
        let (policy, pod) = (&entry.policy, &*target.pod);
        let image = &policy.node_container(pod).filter(|_| !pod.terminating)?.image;
        let rollout = || format!("the rollout of revision {} with {image}", pod.revision().unwrap_or_default());
        if crashes_within_each_soak(entry, target, journal, now) {
            return Some(format!("it fails since {}: it has crashed {} times", rollout(), pod.restarts));
        }
        if let Some(failure) = entry.explain_returned_key(target, journal) {
            return Some(failure);
        }
        if target.health.kind == HealthState::Healthy {
            return None;
        }
        let switch = find_last_taken(journal, (entry, target), |of| {
            of.spec.target.uid == pod.uid && of.spec.action.image().is_some()
        });
        let (since, change) = if let Some((at, of)) = switch {
            let has_worked =
                of.phase() == Phase::Succeeded || target.values.last_rise(Signal::Head) > Some(now.mono_at(at));
            of.spec.action.upgrade.as_ref().filter(|action| action.to == *image && !has_worked)?;
            (at, format!("its switch to {image}"))
        } else if let Some(at) = find_unproven_rollout(entry, target, journal, now) {
            let (_, last) = find_rollout_of(entry, target, journal)?;
            // It has worked with this revision, and for long with this image: a restart is worth a try.
            let is_known = last.phase() == Phase::Succeeded
                && last.spec.action.rollout.as_ref().is_some_and(|of| of.from == of.to);
            ((!is_known || !pod.waiting_reason.is_empty()).then_some(at)?, rollout())
        } else {
            let former = target.past.releases.former.as_ref().map(|former| &former.image);
            let former = former.filter(|former| *former != image && is_never_healthy(entry, target, now.mono))?;
            (pod.started?, format!("its image changed from {former} to {image}"))
        };
        let failure = self.find_failure(entry, target, since, now)?;
        Some(format!("it fails since {change}: {failure}"))
    }
}

/// The rollout that gave this pod's replica its revision, and when.
fn find_rollout_of<'a>(
    entry: &PolicyEntry,
    target: &Replica,
    journal: &'a [Arc<NodeRemediation>],
) -> Option<(Server, &'a NodeRemediation)> {
    let last = find_last_taken(journal, (entry, target), |of| of.spec.action.rollout.is_some());
    last.filter(|(_, of)| of.spec.action.rollout.as_ref().map(|of| of.revision.as_str()) == target.pod.revision())
}

/// Whether a pod of a rollout works for some minutes after each start, and never for `soak`. The kubelet does not back off
/// from that, and the pod is healthy most of the time.
fn crashes_within_each_soak(
    entry: &PolicyEntry,
    target: &Replica,
    journal: &[Arc<NodeRemediation>],
    now: Now,
) -> bool {
    let (policy, pod) = (&entry.policy, &target.pod);
    let Some(step) = policy.escalation.rollout.as_ref().filter(|_| pod.restarts >= CRASHES) else { return false };
    let (Some(node), Some((at, last))) = (policy.node_container(pod), find_rollout_of(entry, target, journal))
    else {
        return false;
    };
    let soak = step.soak.as_millis();
    let last_run = node.failed_at.zip(node.failed_start).map(|(end, start)| end.since(start));
    last.spec.action.rollout.as_ref().is_some_and(|action| action.to == node.image)
        && now.server.since(at) <= step.within.as_millis() + CRASHES * soak
        && last_run.is_some_and(|run| (CRASHES_FOR..soak).contains(&run))
        && node.running_since.is_none_or(|since| now.server.since(since) < soak)
}

/// When a rollout made this pod, if the pod has not worked for `soak` since.
pub(super) fn find_unproven_rollout(
    entry: &PolicyEntry,
    target: &Replica,
    journal: &[Arc<NodeRemediation>],
    now: Now,
) -> Option<Server> {
    let soak = entry.policy.escalation.rollout.as_ref()?.soak.as_millis();
    let (at, last) = find_rollout_of(entry, target, journal)?;
    // A validator client that never attests counts as healthy for two epochs, so only a verified pod soaks from its start.
    let began = match last.phase() {
        Phase::Succeeded => Some(at),
        phase => changed_at(last).filter(|_| phase.is_final()),
    };
    let health = target.past.work.zip(began);
    let has_soaked = health.is_some_and(|(of, began)| of.until.since(of.since.max(now.mono_at(began))) >= soak);
    // This process has not seen the time after the rollout.
    let is_old = last.phase() == Phase::Succeeded
        && changed_at(last)
            .is_some_and(|ended| now.mono_at(ended).plus(soak) < entry.since.max(target.healthy_at));
    (!has_soaked && !is_old).then_some(at)
}

/// For [`crate::snapshot::UpgradeFacts::better_image`]. An image that works in a sibling is not at fault.
pub(super) fn find_better_image(
    entry: &PolicyEntry,
    target: &Replica,
    journal: &[Arc<NodeRemediation>],
    now: Now,
) -> Option<String> {
    let (policy, pod) = (&entry.policy, &*target.pod);
    let image = &policy.node_container(pod)?.image;
    let former = target.find_good_image(policy, now.mono).filter(|_| !pod.terminating)?.0;
    let count_new_faults = |target: &Replica| {
        let recurrence = super::recurrence::find_recurrence(entry, target, journal, now);
        recurrence.filter(|recurrence| recurrence.change.is_some()).map_or(0, |recurrence| recurrence.repairs)
    };
    let keeps_returning = || count_new_faults(target) + 1 >= crate::snapshot::RECURRING;
    let is_worse = (pod.waiting_reason == "CrashLoopBackOff" && pod.restarts >= 2 * CRASHES)
        || (target.health.kind == HealthState::Unhealthy
            && (super::snapshot::has_last_restart_failed(policy, pod, journal) || keeps_returning()));
    let mut working = entry
        .targets
        .values()
        .filter(|other| other.health.kind == HealthState::Healthy && count_new_faults(other) == 0);
    let was_switched = || {
        find_last_taken(journal, (entry, target), |step| {
            step.spec.action.image().is_some_and(|action| action.to == *image)
        })
        .is_some()
    };
    (is_worse
        && !was_switched()
        && !working.any(|other| policy.node_container(&other.pod).is_some_and(|node| node.image == *image)))
    .then(|| former.clone())
}
