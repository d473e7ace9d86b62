//! Replaces the data of a node, in place or by another volume. Both ways end with the eviction of its pod.

mod in_place;
mod swap;
mod trial;

use mainstay_core::{
    facts::Plan,
    health::HealthState,
    plan::{
        Step,
        steps::{changed_at, resync::WITH_NEW_DATA},
    },
    pod::PodView,
    remediation::{Observation, Outcome, Progress},
};
use mainstay_resources::{RestartMethod, VolumeSwap};

use super::{RunningRemediation, no_action, wait_or_fail};
use crate::cluster;

/// A change that is refused for this long (milliseconds) needs a person.
const REFUSED_FOR: u64 = 300_000;
/// A node that crashes this often with its new data will not start with them.
const CRASHES: u64 = 3;

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let Some(action) = &running.object.spec.action.resync else { return no_action() };
    running.answered(match &action.snapshot {
        Some(swap) => swap::begin(running, swap).await,
        None => in_place::write_order(running, action).await,
    })
}

pub(super) async fn advance(running: &RunningRemediation<'_>, stage: u8) -> Progress {
    let progress = match find_swap(running) {
        Some(swap) => swap::advance(running, swap, stage).await,
        None => in_place::evict_pod(running).await,
    };
    progress.unwrap_or_else(|failed| retry(running, failed.to_string()))
}

pub(super) async fn observe(running: &RunningRemediation<'_>) -> Observation {
    let Some(pod) = running.current_pod().filter(|pod| pod.uid != running.order.uid) else {
        return Observation::NotYet("there is no replacement pod yet".into());
    };
    let unfinished = match find_swap(running) {
        Some(swap) => swap::check(running, swap).await,
        None => in_place::check(running, &pod),
    };
    let crashes = pod.restarts >= CRASHES && pod.waiting_reason == "CrashLoopBackOff";
    let mut observation = match unfinished {
        Some(failed @ Observation::Failed(_)) => failed,
        None if crashes => {
            Observation::Failed(format!("{} still crashes {WITH_NEW_DATA}: {}", pod.name, pod.last_exit))
        }
        _ if crashes => Observation::Failed(format!("{} still crashes: {}", pod.name, pod.last_exit)),
        _ if has_to_move(running) => Observation::Failed(format!("{} has to leave its machine", pod.name)),
        Some(observation) => observation,
        None if is_stuck_again(running) => Observation::Failed(format!("{} fails {WITH_NEW_DATA} too", pod.name)),
        None => match running.observe_health(false) {
            Observation::NotYet(why) => Observation::NotYet(format!("{why} ({WITH_NEW_DATA})")),
            observation => observation,
        },
    };
    in_place::mention_old_data(running, &pod, &mut observation);
    observation
}

pub(super) async fn clean_up(running: &RunningRemediation<'_>) -> cluster::Outcome {
    let cleaned = match find_swap(running) {
        Some(swap) => swap::clean_up(running, swap).await,
        None => in_place::end_order(running).await,
    };
    cleaned.unwrap_or_else(|failed| failed.outcome)
}

/// `None` for a resync in place.
fn find_swap<'a>(running: &'a RunningRemediation<'_>) -> Option<&'a VolumeSwap> {
    running.object.spec.action.resync.as_ref()?.snapshot.as_ref()
}

/// Whether the replacement has what called for the resync. One that is only behind is given its time.
fn is_stuck_again(running: &RunningRemediation<'_>) -> bool {
    running.list_targets_in_slot().any(|of| {
        let is_due = of.facts.plan_of(running.order.step).is_some()
            || (trial::is_trial(running) && !of.facts.never_healthy);
        let stands =
            of.facts.health.firing().any(|finding| finding.signal == Some(mainstay_core::signal::Signal::Head));
        is_due && of.pod.running_since.is_some() && !of.pod.fatal_exit && (stands || of.facts.health.quarantined())
    })
}

/// A replica has one remediation at a time, and this one could take hours.
fn has_to_move(running: &RunningRemediation<'_>) -> bool {
    running.list_targets_in_slot().any(|of| matches!(of.facts.plan_of(Step::Move), Some(Plan::Ready(_))))
}

/// In milliseconds.
fn time_in_stage(running: &RunningRemediation<'_>) -> u64 {
    changed_at(&running.object).map_or(0, |at| running.ctx.now().server.since(at))
}

fn retry(running: &RunningRemediation<'_>, why: String) -> Progress {
    wait_or_fail(time_in_stage(running) < REFUSED_FOR, why)
}

/// The progress by a write, which is repeated for a while if it fails.
fn written(running: &RunningRemediation<'_>, what: &str, outcome: &cluster::Outcome) -> Progress {
    if *outcome == cluster::Outcome::Done { Progress::Done } else { retry(running, format!("{what}: {outcome}")) }
}

/// The last check before data are given up: why the resync must not go on.
fn find_objection(running: &RunningRemediation<'_>) -> Option<Progress> {
    let Some(target) = running.list_targets_in_slot().next() else {
        return Some(retry(running, "the pod is no target of the policy".into()));
    };
    let has_signed = running.ctx.fleet().has_signed(&running.policy_key(), &target.pod);
    let why = if has_signed && target.facts.signing_state.is_none() {
        "the replica has shown a signing key"
    } else if target.facts.health.kind == HealthState::Healthy {
        "the node has recovered by itself"
    } else {
        match target.facts.plan_of(running.order.step) {
            // This process may have just started, or the owner has repaired the node.
            None => return Some(retry(running, "nothing calls for the resync any more".into())),
            Some(Plan::Impossible(why)) => why,
            Some(_) => return None,
        }
    };
    Some(Progress::Failed(format!("{why}: its data stay as they are")))
}

async fn evict(running: &RunningRemediation<'_>, pod: &PodView) -> Progress {
    // The old data may be wanted back.
    let order = cluster::RestartOrder {
        grace: running.find_grace(),
        ..cluster::RestartOrder::of(pod, RestartMethod::Eviction)
    };
    written(running, "the pod cannot be evicted", &cluster::restart(&running.ctx.clients.actuator, &order).await)
}
