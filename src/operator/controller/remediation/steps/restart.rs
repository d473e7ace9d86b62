//! Removes the pod.

use mainstay_core::remediation::{Observation, Outcome};

use super::{Perform, RunningRemediation, no_action};
use crate::cluster;

pub(super) struct Restart;

impl Perform for Restart {
    async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
        let Some(action) = &running.object.spec.action.restart else { return no_action() };
        let spec = &running.object.spec;
        let order = cluster::RestartOrder {
            namespace: running.key.namespace.clone(),
            pod: spec.target.pod.clone(),
            uid: spec.target.uid.clone(),
            resource_version: resource_version.to_owned(),
            method: action.method,
        };
        let outcome = cluster::restart(&running.ctx.clients.actuator, &order).await;
        running.answered(outcome)
    }

    async fn observe(running: &RunningRemediation<'_>) -> Observation {
        running.observe_health(false)
    }
}
