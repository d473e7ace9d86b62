//! Gives the target the label of the upstream, and then takes it from the other pods of its policy.

use mainstay_core::remediation::{Observation, Outcome, Progress};

use super::RunningRemediation;
use crate::cluster;

pub(super) async fn act(running: &RunningRemediation<'_>, version: &str) -> Outcome {
    let (actuator, name) = (&running.ctx.clients.actuator, &running.object.spec.target.pod);
    running.answered(match cluster::read_pod(actuator, &running.key.namespace, name).await {
        Ok(Some(pod)) if pod.resource_version == version => {
            cluster::set_serving(actuator, &pod, true, running.ctx.now().server).await
        }
        Ok(_) => cluster::Outcome::Moved("the pod has changed".into()),
        Err(failed) => failed.outcome,
    })
}

pub(super) async fn advance(running: &RunningRemediation<'_>) -> Progress {
    let (ctx, target) = (running.ctx, &running.object.spec.target);
    match cluster::read_pod(&ctx.clients.actuator, &running.key.namespace, &target.pod).await {
        Ok(Some(pod)) if pod.uid == target.uid && pod.is_serving() && !pod.terminating => {}
        Ok(_) => {
            return Progress::Failed(format!("{} no longer serves, so the others keep the label", target.pod));
        }
        Err(error) => return Progress::Waits(error.to_string()),
    }
    let Some(snapshot) = running.snapshot() else { return Progress::Waits("the policy is gone".into()) };
    let others =
        snapshot.targets.iter().map(|other| &other.pod).filter(|pod| pod.uid != target.uid && !pod.ignored);
    let mut progress = Progress::Done;
    for pod in others.filter(|pod| pod.is_serving() && !ctx.installation.is_protected(pod)) {
        match cluster::set_serving(&ctx.clients.actuator, pod, false, ctx.now().server).await {
            cluster::Outcome::Done | cluster::Outcome::Gone => {}
            outcome => progress = Progress::Waits(format!("{} still has the label: {outcome}", pod.name)),
        }
    }
    progress
}

pub(super) async fn observe(running: &RunningRemediation<'_>) -> Observation {
    let Some(pod) = running.cached_pod() else { return Observation::Unknown("the pod is gone".into()) };
    match cluster::read_upstream_services(&running.ctx.clients.actuator, &pod).await {
        Err(error) => Observation::Unknown(error.to_string()),
        Ok(services) if services.is_empty() => Observation::NotYet(
            "no Service in the namespace selects the pod by mainstay.dev/serving: the label has no effect".into(),
        ),
        Ok(services) => match services.iter().find(|service| !service.serves || service.others > 0) {
            Some(service) => {
                Observation::NotYet(format!("Service {} does not list {} alone", service.name, pod.name))
            }
            None => Observation::Healthy { pod: pod.name.clone(), lasted: u64::MAX },
        },
    }
}
