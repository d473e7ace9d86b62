//! Removes the pod, or restarts only its container if the pod has data that would end with it.

use mainstay_core::{
    policy::SourceKind,
    remediation::{Observation, Outcome},
};
use mainstay_resources::{RestartMethod, policy::Matching};

use super::{Perform, RunningRemediation, no_action};
use crate::cluster;

pub(super) struct Restart;

impl Perform for Restart {
    async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
        let Some(action) = &running.object.spec.action.restart else { return no_action() };
        truncate_execution_client(running).await;
        // A request, and an entry of an earlier release, name no container.
        match action.container.clone().map_or_else(|| choose_container(running), |name| Ok(Some(name))) {
            Ok(Some(name)) => {
                running.answered(restart_container(running, &name, action.method, resource_version).await)
            }
            Ok(None) => running.remove_target(action.method, resource_version).await,
            Err(why) => Outcome::Moved(why),
        }
    }

    async fn observe(running: &RunningRemediation<'_>) -> Observation {
        if let Some(why) = find_next_switch(running) {
            return Observation::Failed(why);
        }
        let pod = running.cached_pod().filter(|pod| !pod.terminating);
        let container = running.object.spec.action.restart.as_ref().and_then(|action| action.container.as_ref());
        match (pod, container) {
            (Some(pod), _) if pod.was_restarted_by(&running.uid) => {
                let (ctx, key) = (running.ctx, running.policy_key());
                ctx.fleet().observe_pod(&key, &|pod| pod.was_restarted_by(&running.uid), ctx.clock.mono())
            }
            (Some(_), Some(name)) => {
                Observation::NotYet(format!("the kubelet has not restarted the container {name} yet"))
            }
            _ => running.observe_health(false),
        }
    }
}

/// The restart follows in any case: it is enough if the client has no such blocks.
async fn truncate_execution_client(running: &RunningRemediation<'_>) {
    let ctx = running.ctx;
    let Some((policy, pod)) =
        ctx.fleet().find_partner_to_truncate(&running.policy_key(), &running.order.uid, ctx.now())
    else {
        return;
    };
    let url = policy.sources.iter().find_map(|source| match &source.kind {
        SourceKind::Execution(port) => Some(ctx.pod_url(&pod, port).ok()? + &source.options.path),
        _ => None,
    });
    let Some(url) = url else { return };
    match mainstay_telemetry::drop_blocks_above_head(&ctx.probes, &url).await {
        Ok(head) => {
            tracing::info!(pod = pod.name, head, "the execution client has dropped the blocks above its head");
        }
        Err(why) => tracing::info!(pod = pod.name, why, "the execution client has dropped no blocks"),
    }
}

/// A client that was restarted onto a node that fails too will not recover, and its next restart must not wait.
fn find_next_switch(running: &RunningRemediation<'_>) -> Option<String> {
    let (entry, key) = (&running.object, running.policy_key());
    running
        .ctx
        .stores
        .policies
        .get(&key.namespace, &key.name)?
        .spec
        .needs
        .iter()
        .find(|need| need.matching == Matching::Serving)?;
    let mut targets = running.snapshot()?.targets.into_iter();
    targets
        .find(|target| {
            target.facts.only_reconnects
                && target.facts.slot == entry.spec.target.slot
                && target.pod.has_started_since(entry)
        })?
        .restart_reason
}

/// `None` if the pod may be removed.
fn choose_container(running: &RunningRemediation<'_>) -> Result<Option<String>, String> {
    if running.cached_pod().is_some_and(|pod| pod.details.setup.ephemeral_volumes.is_empty()) {
        return Ok(None);
    }
    let mut targets = running.snapshot().into_iter().flat_map(|snapshot| snapshot.targets);
    let target =
        targets.find(|target| target.facts.uid == running.order.uid).ok_or("the pod is no longer a target")?;
    target.facts.ephemeral_data.map(|data| data.container).transpose()
}

async fn restart_container(
    running: &RunningRemediation<'_>,
    container: &str,
    method: RestartMethod,
    resource_version: &str,
) -> cluster::Outcome {
    let (actuator, target) = (&running.ctx.clients.actuator, &running.object.spec.target);
    let restart = cluster::ContainerRestart {
        namespace: &running.key.namespace,
        target,
        resource_version,
        container,
        remediation: &running.uid,
        respects_budgets: method == RestartMethod::Eviction,
    };
    cluster::restart_container(actuator, &restart).await
}
