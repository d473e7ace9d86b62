//! When the old data return after a trial of new ones.

use std::sync::Arc;

use mainstay_core::{
    facts::{Plan, Stop},
    plan::steps::resync::ROLLBACK,
    pod::PodView,
};
use mainstay_resources::Phase;

use super::{CRASHES, REFUSED_FOR, RunningRemediation, is_stuck_again, time_in_stage};
use crate::cluster::{self, Failed, Outcome};

pub(super) fn is_trial(running: &RunningRemediation<'_>) -> bool {
    running.object.spec.action.resync.as_ref().is_some_and(|action| action.trial == Some(true))
}

pub(super) fn has_failed(running: &RunningRemediation<'_>) -> bool {
    is_trial(running) && running.phase() == Phase::Failed
}

/// The replacement, if it crashes or stands with the new data too. One that only syncs slowly keeps them.
pub(super) fn find_failing_pod(running: &RunningRemediation<'_>) -> Option<Arc<PodView>> {
    running.current_pod().filter(|pod| {
        has_failed(running)
            && !pod.terminating
            && !precedes_new_data(running)
            && ((pod.restarts >= CRASHES && !pod.ready) || is_stuck_again(running))
    })
}

/// A rollback has taken back only a block. To undo it before the next source would cost a restart for nothing.
fn precedes_new_data(running: &RunningRemediation<'_>) -> bool {
    let (spec, snapshot) = (&running.object.spec, running.snapshot());
    let is_rollback = spec.action.resync.as_ref().is_some_and(|of| of.prepare.as_deref() == Some(ROLLBACK));
    let Some(snapshot) = snapshot.filter(|_| is_rollback) else { return false };
    let mut sources = snapshot.policy.escalation.resync.iter().flat_map(|step| &step.from);
    let target = snapshot.targets.iter().find(|target| target.facts.slot == spec.target.slot);
    let plan = target.and_then(|target| target.facts.plan_of(running.order.step));
    sources.any(|source| source.prepare.as_deref() != Some(ROLLBACK))
        && matches!(plan, Some(Plan::Ready(_) | Plan::Waits(_)))
}

/// `Done` if the pod may be evicted now, and `None` once a disruption budget has refused that for too long. The remediation
/// keeps its lock while it waits, which costs nothing during an emergency stop.
pub(super) async fn check_eviction(
    running: &RunningRemediation<'_>,
    pod: &PodView,
) -> Result<Option<Outcome>, Failed> {
    let actuator = &running.ctx.clients.actuator;
    if let Stop::Stopped(why) = cluster::read_stop(actuator, &running.ctx.installation.stop).await? {
        let is_deleted = running.object.metadata.deletion_timestamp.is_some();
        return Ok((!is_deleted)
            .then(|| Outcome::Blocked(format!("the old data return after the emergency stop: {why}"))));
    }
    Ok(match cluster::try_eviction(actuator, pod).await {
        Outcome::Done => Some(Outcome::Done),
        refusal => (time_in_stage(running) < REFUSED_FOR).then(|| Outcome::Blocked(refusal.to_string())),
    })
}
