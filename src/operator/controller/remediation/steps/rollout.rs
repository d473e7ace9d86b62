//! Removes an outdated pod, and watches its successor.

use mainstay_core::{
    pod::PodView,
    remediation::{Observation, Outcome},
};

use super::{RunningRemediation, no_action};

pub(super) async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
    let Some(action) = &running.object.spec.action.rollout else { return no_action() };
    running.remove_target(action.method, resource_version).await
}

pub(super) fn observe(running: &RunningRemediation<'_>) -> Observation {
    let target = &running.object.spec.target;
    running.observe_release(&|pod: &PodView| pod.name == target.pod && pod.uid != target.uid)
}
