//! The conditions about disks, blocked repairs, and what a repair has changed that the manifests do not have.

use std::sync::Arc;

use mainstay_core::{
    facts::Plan,
    health::HealthState,
    plan::{
        Step,
        steps::{acted_at, memory::find_raise},
    },
    policy::Key,
    signal::{Mono, Unknown},
    snapshot::{PolicySnapshot, Target},
    views::NoDiskSignal,
};
use mainstay_resources::{
    NodeRemediation,
    reported::{ConditionReason, ConditionType},
};

use super::conditions::{NewCondition, listed, present};
use crate::controller::{context::Context, old_volumes};

const OWN_SOURCE: &str = "add a source with the signal disk_used_ratio (docs/repairs.md)";

pub(super) fn conditions(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    now: Mono,
) -> Vec<NewCondition> {
    let blocked = listed(snapshot.targets.iter().filter_map(explain_blocked_repair));
    let ahead = listed(snapshot.targets.iter().flat_map(|target| explain_changes(target, journal)));
    let server = ctx.now().server;
    let left = listed(journal.iter().filter_map(|entry| old_volumes::describe_leftover(entry, server)));
    let others = present([
        (ConditionType::RepairBlocked, ConditionReason::Guarded, blocked),
        (ConditionType::AheadOfTemplate, ConditionReason::Resized, ahead),
        (ConditionType::VolumesLeft, ConditionReason::ResyncFailed, left),
    ]);
    disk_watched(ctx, snapshot, now).into_iter().chain(others).collect()
}

fn disk_watched(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) -> Option<NewCondition> {
    let checked = ctx.fleet().check_disk_signal(&Key::of(&snapshot.policy), now)?;
    let message = match &checked {
        Ok(()) => String::new(),
        Err(NoDiskSignal::NoClaim(why)) => format!("a full disk is not foreseen: {why}; or {OWN_SOURCE}"),
        Err(NoDiskSignal::NotRead(_)) if ctx.config.prometheus.is_none() => format!(
            "a full disk is not foreseen: set the chart's config.prometheus.url to a Prometheus that scrapes the kubelets, \
             or {OWN_SOURCE}"
        ),
        Err(NoDiskSignal::NotRead(Unknown::NotYet)) => return None,
        Err(NoDiskSignal::NotRead(why)) => format!(
            "a full disk is not foreseen: check that Prometheus has kubelet_volume_stats_available_bytes ({why}), or \
             {OWN_SOURCE}"
        ),
    };
    let reason = if checked.is_ok() { ConditionReason::Watching } else { ConditionReason::NoSource };
    Some(NewCondition { kind: ConditionType::DiskWatched, holds: Some(checked.is_ok()), reason, message })
}

/// For a target that still works. Any other has an outage with its own alert.
fn explain_blocked_repair(target: &Target) -> Option<String> {
    let facts = Some(&target.facts).filter(|facts| facts.health.kind == HealthState::Healthy)?;
    // Upgrades and rollouts have conditions of their own.
    facts
        .triggers
        .iter()
        .filter(|trigger| matches!(trigger.step, Step::Grow | Step::Memory | Step::Move | Step::Resync))
        .find_map(|trigger| {
            let why = match trigger.plan.as_ref()? {
                Plan::Impossible(why) => why,
                Plan::Ready(_) => facts.stopped.as_ref()?,
                Plan::Waits(_) => return None,
            };
            Some(format!("{} needs the step {}: {why}", facts.pod, trigger.step.name()))
        })
}

fn explain_changes(target: &Target, journal: &[Arc<NodeRemediation>]) -> impl Iterator<Item = String> {
    let raises = journal.iter().filter_map(|entry| Some((acted_at(entry)?, find_raise(entry, &target.pod)?)));
    let memory = raises.max_by_key(|(at, _)| *at).map(|(_, raise)| {
        format!(
            "{}: commit resources.limits.memory: {} for container {}, whose template has {}",
            target.pod.name, raise.to, raise.container, raise.template
        )
    });
    let claim = target.inspection.as_ref().and_then(|inspection| inspection.claim.as_ref()?.as_ref().ok());
    let disk = claim.filter(|claim| claim.grown_at.is_some()).and_then(|claim| {
        let template = claim.template.filter(|template| *template < claim.request)?;
        Some(format!(
            "{}: commit storage: {} for claim {}, whose template has {template}",
            target.pod.name, claim.request, claim.name
        ))
    });
    let own = journal.iter().filter(|entry| entry.spec.target.uid == target.pod.uid);
    let switches = own.filter_map(|entry| Some((acted_at(entry)?, entry.spec.action.image()?)));
    let switch = switches.max_by_key(|(at, _)| *at).filter(|(_, switch)| target.pod.images.contains(&switch.to));
    let image = switch.map(|(_, switch)| {
        format!("{}: commit image: {}, as its template has {}", target.pod.name, switch.to, switch.template)
    });
    memory.into_iter().chain(disk).chain(image)
}
