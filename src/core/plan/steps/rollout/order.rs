//! The order of a guarded rollout. All policies of a namespace and network that have the step share one, so that a release
//! which fails on a full node never reaches the validator.

use std::cmp::Reverse;

use mainstay_resources::{NodeRemediation, Phase, policy::Role};

use super::{
    group::{explain_returned_key, prepare_group},
    releases::{find_bad_release, find_unproven_rollout},
};
use crate::{
    facts::{Rollout, RolloutState},
    fleet::{Member, Scope, Template},
    health::span,
    journal::changed_at,
    plan::guards::removal::find_removal_risk,
    replica::Replica,
    signal::Mono,
};

/// The interval at which `StatefulSets` are read (milliseconds).
pub const TEMPLATES_EVERY: u64 = 15_000;

/// One commit may change several, which are applied one after the other (milliseconds).
const APPLIED_WITHIN: u64 = 25_000;

/// An older reading says nothing about the present (milliseconds).
const MAX_AGE: u64 = 90_000;

/// The pods of a `StatefulSet` under `OnDelete`, each with its template.
fn list_guarded(scope: Scope<'_>) -> impl Iterator<Item = (Member<'_>, &Template)> + Clone {
    let templates = &scope.entry.templates.by_owner;
    let all = scope.members().take_while(|_| !templates.is_empty());
    all.filter_map(|of| {
        Some((of, templates.get(&of.pod.owner.as_ref()?.uid).filter(|template| template.is_on_delete)?))
    })
}

/// Those that lack the revision of their template.
pub fn list_outdated(scope: Scope<'_>) -> impl Iterator<Item = (Member<'_>, &Template)> + Clone {
    list_guarded(scope).filter(|(target, template)| is_outdated(target, template))
}

fn is_outdated(target: &Replica, template: &Template) -> bool {
    target.pod.revision() != Some(&template.revision) && !target.pod.ignored
}

/// A pod whose workload replaces it by itself.
pub(in crate::plan) fn find_unguarded_pod(scope: Scope<'_>) -> Option<String> {
    let is_unguarded = |target: &Member<'_>| {
        target.pod.owner.as_ref().is_some_and(|owner| {
            owner.kind != "StatefulSet"
                || scope.entry.templates.by_owner.get(&owner.uid).is_some_and(|of| !of.is_on_delete)
        })
    };
    scope.policy.escalation.rollout.as_ref()?;
    scope.members().filter(is_unguarded).map(|target| target.pod.name.clone()).min()
}

/// `None` if the policy has no outdated pod, and none that has stopped a rollout.
pub(in crate::plan) fn find_rollout(scope: Scope<'_>) -> Option<Rollout> {
    let mut outdated: Vec<_> = list_outdated(scope).map(|(target, _)| target.pod.name.clone()).collect();
    outdated.sort();
    let returned = |(target, template): (Member<'_>, &Template)| {
        let why = explain_returned_key(target).filter(|_| target.pod.revision() == Some(&template.revision))?;
        Some(format!("{}: {why}", target.pod.name))
    };
    let state = if scope.policy.escalation.rollout.is_none() {
        let advice = "add the step rollout, or delete the standby's pod, fail over, and delete the other";
        outdated.first().map(|_| RolloutState::Waits(advice.into()))
    } else {
        let stop = list_guarded(scope).find_map(returned).map(RolloutState::KeyReturned);
        stop.or_else(|| list_guarded(scope).find_map(explain_stop).map(RolloutState::Stopped))
            .or_else(|| outdated.first().map(|_| find_next(scope)))
    };
    Some(Rollout { state: state?, outdated })
}

