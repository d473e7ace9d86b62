//! Scales the target's workload to zero and, once its pod has ended, the other to one.

use mainstay_core::{
    plan::guards::removal::explain_shared_signer,
    pod::belongs_to,
    remediation::{Observation, Outcome, Progress},
};
use mainstay_resources::{StandbyAction, policy::Role};

use super::{RunningRemediation, no_action, wait_or_fail};
use crate::cluster::{self, Replicas};

/// A pod that has not ended this long (milliseconds) after its grace period is stuck, and its process is killed.
const ENDS_WITHIN: u64 = 30_000;

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let Some(action) = &running.object.spec.action.standby else { return no_action() };
    running.answered(match read_both(running, action).await {
        Ok((from, _)) if from.wanted > 1 => cluster::Outcome::Refused(format!(
            "{} has {} replicas, and a standby replaces one",
            action.from, from.wanted
        )),
        Ok((from, _)) => cluster::scale(&running.ctx.clients.actuator, from, 0).await,
        Err(outcome) => outcome,
    })
}

pub(super) async fn advance(running: &RunningRemediation<'_>) -> Progress {
    let Some(action) = &running.object.spec.action.standby else { return Progress::Done };
    let (from, to) = match read_both(running, action).await {
        Ok(both) => both,
        Err(outcome) => return Progress::Waits(outcome.to_string()),
    };
    if from.wanted > 0 {
        // Before it has been seen at zero, a late write may still arrive.
        let why = format!("{} is not at zero replicas: leave `replicas` out of its manifest", action.from);
        return wait_or_fail(running.since_action() < ENDS_WITHIN, why);
    }
    if let Some(pod) = find_running_pod(running, action).await {
        return Progress::Waits(format!("{pod} has not ended yet"));
    }
    let replicas = to.wanted.max(1);
    match cluster::scale(&running.ctx.clients.actuator, to, replicas).await {
        cluster::Outcome::Done => Progress::Done,
        outcome => Progress::Waits(format!("{} could not be scaled: {outcome}", action.to)),
    }
}

pub(super) fn observe(running: &RunningRemediation<'_>) -> Observation {
    let action = running.object.spec.action.standby.as_ref();
    let fits = |pod: &_| action.is_some_and(|action| belongs_to(pod, action.kind, &action.to));
    running.observe_pod(|scope| scope.find(&|pod| fits(pod) && !pod.terminating), None)
}

/// Nothing is stopped unless the other workload can be read too, and has no key of its own.
async fn read_both(
    running: &RunningRemediation<'_>,
    action: &StandbyAction,
) -> Result<(Replicas, Replicas), cluster::Outcome> {
    let (actuator, namespace) = (&running.ctx.clients.actuator, &running.key.namespace);
    let explain = |name: &str, outcome| match outcome {
        cluster::Outcome::Gone => cluster::Outcome::Refused(format!("there is no {:?} {name}", action.kind)),
        cluster::Outcome::Refused(why) => {
            cluster::Outcome::Refused(format!("install the chart with standby.enabled=true: {why}"))
        }
        outcome => outcome,
    };
    let read = async |name: &str| {
        let read = cluster::read_replicas(actuator, namespace, action.kind, name).await;
        read.map_err(|failed| explain(name, failed.outcome))
    };
    let both = (read(&action.from).await?, read(&action.to).await?);
    let snapshot =
        running.snapshot().ok_or_else(|| cluster::Outcome::Refused("its policy is not evaluated".into()))?;
    if snapshot.policy.role != Role::Relayer {
        // After the replicas: if the template changes from now on, their write is refused.
        let (name, policy) = (&action.to, &snapshot.policy);
        let setup = cluster::read_pod_setup(actuator, namespace, action.kind, name).await;
        let setup = setup.map_err(|failed| explain(name, failed.outcome))?;
        let keys = setup.ok_or_else(|| explain(name, cluster::Outcome::Gone))?.key_place;
        if let Some(why) = explain_shared_signer(&running.ctx.fleet(), policy, &keys) {
            return Err(cluster::Outcome::Refused(format!("{name} could get the keys slashed: {why}")));
        }
    }
    Ok(both)
}

/// The name of a pod of the stopped workload that may still work.
async fn find_running_pod(running: &RunningRemediation<'_>, action: &StandbyAction) -> Option<String> {
    let (ctx, snapshot) = (running.ctx, running.snapshot()?);
    for pod in
        snapshot.targets.iter().map(|target| &target.pod).filter(|pod| belongs_to(pod, action.kind, &action.from))
    {
        let is_overdue =
            pod.terminating && running.since_action() > pod.grace.saturating_mul(1000).saturating_add(ENDS_WITHIN);
        let Some(machine) = pod.node.as_ref().filter(|_| !pod.finished && !is_overdue) else { continue };
        if !matches!(cluster::read_machine_loss(&ctx.clients.actuator, machine).await, Ok(Some(_))) {
            return Some(pod.name.clone());
        }
    }
    None
}
