//! Removes the pod, and deletes it by force if its machine stays lost and it stays silent.
//!
//! It never sets the taint `out-of-service`, which is safe only for a machine that is known to be switched off.

use mainstay_core::{
    facts::PeerView,
    plan::guards::removal::find_overlap_risk,
    pod::PodView,
    remediation::{Outcome, Progress},
    signal::PeerObservation,
};
use mainstay_resources::{MoveAction, RestartMethod};

use super::{RunningRemediation, no_action};
use crate::{cluster, controller::peers::Others};

pub(super) async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
    let Some(action) = &running.object.spec.action.r#move else { return no_action() };
    if running.cached_pod().is_some_and(|pod| pod.terminating) {
        return Outcome::Done;
    }
    running.remove_target(action.method, resource_version).await
}

pub(super) async fn advance(running: &RunningRemediation<'_>) -> Progress {
    let Some(action) = &running.object.spec.action.r#move else { return Progress::Done };
    let pod = match running.read_target().await {
        Ok(Some(pod)) => pod,
        Ok(None) => return Progress::Done,
        Err(error) => return Progress::Waits(error.to_string()),
    };
    if !pod.terminating {
        return running.await_first_change("the pod was not removed".into());
    }
    if action.method == RestartMethod::Eviction {
        return Progress::Done;
    }
    if let Some(snapshot) = running.snapshot().filter(|of| of.policy.shared_slashing_protection) {
        if let Some(why) = find_overlap_risk(&running.ctx.fleet(), &snapshot.policy, &pod) {
            return Progress::Waits(why);
        }
    } else if running.ctx.fleet().has_signed(&running.policy_key(), &pod) {
        return Progress::Failed("the replica has shown a signing key, so it is not deleted by force".into());
    }
    match find_sign_of_life(running, action, &pod).await {
        Some(why) => Progress::Waits(why),
        None => super::progress(cluster::delete_by_force(&running.ctx.clients.actuator, &pod).await),
    }
}

/// Why the pod may still run, or end by itself.
async fn find_sign_of_life(
    running: &RunningRemediation<'_>,
    action: &MoveAction,
    pod: &PodView,
) -> Option<String> {
    let (ctx, policy) = (running.ctx, &running.object.spec.policy.uid);
    if pod.deleted_by.is_none_or(|end| ctx.now().server < end) {
        return Some("its grace period is not over".into());
    }
    let own = ctx.fleet().peer_observation(policy, &pod.uid, ctx.clock.mono());
    if !matches!(own, PeerObservation::Silent { .. }) {
        return Some("the pod is not known to be silent".into());
    }
    match cluster::read_machine(&ctx.clients.actuator, &action.node).await {
        Ok(machine) if machine.lost_since.is_some() => {}
        Ok(_) => return Some(format!("node {} is ready again, and has not ended the pod", action.node)),
        Err(error) => return Some(error.to_string()),
    }
    let is_silent_to_all = match Others::default().say(ctx, policy, &pod.uid).await {
        PeerView::Asked(all) => all.iter().all(|of| matches!(of.reported, Ok(PeerObservation::Silent { .. }))),
        PeerView::Unread | PeerView::Unfound(_) => false,
    };
    (!is_silent_to_all).then(|| "another replica of Mainstay does not confirm that the pod is silent".into())
}
