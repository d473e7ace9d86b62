//! Orders the init container to replace the data: it runs exactly while the node is stopped.

use mainstay_core::{
    fleet::PodView,
    remediation::{Observation, Progress},
};
use mainstay_resources::{Family, PREPARE_CONTAINER, RESYNC_ORDERS, ResyncAction, ResyncOrder, TrustedBlock};
use mainstay_telemetry::cometbft::common_block;

use super::{RunningRemediation, evict, find_objection};
use crate::cluster::{self, Failed, Outcome};

/// So many nodes are asked for the trusted block.
const WITNESSES: usize = 3;

pub(super) async fn write_order(running: &RunningRemediation<'_>, action: &ResyncAction) -> Outcome {
    let seconds = |millis: u64| i64::try_from(millis / 1000).unwrap_or(0);
    let order = ResyncOrder {
        id: running.uid.clone(),
        method: action.prepare.clone().unwrap_or_default(),
        expires: running.ctx.now().server.0 / 1000 + seconds(action.within.as_millis()),
        keep_old_seconds: seconds(action.keep_old.as_millis()),
        trusted_block: find_trusted_block(running).await,
        put_back: None,
    };
    let (actuator, pod) = (&running.ctx.clients.actuator, &running.object.spec.target.pod);
    cluster::resync_orders::write_order(actuator, &running.key.namespace, pod, Some(&order)).await
}

/// From healthy pods, and else from the references. Their addresses may have a secret, so they are not passed on.
async fn find_trusted_block(running: &RunningRemediation<'_>) -> Option<TrustedBlock> {
    let (ctx, snapshot) = (running.ctx, running.snapshot().filter(|of| of.policy.family == Family::CometBFT)?);
    let servers: Vec<_> = {
        let fleet = ctx.fleet();
        let urls = fleet.healthy_nodes(&snapshot.policy).filter_map(|(policy, pod)| {
            let (port, path) = policy.find_rpc()?;
            Some(ctx.pod_url(pod, port).ok()? + path)
        });
        urls.take(WITNESSES).collect()
    };
    let references = snapshot.network.references.iter().map(|of| of.url.trim_end_matches('/').to_owned());
    let asked = if servers.is_empty() { references.take(WITNESSES).collect() } else { servers.clone() };
    let (height, hash) = common_block(&ctx.probes, &asked).await?;
    Some(TrustedBlock { height, hash, servers, time: None, newer: Vec::new() })
}

pub(super) async fn evict_pod(running: &RunningRemediation<'_>) -> Result<Progress, Failed> {
    let (actuator, name) = (&running.ctx.clients.actuator, &running.object.spec.target.pod);
    if !cluster::resync_orders::has_order(actuator, &running.key.namespace, name, &running.uid).await? {
        return Ok(running.await_first_change(format!("ConfigMap {RESYNC_ORDERS} lacks the order")));
    }
    let Some(pod) = running.read_target().await?.filter(|pod| !pod.terminating) else {
        return Ok(Progress::Finished);
    };
    Ok(match find_objection(running) {
        Some(objection) => objection,
        None => match evict(running, &pod).await {
            Progress::Done => Progress::Finished,
            progress => progress,
        },
    })
}

/// `None` once the replacement has the new data.
pub(super) fn check(running: &RunningRemediation<'_>, pod: &PodView) -> Option<Observation> {
    match pod.details.resync_report.as_ref().filter(|report| report.id == running.uid) {
        Some(report) => {
            report.failure.as_ref().map(|why| Observation::Failed(format!("{PREPARE_CONTAINER}: {why}")))
        }
        None if pod.is_pending() => Some(Observation::NotYet(format!("{PREPARE_CONTAINER} has not ended yet"))),
        None => Some(Observation::Failed(format!(
            "{PREPARE_CONTAINER} has not seen the order: check that it mounts ConfigMap {RESYNC_ORDERS}"
        ))),
    }
}

pub(super) async fn remove_order(running: &RunningRemediation<'_>) -> Result<Outcome, Failed> {
    let (actuator, namespace) = (&running.ctx.clients.actuator, &running.key.namespace);
    let pod = &running.object.spec.target.pod;
    let is_there = cluster::resync_orders::has_order(actuator, namespace, pod, &running.uid).await?;
    Ok(if is_there {
        cluster::resync_orders::write_order(actuator, namespace, pod, None).await
    } else {
        Outcome::Done
    })
}
