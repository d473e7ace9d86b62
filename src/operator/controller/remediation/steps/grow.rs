//! Raises the request of a claim, and waits for its capacity.

use mainstay_core::{
    cause::Cause,
    facts::Claim,
    remediation::{Observation, Outcome, Progress},
};
use mainstay_resources::GrowAction;

use super::{RunningRemediation, no_action};
use crate::cluster::{self, Failed};

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let Some(action) = &running.object.spec.action.grow else { return no_action() };
    let (ctx, namespace) = (running.ctx, &running.key.namespace);
    running.answered(match read(running, action).await {
        Ok(Some(claim)) if claim.request >= action.to => cluster::Outcome::Done,
        Ok(Some(claim)) if claim.request <= action.from => {
            cluster::grow_claim(&ctx.clients.actuator, namespace, &claim, action.to, ctx.now().server).await
        }
        Ok(_) => cluster::Outcome::Refused(format!("claim {} has changed", action.claim.name)),
        Err(failed) => failed.before_write(),
    })
}

pub(super) async fn advance(running: &RunningRemediation<'_>) -> Progress {
    let Some(action) = &running.object.spec.action.grow else { return Progress::Done };
    match read(running, action).await {
        Ok(Some(claim)) if claim.request >= action.to => Progress::Done,
        Ok(_) => running.await_first_change(format!("claim {} does not request {}", action.claim.name, action.to)),
        Err(error) => Progress::Waits(error.to_string()),
    }
}

pub(super) async fn observe(running: &RunningRemediation<'_>) -> Observation {
    let Some(action) = &running.object.spec.action.grow else { return Observation::Unknown(String::new()) };
    let name = &action.claim.name;
    let is_still_down = running
        .cached_pod()
        .is_some_and(|pod| pod.fatal_exit && pod.known_exit.is_some_and(|exit| exit.cause == Cause::DiskFull));
    match read(running, action).await {
        Err(error) => Observation::Unknown(error.to_string()),
        Ok(None) => Observation::Failed(format!("claim {name} is gone")),
        Ok(Some(Claim { resize_refusal: Some(why), .. })) => {
            Observation::Failed(format!("claim {name} cannot grow: {why}"))
        }
        Ok(Some(claim)) if claim.capacity < Some(action.to) => {
            Observation::NotYet(format!("claim {name} has not reached {}: read its events", action.to))
        }
        // The kubelet starts it again within five minutes.
        Ok(Some(_)) if is_still_down => {
            Observation::NotYet(format!("claim {name} has grown, and the node is down"))
        }
        Ok(Some(_)) => Observation::Healthy { pod: running.object.spec.target.pod.clone(), lasted: u64::MAX },
    }
}

async fn read(running: &RunningRemediation<'_>, action: &GrowAction) -> Result<Option<Claim>, Failed> {
    let found =
        cluster::read_claim(&running.ctx.clients.actuator, &running.key.namespace, &action.claim.name).await?;
    Ok(found.filter(|claim| claim.uid == action.claim.uid))
}
