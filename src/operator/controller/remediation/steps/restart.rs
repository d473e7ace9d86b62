//! Removes the pod, or restarts only its container if its removal would cost data or risk a key.

use mainstay_core::{
    facts::Pace,
    plan::steps::acted_at,
    plan::{
        guards::removal::find_removal_risk,
        steps::restart::trials::{find_partner_to_truncate, find_restart_reason},
        verification::{find_idleness, has_relapsed, needs_only_its_owner},
    },
    pod::PodView,
    policy::SourceKind,
    remediation::{Observation, Outcome},
    signal::Signal,
};
use mainstay_resources::{
    RestartMethod,
    policy::{Matching, Role},
};

use super::{RunningRemediation, no_action};
use crate::cluster;

/// Milliseconds from the restart of a validator. The trial of its signer then comes before its page is due.
const SIGNS_WITHIN: u64 = 100_000;

pub(super) async fn act(running: &RunningRemediation<'_>, resource_version: &str) -> Outcome {
    let Some(action) = &running.object.spec.action.restart else { return no_action() };
    truncate_execution_client(running).await;
    // A request, and an entry of an earlier release, name no container.
    let container = match action.container.clone().map_or_else(|| choose_container(running), |name| Ok(Some(name)))
    {
        Ok(Some(name)) => name,
        Ok(None) => return running.remove_target(action.method, resource_version).await,
        Err(why) => return Outcome::Moved(why),
    };
    let restart = cluster::ContainerRestart {
        namespace: &running.key.namespace,
        target: &running.object.spec.target,
        resource_version,
        container: &container,
        remediation: &running.uid,
        respects_budgets: action.method == RestartMethod::Eviction,
    };
    running.answered(cluster::restart_container(&running.ctx.clients.actuator, &restart).await)
}

pub(super) fn observe(running: &RunningRemediation<'_>) -> Observation {
    if let Some(why) = find_idle_validator(running).or_else(|| find_next_switch(running)) {
        return Observation::Failed(why);
    }
    let target = &running.object.spec.target;
    let is_new = |pod: &PodView| pod.replaces(&target.slot, &target.uid) || pod.was_restarted_by(&running.uid);
    if let Some(pod) =
        running.ask(|scope| Some(scope.find(&is_new).filter(|new| has_relapsed(*new))?.pod.name.clone()))
    {
        return Observation::Relapsed(pod);
    }
    let pod = running.cached_pod().filter(|pod| !pod.terminating);
    let container = running.object.spec.action.restart.as_ref().and_then(|action| action.container.as_ref());
    match (pod, container) {
        (Some(pod), _) if pod.was_restarted_by(&running.uid) => {
            running.observe_pod(|scope| scope.find(&|pod| pod.was_restarted_by(&running.uid)), None)
        }
        (Some(_), Some(name)) => {
            Observation::NotYet(format!("the kubelet has not restarted the container {name} yet"))
        }
        _ => find_end_of_hang(running).map_or_else(|| running.observe_health(false), Observation::Answers),
    }
}

/// An empty wallet or an old light client keeps a relayer unhealthy, although its restart has done all that it could.
fn find_end_of_hang(running: &RunningRemediation<'_>) -> Option<String> {
    let spec = &running.object.spec;
    running.ask(|scope| {
        let new = scope.find_successor(&spec.target.slot, &spec.target.uid, false)?;
        let was_silent = scope
            .policy
            .rules
            .iter()
            .any(|rule| rule.signal == Signal::Reachable && spec.rules.contains(&rule.name));
        (was_silent && needs_only_its_owner(new)).then(|| new.pod.name.clone())
    })
}

/// The restart follows in any case: it is enough if the client has no such blocks.
async fn truncate_execution_client(running: &RunningRemediation<'_>) {
    let ctx = running.ctx;
    let Some((policy, pod)) = running.ask(|scope| find_partner_to_truncate(scope.get(&running.order.uid)?)) else {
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

/// A validator that has started and does not sign gains nothing by more waiting, and what it needs is tried next.
fn find_idle_validator(running: &RunningRemediation<'_>) -> Option<String> {
    let (ctx, entry, key) = (running.ctx, &running.object, running.policy_key());
    let (target, now) = (&entry.spec.target, ctx.now());
    let policy = running.cached_policy()?;
    let restart = policy.spec.remediation.as_ref().and_then(|steps| steps.restart.as_ref());
    if policy.spec.role != Role::Validator || restart.is_some_and(|restart| restart.within.is_some()) {
        return None;
    }
    let idle_client =
        running.ask(|scope| find_idleness(scope.find_successor(&target.slot, &target.uid, false)?));
    idle_client.or_else(|| {
        let mut needed =
            policy.spec.needs.iter().filter_map(|need| ctx.stores.policies.get(&key.namespace, &need.policy));
        needed.find(|needed| needed.spec.role == Role::Signer)?;
        acted_at(entry).filter(|at| now.server.since(*at) >= SIGNS_WITHIN)?;
        let new = running.list_targets_in_slot().next()?;
        (new.pod.has_started_since(entry)
            && new.facts.pace == Some(Pace::InStepWithoutSigning)
            && new.facts.dependency.is_none())
        .then(|| format!("{}: it follows the chain, and still does not sign", new.pod.name))
    })
}

/// A client that was restarted onto a node that fails too will not recover, and its next restart must not wait.
fn find_next_switch(running: &RunningRemediation<'_>) -> Option<String> {
    running.cached_policy()?.spec.needs.iter().find(|need| need.matching == Matching::Serving)?;
    let mut own = running.list_targets_in_slot();
    let new = own.find(|new| new.facts.only_reconnects && new.pod.has_started_since(&running.object))?;
    running.ask(|scope| find_restart_reason(scope.get(&new.pod.uid)?))
}

/// `None` if the pod may be removed.
fn choose_container(running: &RunningRemediation<'_>) -> Result<Option<String>, String> {
    let may_go = running.cached_pod().is_some_and(|pod| {
        let fleet = running.ctx.fleet();
        fleet
            .policy(&running.object.spec.policy.uid)
            .is_some_and(|policy| find_removal_risk(&fleet, &policy, &pod).is_none())
    });
    if may_go {
        return Ok(None);
    }
    let target = running.find_target().ok_or("the pod is no longer a target")?;
    target.facts.ephemeral_data.map(|data| data.container).transpose()
}
