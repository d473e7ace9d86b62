//! Raises the memory limit of a container, and watches for the next kill.
//!
//! A kubelet raises the limit of the pod's own cgroup only if the container runs when it is resized (tried with 1.33.4;
//! kubernetes/kubernetes#138760). So one that waits for its restart first gets one MiB less, which ends its back-off, and the
//! rest once it runs.

use mainstay_core::{
    plan::steps::{changed_at, memory::SURVIVES_FOR},
    pod::{ContainerView, PodView},
    remediation::{Observation, Outcome, Progress},
};
use mainstay_resources::{MemoryAction, Size};

use super::{RunningRemediation, no_action};
use crate::cluster;

/// A kill this soon after the resize (milliseconds) may be due to the former limit.
const APPLIED_WITHIN: u64 = 3_000;
const REPLACED: &str = "the pod was replaced";

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let Some(action) = &running.object.spec.action.memory else { return no_action() };
    running.answered(match running.read_target().await {
        Ok(pod) => match pod.as_ref().and_then(|pod| Some((pod, pod.container(&action.container)?))) {
            None => cluster::Outcome::Gone,
            Some((_, container)) if has_begun(action, container) => cluster::Outcome::Done,
            Some((_, container)) if container.memory_limit != Some(action.from) => {
                cluster::Outcome::Refused("something else has changed the memory limit".into())
            }
            Some((pod, container)) => raise(running, action, pod, container).await,
        },
        Err(failed) => failed.before_write(),
    })
}

pub(super) async fn advance(running: &RunningRemediation<'_>) -> Progress {
    let Some(action) = &running.object.spec.action.memory else { return Progress::Done };
    let pod = match running.read_target().await {
        Ok(Some(pod)) => pod,
        Ok(None) => return Progress::Failed(REPLACED.into()),
        Err(error) => return Progress::Waits(error.to_string()),
    };
    match pod.container(&action.container).filter(|container| has_begun(action, container)) {
        None => running.await_first_change("the memory limit was not raised".into()),
        Some(container) if container.memory_limit >= Some(action.to) => Progress::Done,
        Some(container) if container.running_since.is_none() => {
            Progress::Waits(format!("container {} ends before it can be resized", container.name))
        }
        Some(container) => super::progress(raise(running, action, &pod, container).await),
    }
}

pub(super) fn observe(running: &RunningRemediation<'_>) -> Observation {
    let (action, pod) = (running.object.spec.action.memory.as_ref(), running.cached_pod());
    let found = action.zip(pod.as_deref()).and_then(|(of, pod)| Some((of, pod, pod.container(&of.container)?)));
    let (Some((action, pod, container)), Some(raised_at)) = (found, changed_at(&running.object)) else {
        return Observation::Failed(REPLACED.into());
    };
    let since = container.running_since.map(|started| started.max(raised_at));
    if let Some(why) = &pod.details.resize_refusal {
        Observation::NotYet(format!("its machine cannot give the pod {}: {why}", action.to))
    } else if container.memory_kill().is_some_and(|kill| kill.since(raised_at) > APPLIED_WITHIN) {
        Observation::Failed(format!("container {} was killed with {} too", container.name, action.to))
    } else if since.is_some_and(|since| running.ctx.now().server.since(since) >= SURVIVES_FOR) {
        Observation::Healthy { pod: pod.name.clone(), lasted: u64::MAX }
    } else {
        Observation::NotYet(format!("container {} has not kept running", container.name))
    }
}

fn first_limit(action: &MemoryAction) -> Size {
    Some(Size(action.to.0.saturating_sub(Size::MIB))).filter(|nearly| *nearly > action.from).unwrap_or(action.to)
}

fn has_begun(action: &MemoryAction, container: &ContainerView) -> bool {
    container.memory_limit >= Some(first_limit(action))
}

async fn raise(
    running: &RunningRemediation<'_>,
    action: &MemoryAction,
    pod: &PodView,
    container: &ContainerView,
) -> cluster::Outcome {
    let limit = if container.running_since.is_some() { action.to } else { first_limit(action) };
    cluster::set_memory_limit(&running.ctx.clients.actuator, pod, container, limit).await
}
