//! Carries a decision out. All writes of the failover of a group are here.

use mainstay_resources::{FailoverGroup, SigningOrder, SigningOrderStatus};
use mainstay_signing::{
    Decision, Next,
    finalizer::MemberPod,
    status::{State, Status},
};

use super::{names::own_name, observe::Observation, state::Controller};
use crate::{
    cluster::{
        self, Failed, Outcome,
        signer_pod::remove_finalizer,
        signing::{Identity, answer_order, write_record},
        signing_label::{LabelledPod, set_signing_label},
    },
    controller::context::Context,
};

pub enum Applied {
    Rest(Status),
    /// The group is to be observed again at once: with this identity, if its record was written.
    Again(Option<Box<Identity>>),
}

/// Releases the pods, answers the orders and takes one step.
pub async fn apply(
    of: &Controller,
    group: &FailoverGroup,
    seen: &Observation,
    decision: Decision,
) -> Result<Applied, Failed> {
    let actuator = &of.ctx.clients.actuator;
    for pod in &decision.release {
        release(of, group, pod).await;
    }
    let has_answered = !decision.answers.is_empty();
    for given in decision.answers {
        let order = seen.orders.iter().find(|order| order.metadata.uid.as_ref() == Some(&given.order));
        if let Some(order) = order {
            answer(&of.ctx, order, &given.status).await?;
        }
    }
    match (decision.next, &seen.identity, &seen.job) {
        // The nodes were not asked for the height while these orders were open.
        (Next::Wait(Status { state: State::HeadUnknown, .. }), ..) if has_answered => {}
        (Next::Wait(status), ..) => return Ok(Applied::Rest(status)),
        (Next::Write(record), Some(identity), _) => {
            let written =
                write_record(of.find_site(group).map_or(actuator, |site| &site.arbiter), identity, &record)
                    .await?;
            let (phase, epoch, floor) = (&record.phase, record.term.epoch.0, record.floor.0);
            tracing::info!(identity = identity.name, ?phase, epoch, floor, "signing record written");
            return Ok(Applied::Again(Some(written.into())));
        }
        (Next::TakeOver(why), ..) => {
            super::sites::take_over(&of.ctx, group, seen, why.clone()).await?;
            return Ok(Applied::Rest(Status::new(State::Changing, why)));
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

/// Removes the finalizer of a pod. After a failure the next decision names it again.
async fn release(of: &Controller, group: &FailoverGroup, MemberPod { name, pod, .. }: &MemberPod) {
    let outcome = remove_finalizer(&of.ctx.clients.actuator, &own_name(group).0, name, pod).await;
    if matches!(outcome, Outcome::Done | Outcome::Gone | Outcome::Moved(_)) {
        tracing::info!(pod = name, uid = pod.uid, %outcome, "finalizer removed from a pod that has ended");
    } else {
        tracing::warn!(pod = name, uid = pod.uid, %outcome, "failed to remove the finalizer of an ended pod");
    }
}
