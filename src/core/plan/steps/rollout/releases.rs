//! Whether a pod works with a release that it has just got.

use mainstay_resources::{NodeRemediation, Phase};

use crate::{
    facts::{Pace, RECURRING, Start, SyncFacts},
    fleet::{Member, Scope},
    health::HealthState,
    journal::changed_at,
    plan::verification::Observation,
    plan::{
        steps::restart::results::{find_recurrence, has_last_restart_failed},
        verification::judge,
    },
    pod::is_pull_failure,
    signal::{Mono, Server, Signal},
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

/// Whether it works with the release that it got at `since`. A halted node is healthy, so it also has to get a block, and a
/// validator has to sign one.
pub(in crate::plan) fn judge_release(target: Member<'_>, since: Server) -> Observation {
    if let Some(failure) = find_failure(target, since) {
        return Observation::Failed(format!("{}: {failure}", target.pod.name));
    }
    let (Scope { entry, policy, now, .. }, signed_at) = (target.scope, target.signed_at());
    let began = Some(now.mono_at(since));
    let awaits_block = target.has_head(policy) && target.values.last_rise(Signal::Head) <= began;
    let awaits_signature =
        policy.reads_commits() && entry.signatures.key_of(&target).is_some() && signed_at <= began;
    match judge(target) {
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
fn find_failure(target: Member<'_>, since: Server) -> Option<String> {
    let Scope { entry, policy, now, .. } = target.scope;
    let (pod, values) = (&target.pod, &target.values);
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
    let chain = &target.scope.network()?.chain;
    let is_recent = |at: Mono| now.mono.since(at) <= MOVED_WITHIN;
    let is_idle =
        entry.signatures.pace(&target, target.scope.block_time(), now.mono) == Some(Pace::InStepWithoutSigning);
    let (_, progress) = target.find_sync(policy, now.mono);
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
pub(crate) fn find_bad_release(target: Member<'_>) -> Option<String> {
    let Scope { policy, now, .. } = target.scope;
    let pod = &target.pod;
    let image = &policy.node_container(pod).filter(|_| !pod.terminating)?.image;
    let rollout = || format!("the rollout of revision {} with {image}", pod.revision().unwrap_or_default());
    if crashes_within_each_soak(target) {
        return Some(format!("it fails since {}: it has crashed {} times", rollout(), pod.restarts));
    }
    if let Some(failure) = super::group::explain_returned_key(target) {
        return Some(failure);
    }
    if target.health.kind == HealthState::Healthy {
        return None;
    }
    let switch = target.find_last_step(|of| of.spec.target.uid == pod.uid && of.spec.action.image().is_some());
    let (since, change) = if let Some((at, of)) = switch {
        let has_worked =
            of.phase() == Phase::Succeeded || target.values.last_rise(Signal::Head) > Some(now.mono_at(at));
        of.spec.action.upgrade.as_ref().filter(|action| action.to == *image && !has_worked)?;
        (at, format!("its switch to {image}"))
    } else if let Some(at) = find_unproven_rollout(target) {
        let (_, last) = find_rollout_of(target)?;
        // It has worked with this revision, and for long with this image: a restart is worth a try.
        let is_known = last.phase() == Phase::Succeeded
            && last.spec.action.rollout.as_ref().is_some_and(|of| of.from == of.to);
        ((!is_known || !pod.waiting_reason.is_empty()).then_some(at)?, rollout())
    } else {
        let former = target.past.releases.former.as_ref().map(|former| &former.image);
        let former = former.filter(|former| *former != image && target.is_never_healthy())?;
        (pod.started?, format!("its image changed from {former} to {image}"))
    };
    let failure = find_failure(target, since)?;
    Some(format!("it fails since {change}: {failure}"))
}

/// The rollout that gave this pod's replica its revision, and when.
fn find_rollout_of(target: Member<'_>) -> Option<(Server, &NodeRemediation)> {
    let last = target.find_last_step(|of| of.spec.action.rollout.is_some());
    last.filter(|(_, of)| of.spec.action.rollout.as_ref().map(|of| of.revision.as_str()) == target.pod.revision())
}

/// Whether a pod of a rollout works for some minutes after each start, and never for `soak`. The kubelet does not back off
/// from that, and the pod is healthy most of the time.
fn crashes_within_each_soak(target: Member<'_>) -> bool {
    let Scope { policy, now, .. } = target.scope;
    let pod = &target.pod;
    let Some(step) = policy.escalation.rollout.as_ref().filter(|_| pod.restarts >= CRASHES) else { return false };
    let (Some(node), Some((at, last))) = (policy.node_container(pod), find_rollout_of(target)) else {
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
pub(crate) fn find_unproven_rollout(target: Member<'_>) -> Option<Server> {
    let Scope { entry, now, .. } = target.scope;
    let soak = entry.policy.escalation.rollout.as_ref()?.soak.as_millis();
    let (at, last) = find_rollout_of(target)?;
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

/// For [`crate::facts::UpgradeFacts::better_image`]. An image that works in a sibling is not at fault.
pub(crate) fn find_better_image(target: Member<'_>) -> Option<String> {
    let Scope { policy, now, .. } = target.scope;
    let pod = &target.pod;
    let image = &policy.node_container(pod)?.image;
    let former = target.find_good_image(policy, now.mono).filter(|_| !pod.terminating)?.0;
    let count_new_faults = |target: Member<'_>| {
        let recurrence = find_recurrence(target);
        recurrence.filter(|recurrence| recurrence.change.is_some()).map_or(0, |recurrence| recurrence.repairs)
    };
    let keeps_returning = || count_new_faults(target) + 1 >= RECURRING;
    let is_worse = (pod.waiting_reason == "CrashLoopBackOff" && pod.restarts >= 2 * CRASHES)
        || (target.health.kind == HealthState::Unhealthy
            && (has_last_restart_failed(target) || keeps_returning()));
    let mut working = target.scope.members().filter(|other| other.is_healthy() && count_new_faults(*other) == 0);
    let was_switched = || {
        target.find_last_step(|step| step.spec.action.image().is_some_and(|action| action.to == *image)).is_some()
    };
    (is_worse
        && !was_switched()
        && !working.any(|other| policy.node_container(&other.pod).is_some_and(|node| node.image == *image)))
    .then(|| former.clone())
}
