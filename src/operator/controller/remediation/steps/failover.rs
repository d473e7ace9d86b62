//! Creates the signing order, and follows it.

use mainstay_core::remediation::{Observation, Outcome};

use super::{RunningRemediation, no_action};
use crate::cluster::{self, OrderState};

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let Some(given) = signing_order(running) else { return no_action() };
    running.answered(cluster::order_failover(&running.ctx.clients.actuator, &given).await)
}

pub(super) async fn observe(running: &RunningRemediation<'_>) -> Observation {
    let Some(given) = signing_order(running) else { return Observation::Unknown("no failover action".into()) };
    match cluster::read_order(&running.ctx.clients.actuator, &given).await {
        Ok(OrderState::Done(member)) => Observation::Healthy { pod: member, lasted: 0 },
        Ok(OrderState::Refused(why)) => Observation::Failed(why),
        Ok(OrderState::Open(why)) => Observation::NotYet(why),
        Ok(OrderState::Absent) => Observation::NotYet(format!("SigningOrder {} is missing", running.key.name)),
        Err(error) => Observation::Unknown(error.to_string()),
    }
}

fn signing_order<'a>(running: &'a RunningRemediation<'_>) -> Option<cluster::Given<'a>> {
    let spec = &running.object.spec;
    Some(cluster::Given {
        namespace: &running.key.namespace,
        name: &running.key.name,
        remediation: &running.uid,
        action: spec.action.failover.as_ref()?,
        pod: &spec.target.pod,
        rules: &spec.rules,
        requested_by: &spec.requested_by,
    })
}
