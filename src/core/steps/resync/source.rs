//! Which source of data is next for a replica.

use mainstay_resources::{
    ClaimRef, Duration, PREPARE_CONTAINER, Phase, RESET, ResyncAction, VolumeSwap,
    policy::{DataSource, ResyncCause, SnapshotSource},
};

use super::ResyncStep;
use crate::{
    fleet::{Key, TargetSnapshot, VolumeSnapshot},
    plan::CronJobFacts,
    steps::{
        Right, Situation, Step,
        plan::{Obstacle, changed_at, impossible, waits},
    },
};

/// In millionths: above it, new data would not fit beside the old.
const TOO_FULL: i64 = 900_000;
const MAX_AGE: Duration = Duration::from_secs(48 * 3_600);

/// The first that can be used, and has not been within the cooldown.
pub(super) fn choose(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &TargetSnapshot,
    cause: ResyncCause,
) -> Result<(Option<String>, Option<VolumeSwap>), Obstacle> {
    let is_recent = |at| situation.now.server.since(at) < step.cooldown.as_millis();
    let recent: Vec<_> = situation
        .entries_of(target, Step::Resync)
        .filter(|entry| changed_at(entry).is_some_and(is_recent))
        .filter_map(|entry| Some((entry.phase(), entry.spec.action.resync.as_ref()?)))
        .collect();
    let simulated = !situation.snapshot.policy.mode.acts();
    if simulated && recent.iter().any(|(phase, _)| *phase == Phase::DryRun) {
        return waits("dry run: the resync would have been taken");
    }
    let was_used = |source: &DataSource| {
        let is_of_it = |action: &ResyncAction| match (&source.snapshot, &action.snapshot) {
            (Some(source), Some(swap)) => source.cron_job == swap.cron_job,
            _ => source.prepare == action.prepare,
        };
        recent.iter().any(|(phase, action)| matches!(phase, Phase::Succeeded | Phase::Failed) && is_of_it(action))
    };
    let mut reasons = Vec::new();
    for source in &step.from {
        let name = source.prepare.as_deref().unwrap_or("snapshot");
        let chosen = match &source.snapshot {
            _ if was_used(source) => impossible(format!("it was used less than {} ago", step.cooldown)),
            Some(source) => plan_swap(situation, source, target).map(|swap| (None, Some(swap))),
            None => check_in_place(situation, name, target, cause).map(|()| (source.prepare.clone(), None)),
        };
        match chosen {
            Err(Obstacle::Impossible(why)) => reasons.push(format!("{name}: {why}")),
            chosen => return chosen,
        }
    }
    impossible(format!("no source of data is left; {}", reasons.join("; ")))
}

fn check_in_place(
    situation: &Situation<'_>,
    method: &str,
    target: &TargetSnapshot,
    cause: ResyncCause,
) -> Result<(), Obstacle> {
    if !target.pod.details.prepares {
        impossible(format!("the pod has no init container {PREPARE_CONTAINER}"))
    } else if method == "rollback" && cause == ResyncCause::Behind {
        impossible("it does not help a node that is behind")
    } else if method == RESET && target.pod.details.is_archive {
        impossible("an archive node would lose its history")
    } else if method != "rollback" && situation.repair_facts(target).disk_used > Some(TOO_FULL) {
        impossible("its disk has no room for new data beside the old")
    } else {
        Ok(())
    }
}

fn plan_swap(
    situation: &Situation<'_>,
    source: &SnapshotSource,
    target: &TargetSnapshot,
) -> Result<VolumeSwap, Obstacle> {
    let (policy, fleet, now) = (&situation.snapshot.policy, situation.fleet, situation.now);
    situation.require(Right::Snapshots)?;
    policy.chain_claim(&target.pod).or_else(impossible)?;
    // In place, the init container looks for a signing state itself.
    if !fleet.any_answered(&Key::of(policy)) {
        return impossible("no pod of the policy has ever answered, so it is not known whether they sign");
    }
    let claim = situation.inspected(target, |inspection| &inspection.claim)?;
    let (Some(capacity), Some(_)) = (claim.capacity.filter(|_| !claim.is_terminating), claim.template) else {
        return impossible(format!("claim {} is not bound, or no StatefulSet would make it again", claim.name));
    };
    let down_for = fleet.last_worked(&Key::of(policy), &target.facts.uid).map_or(0, |at| now.mono.since(at));
    let max_age = source.max_age.unwrap_or(MAX_AGE);
    let fits = |of: &&VolumeSnapshot| {
        // The snapshot of another node has that node's keys.
        let is_safe = of.claim == claim.name
            || (source.cron_job.is_some() && !fleet.is_claim_of_signer(&policy.id.namespace, &of.claim));
        let age = now.server.since(of.taken_at);
        source.match_labels.iter().all(|(label, value)| of.labels.get(label) == Some(value))
            && is_safe
            && age <= max_age.as_millis()
            && (age >= down_for || of.claim != claim.name)
    };
    let snapshots = situation.inspected(target, |inspection| &inspection.snapshots)?;
    let Some(snapshot) = snapshots.iter().filter(fits).max_by_key(|of| (of.taken_at, &of.name)) else {
        let whose = if source.cron_job.is_some() { String::new() } else { format!(" of claim {}", claim.name) };
        return impossible(format!(
            "no VolumeSnapshot{whose} is ready, younger than {max_age}, and older than the fault"
        ));
    };
    let revision = source.cron_job.as_ref().map(|name| {
        match target.inspection.as_ref().and_then(|inspection| inspection.cron_jobs.get(name)) {
            Some(CronJobFacts::Ready(revision)) => Ok(revision.clone()),
            Some(CronJobFacts::Busy | CronJobFacts::Unread) | None => waits(format!("CronJob {name} is busy")),
            Some(CronJobFacts::Forbidden) => impossible("install the chart with jobs.enabled=true"),
            Some(CronJobFacts::Absent | CronJobFacts::RunsByItself) => {
                impossible(format!("there is no suspended CronJob {name}"))
            }
        }
    });
    Ok(VolumeSwap {
        name: snapshot.name.clone(),
        size: snapshot.size.max(capacity),
        claim: ClaimRef { name: claim.name.clone(), uid: claim.uid.clone() },
        volume: claim.volume.clone(),
        cron_job: source.cron_job.clone(),
        revision: revision.transpose()?,
    })
}