fn find_next(scope: Scope<'_>) -> RolloutState {
    let takes_part = |of: &Scope<'_>| {
        of.policy.escalation.rollout.is_some() && (of.policy.mode.acts() || of.policy.id == scope.policy.id)
    };
    let policies = || scope.neighbours().filter(takes_part);
    let changed_at = policies().map(|of| of.entry.templates.changed_at).max().unwrap_or_default();
    let is_read = |at: Mono| at >= changed_at.plus(APPLIED_WITHIN) && scope.now.mono.since(at) <= MAX_AGE;
    if !policies().all(|of| of.entry.templates.read_at.is_some_and(is_read)) {
        return RolloutState::Waits("the templates are being read".into());
    }
    if let Some(why) =
        policies().flat_map(list_guarded).find_map(explain_stop).or_else(|| policies().find_map(explain_wait))
    {
        return RolloutState::Waits(why);
    }
    let order = |(of, _): &(Member<'_>, _)| {
        (!of.is_unhealthy(), rank(*of), of.pod.is_serving(), Reverse((of.pod.name.len(), of.pod.name.clone())))
    };
    let Some((next, Template { revision, images, .. })) = policies().flat_map(list_outdated).min_by_key(order)
    else {
        return RolloutState::Waits("no pod is outdated".into());
    };
    let Some(next) = scope.get(&next.uid) else {
        return RolloutState::Waits(format!("{} goes first", next.pod.name));
    };
    if let Some(risk) = find_removal_risk(scope.fleet, scope.policy, &next.pod) {
        return RolloutState::Stopped(format!("{} is next, and {}", next.pod.name, risk.why));
    }
    prepare_group(next, revision).unwrap_or_else(|| {
        let image = scope.policy.node_container(&next.pod).and_then(|container| images.get(&container.name));
        RolloutState::Next {
            uid: next.uid.clone(),
            revision: revision.clone(),
            image: image.cloned().unwrap_or_default(),
        }
    })
}

/// What costs most if it fails goes last.
fn rank(target: Member<'_>) -> u8 {
    match target.policy().role {
        _ if target.is_standby() => 2,
        Role::Validator | Role::Signer => 3,
        _ if target.has_signed() => 3,
        Role::Sentry => 1,
        Role::FullNode | Role::Relayer | Role::Oracle => 0,
    }
}

/// A stop lasts until the pod works with the revision, or the template changes.
fn explain_stop((target, template): (Member<'_>, &Template)) -> Option<String> {
    let name = &target.pod.name;
    let failure = || Some(format!("{name}: {}", find_bad_release(target)?));
    let last = target.find_last_step(|of| {
        let rolled_out = of.spec.action.rollout.as_ref().map(|rollout| &rollout.revision);
        rolled_out.or(of.spec.action.rollback.as_ref().map(|rollback| &rollback.release))
            == Some(&template.revision)
    });
    let Some((_, last)) = last else {
        // A drain or a person has replaced it.
        return failure().filter(|_| !is_outdated(&target, template) && target.past.releases.former.is_some());
    };
    if let Some(rollback) = &last.spec.action.rollback {
        return Some(format!("{name} has failed with {}, and has {} back", rollback.from, rollback.to));
    }
    let has_failed =
        last.phase() == Phase::Failed && !target.is_healthy() && find_unproven_rollout(target).is_some();
    last.status.as_ref().filter(|_| has_failed).map(|status| status.message.clone()).or_else(failure)
}

/// Why the pods that this policy has replaced so far do not prove the release yet.
fn explain_wait(scope: Scope<'_>) -> Option<String> {
    let Scope { policy, journal, now, .. } = scope;
    let soak = policy.escalation.rollout.as_ref()?.soak.as_millis();
    let has_release = |of: &NodeRemediation| of.spec.action.rollout.is_some() || of.spec.action.upgrade.is_some();
    let own = || journal.iter().filter(|of| has_release(of) && of.serves(&policy.id));
    // A step counts once it has acted. Before that it checks again that its pod is next, and must not wait for itself.
    let has_acted =
        |of: &NodeRemediation| of.phase() == Phase::Verifying || scope.get(&of.spec.target.uid).is_none();
    if let Some(running) = own().find(|of| !of.phase().is_final() && has_acted(of)) {
        return Some(format!("{} does not work again yet", running.spec.target.pod));
    }
    let mut switched = own().filter(|of| of.spec.action.upgrade.is_some() && of.phase() == Phase::Succeeded);
    if let Some(last) = switched.find(|of| changed_at(of).is_some_and(|at| now.server.since(at) < soak)) {
        return Some(format!("{} has to work for {} after its upgrade", last.spec.target.pod, span(soak)));
    }
    list_guarded(scope).filter(|(target, template)| !is_outdated(target, template)).find_map(
        |(target, template)| {
            let (_, last) = target.find_last_step(|of| {
                of.spec.action.rollout.as_ref().is_some_and(|of| of.revision == template.revision)
            })?;
            let worked_for = match (target.healthy_since(), last.phase()) {
                (None, _) => return Some(format!("{} does not work", target.pod.name)),
                (_, Phase::Succeeded) => now.server.since(changed_at(last)?),
                (Some(since), _) => now.mono.since(since),
            };
            let runs_for = policy
                .node_container(&target.pod)
                .and_then(|of| of.running_since)
                .map_or(0, |at| now.server.since(at));
            (worked_for.min(runs_for) < soak)
                .then(|| format!("{} has to work for {}", target.pod.name, span(soak)))
        },
    )
}
