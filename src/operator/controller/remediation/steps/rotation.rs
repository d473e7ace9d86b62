//! Takes the pod out of rotation, or returns it.

use mainstay_core::{
    plan::Step,
    remediation::{Observation, Outcome},
};

use super::RunningRemediation;
use crate::{cluster, controller::rotation};

pub(super) async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
    let spec = &running.object.spec;
    let order = cluster::RotationOrder {
        namespace: running.key.namespace.clone(),
        pod: spec.target.pod.clone(),
        uid: spec.target.uid.clone(),
        resource_version: resource_version.to_owned(),
        switch: running.switch,
        serves: running.order.step == Step::Rejoin,
        policy: spec.policy.uid.clone(),
        now: running.ctx.now().server,
    };
    let outcome = cluster::rotate(&running.ctx.clients.actuator, &order).await;
    running.answered(outcome)
}

pub(super) async fn observe(running: &RunningRemediation<'_>) -> Observation {
    rotation::observe(running.ctx, &running.key.namespace, &running.object.spec.target, running.order.step).await
}
