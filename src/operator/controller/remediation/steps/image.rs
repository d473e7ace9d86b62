//! Changes the image of a pod, for an upgrade or a rollback.

use mainstay_core::{
    pod::PodView,
    remediation::{LANDS_WITHIN, Observation, Outcome},
};

use super::{RunningRemediation, no_action};
use crate::cluster;

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let spec = &running.object.spec;
    let Some(action) = spec.action.image() else { return no_action() };
    running.answered(
        cluster::switch_image(&running.ctx.clients.actuator, &running.key.namespace, &spec.target, action).await,
    )
}

pub(super) fn observe(running: &RunningRemediation<'_>) -> Observation {
    let spec = &running.object.spec;
    let pod = running.cached_pod().filter(|pod| !pod.terminating);
    let Some((action, pod)) = spec.action.image().zip(pod) else {
        return Observation::Failed("the pod was replaced".into());
    };
    if pod.details.containers.iter().any(|container| container.image == action.to) {
        running.observe_release(&|pod: &PodView| pod.uid == spec.target.uid)
    } else if running.since_action() < LANDS_WITHIN.unsigned_abs() {
        Observation::NotYet("the pod does not show its new image yet".into())
    } else {
        Observation::Failed(format!("the pod does not have {}", action.to))
    }
}
