//! Orders the init container to replace the data: it runs exactly while the node is stopped.

use std::sync::Arc;

use mainstay_core::{
    pod::PodView,
    policy::Policy,
    remediation::{Observation, Progress},
};
use mainstay_resources::{
    Confirmation, Duration, Family, PREPARE_CONTAINER, Phase, RESYNC_ORDERS, ResyncAction, ResyncOrder,
    ResyncReport, SigningState, TrustedBlock,
};
use mainstay_telemetry::cometbft::common_block;

use super::{RunningRemediation, evict, find_objection, trial, written};
use crate::cluster::{self, Failed, Outcome, resync_orders::Orders};

/// So many nodes are asked for the trusted block.
const WITNESSES: usize = 3;
/// An order is valid for so long until its pod is evicted. If Mainstay ends in between, the node may recover, and must not
/// lose its data at some later start.
const VALID_AT_FIRST: Duration = Duration::from_secs(10 * 60);

async fn read_orders<'a>(running: &'a RunningRemediation<'_>) -> Result<Orders<'a>, Failed> {
    Orders::read(&running.ctx.clients.actuator, &running.key.namespace).await
}

/// In Unix seconds.
fn from_now(running: &RunningRemediation<'_>, time: Duration) -> i64 {
    running.ctx.now().server.plus(time.as_millis()).0 / 1000
}

pub(super) async fn write_order(running: &RunningRemediation<'_>, action: &ResyncAction) -> Outcome {
    let (pod, method) = (&running.object.spec.target.pod, action.prepare.clone().unwrap_or_default());
    let mut order = ResyncOrder::new(running.uid.clone(), method, from_now(running, VALID_AT_FIRST));
    order.trial = action.trial == Some(true);
    order.signing_state = find_signing_state(running);
    let policy = running.snapshot().map(|snapshot| snapshot.policy);
    let has_no_history = |(policy, pod): (&Arc<Policy>, Arc<PodView>)| policy.explain_history(&pod).is_none();
    order.discard_history = policy
        .as_ref()
        .and_then(|policy| policy.escalation.resync.as_ref())
        .is_some_and(|step| step.discard_history);
    order.may_have_history =
        !order.discard_history && !policy.as_ref().zip(running.current_pod()).is_some_and(has_no_history);
    order.trusted_block = find_trusted_block(running).await;
    let is_of_a_user = |order: ResyncOrder| {
        order.put_back.is_some()
            && !(order.trial && has_carried_out(running, &order))
            && order.expires > running.ctx.now().server.0 / 1000
    };
    match read_orders(running).await {
        Ok(orders) if orders.find(pod).is_some_and(is_of_a_user) => {
            Outcome::Refused(format!("the old data of {pod} have just been ordered back"))
        }
        Ok(orders) => orders.give(pod, &order).await,
        Err(failed) => failed.outcome,
    }
}

fn find_signing_state(running: &RunningRemediation<'_>) -> Option<SigningState> {
    running.find_target()?.facts.signing_state
}

/// From healthy pods, and else from the references. Their addresses may have a secret, so they are not passed on.
async fn find_trusted_block(running: &RunningRemediation<'_>) -> Option<TrustedBlock> {
    let (ctx, snapshot) = (running.ctx, running.snapshot().filter(|of| of.policy.family == Family::CometBFT)?);
    let servers: Vec<_> = running.ask(|scope| {
        let urls = scope.healthy_nodes().filter_map(|node| {
            let (port, path) = node.policy().find_rpc()?;
            Some(ctx.pod_url(&node.pod, port).ok()? + path)
        });
        Some(urls.take(WITNESSES).collect())
    })?;
    let references = snapshot.network.references.iter().map(|of| of.url.trim_end_matches('/').to_owned());
    if !servers.is_empty() {
        return common_block(&ctx.probes, &servers).await;
    }
    let mut block = common_block(&ctx.probes, &references.take(WITNESSES).collect::<Vec<_>>()).await?;
    block.servers.clear();
    for newer in &mut block.newer {
        newer.servers.clear();
    }
    Some(block)
}

pub(super) async fn evict_pod(running: &RunningRemediation<'_>) -> Result<Progress, Failed> {
    let (orders, name) = (read_orders(running).await?, &running.object.spec.target.pod);
    let Some(order) = orders.find(name).filter(|order| order.id == running.uid) else {
        return Ok(running.await_first_change(format!("ConfigMap {RESYNC_ORDERS} lacks the order")));
    };
    let Some(pod) = running.read_target().await?.filter(|pod| !pod.terminating) else {
        return Ok(Progress::Finished);
    };
    if let Some(objection) = find_objection(running) {
        return Ok(objection);
    }
    let allowed = cluster::try_eviction(&running.ctx.clients.actuator, &pod).await;
    if allowed != Outcome::Done {
        return Ok(written(running, "the pod cannot be evicted", &allowed));
    }
    let expires = from_now(running, Duration::from_millis(running.order.within));
    let signing_state = order.signing_state.or_else(|| find_signing_state(running));
    let renewed = orders.give(name, &ResyncOrder { expires, signing_state, ..order }).await;
    if renewed != Outcome::Done {
        return Ok(written(running, "the order cannot be renewed", &renewed));
    }
    Ok(match evict(running, &pod).await {
        Progress::Done => Progress::Finished,
        progress => progress,
    })
}

