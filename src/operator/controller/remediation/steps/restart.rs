//! Removes the pod.

use mainstay_core::remediation::{Observation, Outcome};

use super::{Perform, RunningRemediation, no_action};

pub(super) struct Restart;

impl Perform for Restart {
    async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
        let Some(action) = &running.object.spec.action.restart else { return no_action() };
        running.remove_target(action.method, resource_version).await
    }

    async fn observe(running: &RunningRemediation<'_>) -> Observation {
        running.observe_health(false)
    }
}
