//! Rules out what looks like damaged data: another chain, another release, and other settings.

use mainstay_resources::policy::{ReplicaRecord, ResyncCause};

use super::{
    cause::{Basis, Found},
    list_siblings,
};
use crate::{
    health::HealthState,
    plan::steps::{
        HealthyNode, Situation,
        plan::{Obstacle, impossible, waits},
    },
    pod::PodView,
    policy::{Policy, ResyncStep},
    signal::Signal,
    snapshot::TargetSnapshot,
};

/// Every reference has been asked for a block by then (milliseconds).
const ALL_REPORT_WITHIN: u64 = 60_000;

pub(super) fn check(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &TargetSnapshot,
    found: Found,
) -> Result<(), Obstacle> {
    check_fork(situation, target)?;
    super::in_vain::check(situation, target, found)?;
    check_namespace(situation, step, target, found)?;
    check_release(situation, step, target, found)?;
    if found.lacks_data { Ok(()) } else { check_template(situation, target) }
}

/// A majority of own nodes can outvote the one that is right, together with its reference.
fn check_fork(situation: &Situation<'_>, target: &TargetSnapshot) -> Result<(), Obstacle> {
    let Some(fork) = target.facts.health.firing().find(|finding| finding.signal == Some(Signal::BlockHash)) else {
        return Ok(());
    };
    if situation.repair_facts(target).has_two_camps {
        impossible("it is not the only node with other blocks: decide which chain is right")
    } else if situation.now.mono.since(fork.breach_since) < ALL_REPORT_WITHIN {
        waits("other nodes may have the same blocks")
    } else {
        Ok(())
    }
}

/// Health also counts the claims of peers, and a finding outlasts its evidence. Neither may cost a node its data.
fn check_namespace(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &TargetSnapshot,
    found: Found,
) -> Result<(), Obstacle> {
    let pod = situation.facts.of(&target.pod);
    let least_lag = if found.cause == ResyncCause::Behind { step.within.as_millis() } else { 0 };
    let claim = match found.basis {
        Basis::Hashes if !pod.is_some_and(|pod| pod.is_outvoted) => "its hashes are wrong",
        Basis::Heads if pod.and_then(|pod| pod.lag) <= Some(least_lag) => "it is behind",
        _ => return Ok(()),
    };
    impossible(format!(
        "the references and the nodes of its own namespace do not show that {claim}: add references to the Network, or \
         replace its data yourself"
    ))
}

/// The digest, if there is one: machines may know an image by the names of different mirrors.
fn release_of(image: &str) -> Option<&str> {
    image.rsplit('@').next().filter(|release| !release.is_empty())
}

fn running_release<'a>(policy: &Policy, pod: &'a PodView) -> Option<&'a str> {
    release_of(&policy.node_container(pod)?.running_image)
}

/// New data do not help against a faulty or outdated release. And data that are only old are the last good copy, unless
/// another node works.
fn check_release(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &TargetSnapshot,
    found: Found,
) -> Result<(), Obstacle> {
    let (facts, policy) = (situation.facts, &*situation.snapshot.policy);
    if target
        .facts
        .health
        .findings
        .iter()
        .any(|finding| finding.firing && finding.signal == Some(Signal::Outdated))
    {
        return impossible("its release does not know the next fork: upgrade it");
    }
    let Some(release) = running_release(policy, &target.pod) else {
        return waits("the status of its pod does not say which image it runs");
    };
    let runs_it = |node: &HealthyNode<'_>| running_release(node.policy, node.pod) == Some(release);
    if facts.working_nodes().any(runs_it) {
        return Ok(());
    }
    let image = policy.node_container(&target.pod).map_or("", |container| container.image.as_str());
    let siblings = list_siblings(situation, target);
    if facts.healthy_nodes.iter().any(runs_it)
        || siblings
            .iter()
            .any(|other| matches!(other.facts.health.kind, HealthState::Suspect | HealthState::Unknown))
    {
        return waits(format!("no node with the image {image} is known to work"));
    }
    if !siblings.is_empty() {
        return impossible(format!("no other node works with the image {image}, so the release may be at fault"));
    }
    let former = facts.find_record(policy, &target.pod).and_then(|record| record.image.as_deref());
    if let Some(former) = former.filter(|former| release_of(former) != Some(release)) {
        return impossible(format!("the node worked with {former}, so the release {image} may be at fault"));
    }
    if !step.without_sibling {
        return impossible("no other node shows that its release works: add one, or write withoutSibling: true");
    }
    if former.is_none() && !found.lacks_data {
        return impossible(format!(
            "Mainstay has seen no node work with {image}, so the release may be at fault: start a second node, or replace \
             the data yourself"
        ));
    }
    if found.cause == ResyncCause::Behind && !found.lacks_data && facts.healthy_nodes.is_empty() {
        return impossible("its data are old, and the last good copy: replace them yourself");
    }
    Ok(())
}

/// With another database backend or folder, a node reports sound data as damaged.
fn check_template(situation: &Situation<'_>, target: &TargetSnapshot) -> Result<(), Obstacle> {
    let (facts, policy) = (situation.facts, &*situation.snapshot.policy);
    let Some(revision) = target.pod.revision() else { return Ok(()) };
    let has_it = |pod: &PodView| pod.revision() == Some(revision);
    let siblings = list_siblings(situation, target);
    let may_be_the_cause = match facts.find_record(policy, &target.pod) {
        Some(ReplicaRecord { revision: Some(former), failed, .. }) => former != revision && !failed,
        _ => siblings.iter().any(|other| other.pod.owner == target.pod.owner && !has_it(&other.pod)),
    };
    if !may_be_the_cause || facts.working_nodes().any(|node| has_it(node.pod)) {
        Ok(())
    } else if siblings.iter().any(|other| has_it(&other.pod) && other.facts.health.kind != HealthState::Unhealthy)
    {
        waits(format!("no node with revision {revision} is known to work"))
    } else {
        impossible(format!(
            "no node has worked with revision {revision}, so the template may be at fault: undo its change, or give it to \
             a healthy node"
        ))
    }
}
