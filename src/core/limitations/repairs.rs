//! What the steps `grow`, `memory`, `move`, `resync`, `upgrade` and `rollout` lack in a cluster.

use mainstay_resources::{MethodReport, PREPARE_CONTAINER, reported::ConditionReason};

use super::{Add, Cluster};
use crate::{
    plan::{
        Step,
        steps::{Right, move_pod::explain_tie, resync::check_room},
    },
    pod::{PodView, is_labelled_as_signer},
    policy::Policy,
    signal::Mono,
    signal::text,
    snapshot::Target,
};

pub(super) fn check(policy: &Policy, cluster: &Cluster<'_>, add: Add<'_>) {
    let steps = &policy.escalation;
    let sources = || steps.resync.iter().flat_map(|step| &step.from);
    let needs = [
        (Right::Grow, "spec.remediation.grow", steps.grow.is_some()),
        (Right::Memory, "spec.remediation.memory", steps.memory.is_some()),
        (Right::Move, "spec.remediation.move", steps.r#move.is_some()),
        (Right::Resync, "spec.remediation.resync", sources().any(|of| of.prepare.is_some())),
        (Right::Snapshots, "spec.remediation.resync", sources().any(|of| of.snapshot.is_some())),
        (Right::Upgrade, "spec.remediation.upgrade", steps.upgrade.is_some()),
        (Right::Upgrade, "spec.remediation.rollout.rollbackTo", Step::Rollback.limits(steps).is_some()),
    ];
    if let Some(pod) = &cluster.decisions.snapshot().unguarded_pod {
        let why =
            format!("not possible for {pod}: it needs a StatefulSet with updateStrategy: {{type: OnDelete}}");
        add(ConditionReason::Guarded, "spec.remediation.rollout", &why);
    }
    let targets = cluster.targets();
    if let Some((pod, why)) = targets.iter().find_map(|of| Some((&of.pod.name, of.facts.overlap_risk.as_ref()?))) {
        let field = if steps.standby.is_some() { "spec.remediation.standby" } else { "spec.remediation.move" };
        add(ConditionReason::Guarded, field, &format!("not possible for {pod}, because {why}"));
    }
    for (right, field, _) in needs.into_iter().filter(|(.., is_needed)| *is_needed) {
        if !cluster.granted.contains(&right) {
            add(ConditionReason::NotGranted, field, &right.explain_absence());
        } else if let Some((pod, why)) =
            targets.iter().find_map(|of| Some((&of.pod, find_obstacle(policy, of, right, cluster.now)?)))
        {
            add(ConditionReason::Guarded, field, &format!("not possible for {}: {why}", pod.name));
        }
    }
    if let Some(pod) = targets.iter().map(|target| &target.pod).find(|pod| keeps_unconfirmed_data(pod)) {
        let message = format!(
            "at its start, {0} had old data that stay until you delete them: mainstay old-data list {0} -n {1}",
            pod.name, pod.namespace
        );
        add(ConditionReason::Guarded, "spec.remediation.resync", &message);
    }
    let is_outdated = |pod: &PodView| {
        let report = pod.details.resync_report.as_ref();
        pod.details.prepares && !pod.is_pending() && report.is_none_or(|report| report.methods.is_none())
    };
    if let Some(target) = targets.iter().find(|target| steps.resync.is_some() && is_outdated(&target.pod)) {
        let message = format!(
            "{PREPARE_CONTAINER} of {} does not report whether an order would work, and old data will stay: update its image",
            target.pod.name
        );
        add(ConditionReason::Guarded, "spec.remediation.resync", &message);
    }
}

/// Those of the order that the pod has started with may have been confirmed since.
fn keeps_unconfirmed_data(pod: &PodView) -> bool {
    let report = pod.details.resync_report.as_ref();
    report
        .is_some_and(|report| report.old_data.iter().any(|old| old.delete_after.is_none() && old.id != report.id))
}

/// What the init container has said, at the start of the pod, against a method of the policy. The disk may have filled
/// since.
fn find_refusal(policy: &Policy, target: &Target, now: Mono) -> Option<String> {
    let report = target.pod.details.resync_report.as_ref()?;
    let sources = policy.escalation.resync.iter().flat_map(|step| &step.from);
    sources.filter_map(|source| source.prepare.as_deref()).find_map(|method| {
        if let Err(why) = check_room(method, report.find_method(method), target.find_disk_use(now)) {
            return Some(format!("{method}: {why}"));
        }
        // In a member, it runs before the containers that fill a new volume.
        let is_first_start = |of: &MethodReport| of.missing.is_some() && is_labelled_as_signer(&target.pod.labels);
        let lack = || report.find_method(method).filter(|of| !is_first_start(of))?.explain_lack();
        let why = report.find_refusal(method).or_else(lack)?;
        Some(format!("at its start, {PREPARE_CONTAINER} would have refused {method}: {}", text::line(&why)))
    })
}

fn find_obstacle(policy: &Policy, target: &Target, right: Right, now: Mono) -> Option<String> {
    let pod = &target.pod;
    let has_no_limit = || policy.resized_container(pod).is_none_or(|container| container.memory_limit.is_none());
    match right {
        Right::Move if policy.shared_slashing_protection => explain_tie(pod).map(Into::into),
        Right::Move if target.facts.has_signed => Some("it has shown a signing key".into()),
        Right::Resync | Right::Snapshots if target.facts.has_signed && target.facts.signing_state.is_none() => {
            policy.locate_signing_state(pod).err()
        }
        Right::Snapshots if target.facts.has_signed => {
            policy.check_snapshot_for_signer(pod, is_labelled_as_signer(&pod.labels)).err()
        }
        Right::Move | Right::Resync | Right::Snapshots if target.facts.possible_key.is_some() => {
            target.facts.possible_key.clone()
        }
        Right::Resync | Right::Snapshots if !pod.has_ordinal() => {
            Some("its successor would have another name".into())
        }
        Right::Grow | Right::Snapshots => policy.chain_claim(pod).err(),
        Right::Memory => has_no_limit().then(|| "it has no such container with a memory limit".into()),
        Right::Move => explain_tie(pod).map(Into::into),
        Right::Resync if !pod.details.prepares => Some(format!("it has no init container {PREPARE_CONTAINER}")),
        Right::Resync => find_refusal(policy, target, now).or_else(|| policy.explain_refused_reset(pod)),
        Right::Logs | Right::Upgrade | Right::ContainerRestart => None,
    }
}
