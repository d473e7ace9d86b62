//! Has the machine of a pod pull an image. The pod's status shows the result, also after the remediation has ended.

use mainstay_core::{
    pod::PullState,
    remediation::{LANDS_WITHIN, Observation, Outcome},
};

use super::{RunningRemediation, no_action};
use crate::cluster;

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let spec = &running.object.spec;
    let Some(action) = &spec.action.pull else { return no_action() };
    let node = running
        .snapshot()
        .zip(running.cached_pod())
        .and_then(|(snapshot, pod)| Some(snapshot.policy.node_container(&pod)?.name.clone()));
    let (actuator, node) = (&running.ctx.clients.actuator, node.unwrap_or_default());
    running
        .answered(cluster::pull_image(actuator, &running.key.namespace, &spec.target, &node, &action.image).await)
}

pub(super) fn observe(running: &RunningRemediation<'_>) -> Observation {
    let Some((action, pod)) = running.object.spec.action.pull.as_ref().zip(running.cached_pod()) else {
        return Observation::Failed("the pod was replaced".into());
    };
    match pod.find_pull(&action.image) {
        Some(PullState::Pulled) => Observation::Healthy { pod: pod.name.clone(), lasted: u64::MAX },
        Some(PullState::Failed(reason)) => {
            Observation::Failed(format!("{} cannot be pulled ({reason}); the kubelet keeps trying", action.image))
        }
        None if running.since_action() >= LANDS_WITHIN.unsigned_abs() => {
            Observation::Failed("the request has not arrived".into())
        }
        Some(PullState::Pulling) | None => Observation::NotYet(format!("{} is being pulled", action.image)),
    }
}
