//! Rules out what looks like damaged data: another chain, another release, and other settings.

use mainstay_resources::policy::{ReplicaRecord, ResyncCause};

use super::{
    cause::{Basis, Found},
    list_siblings,
};
use crate::{
    health::HealthState,
    plan::steps::{
        Situation,
        plan::{Obstacle, impossible, waits},
    },
    pod::PodView,
    policy::{Policy, ResyncStep},
    signal::Signal,
    snapshot::Target,
};

/// Every reference has been asked for a block by then (milliseconds).
const ALL_REPORT_WITHIN: u64 = 60_000;

pub(super) fn check(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &Target,
    found: Found,
) -> Result<(), Obstacle> {
    check_fork(situation, target)?;
    super::in_vain::check(situation, target, found)?;
    check_namespace(situation, step, target, found)?;
    check_release(situation, step, target, found)?;
    if found.lacks_data { Ok(()) } else { check_template(situation, target) }
}

/// A majority of own nodes can outvote the one that is right, together with its reference.
fn check_fork(situation: &Situation<'_>, target: &Target) -> Result<(), Obstacle> {
    let Some(fork) = target.facts.health.firing().find(|finding| finding.signal == Some(Signal::BlockHash)) else {
        return Ok(());
    };
    if situation.scope.network().is_some_and(|network| network.chain.has_two_camps()) {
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
    target: &Target,
    found: Found,
) -> Result<(), Obstacle> {
    let (member, view) = (situation.member(target), situation.member(target).view());
    let least_lag = if found.cause == ResyncCause::Behind { step.within.as_millis() } else { 0 };
    let claim = match found.basis {
        Basis::Hashes if ![view.block, view.state].iter().flatten().any(crate::chain::Comparison::differs) => {
            "its hashes are wrong"
        }
        Basis::Heads if find_lag_in_namespace(member) <= Some(least_lag) => "it is behind",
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
    target: &Target,
    found: Found,
) -> Result<(), Obstacle> {
    let policy = situation.scope.policy;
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
    let runs_it = |node: crate::fleet::Member<'_>| running_release(node.policy(), &node.pod) == Some(release);
    if situation.scope.healthy_nodes().filter(|node| node.run.has_worked()).any(runs_it) {
        return Ok(());
    }
    let image = policy.node_container(&target.pod).map_or("", |container| container.image.as_str());
    let siblings = list_siblings(situation, target);
    if situation.scope.healthy_nodes().any(runs_it)
        || siblings
            .iter()
            .any(|other| matches!(other.facts.health.kind, HealthState::Suspect | HealthState::Unknown))
    {
        return waits(format!("no node with the image {image} is known to work"));
    }
    if !siblings.is_empty() {
        return impossible(format!("no other node works with the image {image}, so the release may be at fault"));
    }
    let former = situation.member(target).find_record().and_then(|record| record.image.as_deref());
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
    if found.cause == ResyncCause::Behind && !found.lacks_data && situation.scope.healthy_nodes().next().is_none()
    {
        return impossible("its data are old, and the last good copy: replace them yourself");
    }
    Ok(())
}

/// With another database backend or folder, a node reports sound data as damaged.
fn check_template(situation: &Situation<'_>, target: &Target) -> Result<(), Obstacle> {
    let Some(revision) = target.pod.revision() else { return Ok(()) };
    let has_it = |pod: &PodView| pod.revision() == Some(revision);
    let siblings = list_siblings(situation, target);
    let may_be_the_cause = match situation.member(target).find_record() {
        Some(ReplicaRecord { revision: Some(former), failed, .. }) => former != revision && !failed,
        _ => siblings.iter().any(|other| other.pod.owner == target.pod.owner && !has_it(&other.pod)),
    };
    if !may_be_the_cause
        || situation.scope.healthy_nodes().filter(|node| node.run.has_worked()).any(|node| has_it(&node.pod))
    {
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

/// How far it is behind the references and the healthy nodes of its own namespace (milliseconds).
fn find_lag_in_namespace(target: crate::fleet::Member<'_>) -> Option<u64> {
    let (scope, signal) = (target.scope, crate::signal::Signal::Head);
    let references = scope.chain()?.references().filter_map(|(_, head)| head.ok());
    let highest =
        scope.healthy_nodes().filter_map(|node| node.current(signal, scope.now.mono)).chain(references).max()?;
    let own = target.current(signal, scope.now.mono).or_else(|| Some(target.values.peak(signal)?.0))?;
    Some(highest.saturating_sub(own).saturating_mul(scope.block_time()))
}
