//! What the steps `grow`, `memory`, `move`, `resync`, `upgrade` and `rollout` lack in a cluster.

use mainstay_resources::{PREPARE_CONTAINER, reported::ConditionReason};

use super::{Add, Cluster};
use crate::{
    fleet::TargetSnapshot,
    policy::Policy,
    steps::{Right, Step, move_pod::explain_tie},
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
    let targets = &cluster.decisions.snapshot().targets;
    for (right, field, _) in needs.into_iter().filter(|(.., is_needed)| *is_needed) {
        if !cluster.granted.contains(&right) {
            add(ConditionReason::NotGranted, field, &right.explain_absence());
        } else if let Some((pod, why)) =
            targets.iter().find_map(|of| Some((&of.pod, find_obstacle(policy, of, right)?)))
        {
            add(ConditionReason::Guarded, field, &format!("not possible for {}: {why}", pod.name));
        }
    }
}

fn find_obstacle(policy: &Policy, target: &TargetSnapshot, right: Right) -> Option<String> {
    let pod = &target.pod;
    let has_no_limit = || policy.resized_container(pod).is_none_or(|container| container.memory_limit.is_none());
    match right {
        Right::Move | Right::Resync | Right::Snapshots if target.facts.has_signed => {
            Some("it has shown a signing key".into())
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
        Right::Resync => (!pod.details.prepares).then(|| format!("it has no init container {PREPARE_CONTAINER}")),
        Right::Logs | Right::Upgrade | Right::ContainerRestart => None,
    }
}