/// `None` once the replacement has the new data.
pub(super) fn check(running: &RunningRemediation<'_>, pod: &PodView) -> Option<Observation> {
    match find_report(pod, &running.uid) {
        Some(report) => {
            report.failure.as_ref().map(|why| Observation::Failed(format!("{PREPARE_CONTAINER}: {why}")))
        }
        None if pod.is_pending() => Some(Observation::NotYet(format!("{PREPARE_CONTAINER} has not ended yet"))),
        None if pod.details.resync_report.as_ref().is_some_and(|report| !report.id.is_empty()) => {
            Some(Observation::Failed(format!("{PREPARE_CONTAINER} has had another order, such as a user's")))
        }
        None => Some(Observation::Failed(format!(
            "{PREPARE_CONTAINER} has not seen the order: check that it mounts ConfigMap {RESYNC_ORDERS}"
        ))),
    }
}

/// Adds the way back to what may become the last message of the remediation.
pub(super) fn mention_old_data(running: &RunningRemediation<'_>, pod: &PodView, observation: &mut Observation) {
    let mut kept = pod.details.resync_report.iter().flat_map(|report| &report.old_data);
    if let Observation::Failed(why) | Observation::NotYet(why) | Observation::Unknown(why) = observation
        && kept.any(|old| old.id == running.uid)
    {
        let fate =
            if trial::is_trial(running) { "return if it crashes or stands; otherwise" } else { "are kept:" };
        *why = format!("{why}; its old data {fate} mainstay old-data restore {} -n {}", pod.name, pod.namespace);
    }
}

/// What the init container of a pod reports about this order.
fn find_report<'a>(pod: &'a PodView, order: &str) -> Option<&'a ResyncReport> {
    pod.details.resync_report.as_deref().filter(|report| report.id == order)
}

fn has_carried_out(running: &RunningRemediation<'_>, order: &ResyncOrder) -> bool {
    running.current_pod().is_some_and(|pod| find_report(&pod, &order.id).is_some())
}

/// Orders the old data back if the node fails with the new ones too; `None` if there is nothing to undo.
async fn undo_trial(running: &RunningRemediation<'_>) -> Result<Option<Outcome>, Failed> {
    let (actuator, uid) = (&running.ctx.clients.actuator, &running.uid);
    let has_new_data = |pod: &PodView| {
        find_report(pod, uid).is_some_and(|report| report.old_data.iter().any(|old| old.id == *uid))
    };
    let Some(pod) = trial::find_failing_pod(running).filter(|pod| has_new_data(pod)) else {
        return Ok(None);
    };
    let (orders, id) = (read_orders(running).await?, format!("undo-{uid}"));
    // A user may have given another order meanwhile.
    if orders.find(&pod.name).is_none_or(|order| order.id != *uid && order.id != id) {
        return Ok(None);
    }
    let allowed = trial::check_eviction(running, &pod).await?;
    if allowed != Some(Outcome::Done) {
        return Ok(allowed);
    }
    let order =
        ResyncOrder::to_put_back(id, uid.clone(), from_now(running, VALID_AT_FIRST) + pod.grace.cast_signed());
    Ok(Some(match orders.give(&pod.name, &ResyncOrder { trial: true, ..order }).await {
        Outcome::Done => {
            cluster::restart(actuator, &cluster::RestartOrder::of(&pod, super::RestartMethod::Eviction)).await
        }
        outcome => outcome,
    }))
}

/// The success is in the journal by now, and the finalizer stays until this is done.
pub(super) async fn end_order(running: &RunningRemediation<'_>) -> Result<Outcome, Failed> {
    if let Some(outcome) = undo_trial(running).await? {
        return Ok(outcome);
    }
    // The init container of 0.2.0 has not looked whether it set an archive aside, and no command shows that it has
    // brought all history back.
    let needs_a_user = running.current_pod().is_none_or(|pod| {
        running.snapshot().is_none_or(|snapshot| snapshot.policy.explain_history(&pod).is_some())
            || pod.details.resync_report.as_ref().is_none_or(|report| report.methods.is_none())
    });
    let action = running.object.spec.action.resync.as_ref();
    let confirmation = action
        .filter(|_| running.phase() == Phase::Succeeded && !needs_a_user)
        .map(|action| Confirmation { delete_after: from_now(running, action.keep_old), by_user: false });
    Ok(read_orders(running).await?.end(&running.object.spec.target.pod, &running.uid, confirmation).await)
}
