//! Carries a decision out. All writes of the failover of a group are here.

use mainstay_resources::{FailoverGroup, SigningOrder, SigningOrderStatus};
use mainstay_signing::{
    Decision, HandOver, Next, Record,
    finalizer::{FINALIZER, may_go},
    status::Status,
};

use super::{
    memory::Watched,
    names::{own_name, pod_of},
    observe::Observation,
    state::Controller,
};
use crate::{
    cluster::{
        self, Failed, Outcome,
        signer_pod::{read_signer_pod, remove_finalizer},
        signing::{Identity, answer_order, read_identity, write_record},
        signing_label::{LabelledPod, set_signing_label},
    },
    controller::context::Context,
};

pub enum Applied {
    Rest(Status),
    /// The group is to be observed again at once: with this identity, if its record was written.
    Again(Option<Box<Identity>>),
}

/// Answers the orders and takes one step.
pub async fn apply(
    of: &Controller,
    group: &FailoverGroup,
    seen: &Observation,
    decision: Decision,
) -> Result<Applied, Failed> {
    let actuator = &of.ctx.clients.actuator;
    for given in decision.answers {
        let order = seen.orders.iter().find(|order| order.metadata.uid.as_ref() == Some(&given.order));
        if let Some(order) = order {
            answer(&of.ctx, order, &given.status).await?;
        }
    }
    match (decision.next, &seen.identity, &seen.job) {
        (Next::Wait(status), ..) => return Ok(Applied::Rest(status)),
        (Next::Write(record), Some(identity), _) => {
            let written = write_record(actuator, identity, &record).await?;
            let (phase, epoch, floor) = (&record.phase, record.term.epoch.0, record.floor.0);
            tracing::info!(identity = identity.name, ?phase, epoch, floor, "signing record written");
            return Ok(Applied::Again(Some(written.into())));
        }
        (Next::Lead(to), ..) => lead(of, group, seen, to.as_deref()).await?,
        (Next::Run(_), _, Some(job)) => match cluster::run_job(actuator, job).await {
            Outcome::Done => tracing::info!(job = job.name, "job of a failover created"),
            outcome => return Err(Failed { doing: "run the job of a failover", outcome }),
        },
        (Next::Write(_) | Next::Run(_), ..) => {}
    }
    Ok(Applied::Again(None))
}

/// Answers an order, if no other operator has.
pub async fn answer(ctx: &Context, order: &SigningOrder, status: &SigningOrderStatus) -> Result<(), Failed> {
    tracing::info!(order = order.metadata.name, outcome = ?status.outcome, reason = status.reason, "signing order answered");
    answer_order(&ctx.clients.actuator, order, status).await.map(drop)
}

/// Points the Service of the signer at one pod, or at none. The label is taken from all others first: two nodes never ask the
/// signer at once because of Mainstay.
async fn lead(of: &Controller, group: &FailoverGroup, seen: &Observation, to: Option<&str>) -> Result<(), Failed> {
    let namespace = own_name(group).0;
    for pod in seen.labelled.iter().filter(|pod| Some(pod.uid.as_str()) != to) {
        label(of, &namespace, pod, false).await?;
    }
    let pod = seen.pods.iter().map(|(_, pod)| pod).find(|pod| Some(pod.uid.as_str()) == to);
    if let Some(pod) = pod.filter(|pod| seen.labelled.iter().all(|one| one.uid != pod.uid)) {
        let pod =
            LabelledPod { name: pod.name.clone(), uid: pod.uid.clone(), version: pod.resource_version.clone() };
        label(of, &namespace, &pod, true).await?;
    }
    Ok(())
}

async fn label(of: &Controller, namespace: &str, pod: &LabelledPod, signs: bool) -> Result<(), Failed> {
    match set_signing_label(&of.ctx.clients.actuator, namespace, pod, signs).await {
        Outcome::Done => {
            tracing::info!(pod = pod.name, uid = pod.uid, signs, "label mainstay.dev/signing set");
            Ok(())
        }
        // A pod that is gone takes no requests.
        Outcome::Gone if !signs => Ok(()),
        outcome => Err(Failed { doing: "set the label mainstay.dev/signing of a pod", outcome }),
    }
}

/// Removes the finalizer from pods that are no longer needed as proof of termination, by the record that was just read.
pub async fn release_pods(
    of: &Controller,
    group: &FailoverGroup,
    seen: &Observation,
    memory: &mut Watched,
) -> Result<(), Failed> {
    let Some(Ok(record)) = seen.identity.as_ref().map(|identity| &identity.record) else { return Ok(()) };
    let (record, namespace) = (record.as_ref(), own_name(group).0);
    memory.finalizer_removed = false;
    let actuator = &of.ctx.clients.actuator;
    for name in group.spec.members.iter().map(pod_of) {
        // A pod that was created before the group changed its `handover` has the finalizer, too.
        let is_going = || of.ctx.stores.pods.get(&namespace, &name).is_some_and(|pod| pod.terminating);
        if !group.spec.handover.needs_latch() && !is_going() {
            continue;
        }
        let Some(signer_pod) = read_signer_pod(actuator, &namespace, &name).await? else { continue };
        let launched = record.is_some_and(|record| matches!(record.hand_over, HandOver::Launcher(..)));
        if launched
            && !may_go(record, &signer_pod.uid)
            && !signer_pod.finalizers.iter().any(|one| one == FINALIZER)
        {
            memory.finalizer_removed = true;
        }
        if !signer_pod.is_held()
            || !may_go(record, &signer_pod.uid)
            || is_proof_for_another(of, group, &namespace, &signer_pod.uid).await?
        {
            continue;
        }
        let outcome = remove_finalizer(actuator, &namespace, &name, &signer_pod).await;
        if matches!(outcome, Outcome::Done | Outcome::Gone | Outcome::Moved(_)) {
            tracing::info!(pod = name, uid = signer_pod.uid, %outcome, "finalizer removed from a pod that has ended");
        } else {
            tracing::warn!(pod = name, uid = signer_pod.uid, %outcome, "failed to remove the finalizer of an ended pod");
        }
    }
    Ok(())
}

/// Whether a pod may prove something about another identity of this namespace: two groups may name one `StatefulSet` by
/// mistake.
async fn is_proof_for_another(
    of: &Controller,
    group: &FailoverGroup,
    namespace: &str,
    uid: &str,
) -> Result<bool, Failed> {
    let identities = of.ctx.stores.failover.iter().flat_map(|stores| stores.identities.list());
    let others = identities.filter(|one| one.spec.namespace == namespace);
    for name in others.filter_map(|one| one.metadata.name.clone()).filter(|name| *name != group.spec.identity) {
        let Some(other) = read_identity(&of.ctx.clients.actuator, &name).await? else { continue };
        let names_it = |record: &Record| !may_go(Some(record), uid);
        // A record that cannot be read may name it.
        if other.record.is_err() || other.readable().is_some_and(names_it) {
            return Ok(true);
        }
    }
    Ok(false)
}
