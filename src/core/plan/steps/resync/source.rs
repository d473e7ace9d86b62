//! Which source of data is next for a replica.

use mainstay_resources::{
    ClaimRef, Duration, MethodReport, PREPARE_CONTAINER, Phase, RESET, ResyncAction, VolumeSwap,
    policy::{DataSource, ResyncCause, SnapshotSource},
};

use super::{ROLLBACK, cause::Found, history, in_vain, list_siblings};
use crate::{
    facts::{CronJobFacts, VolumeSnapshot},
    plan::{
        Step,
        steps::{
            Right, Situation, changed_at,
            plan::{Obstacle, impossible, waits},
        },
    },
    policy::ResyncStep,
    snapshot::Target,
};

/// In millionths: above it, new data of the same size do not fit beside the old.
const HALF: i64 = 500_000;
const MAX_AGE: Duration = Duration::from_secs(48 * 3_600);

/// The first that can be used, and has not been within the cooldown. One that has failed on a sibling since then comes last.
pub(super) fn choose(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &Target,
    found: Found,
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
        recent
            .iter()
            .any(|(phase, action)| matches!(phase, Phase::Succeeded | Phase::Failed) && takes_from(action, source))
    };
    let has_failed_on_a_sibling = |source: &&DataSource| {
        let siblings = list_siblings(situation, target).into_iter();
        let entries = siblings.flat_map(|other| situation.entries_of(other, Step::Resync));
        let mut failed =
            entries.filter(|entry| entry.phase() == Phase::Failed && changed_at(entry).is_some_and(is_recent));
        failed.any(|entry| entry.spec.action.resync.as_ref().is_some_and(|action| takes_from(action, source)))
    };
    let mut sources: Vec<_> = step.from.iter().collect();
    // Each trial costs two restarts, and new data repair whatever a rollback does.
    let is_blind =
        |source: &DataSource| found.cause == ResyncCause::Stalled && source.prepare.as_deref() == Some(ROLLBACK);
    sources.sort_by_cached_key(|source| (is_blind(source), has_failed_on_a_sibling(source)));
    let in_vain = in_vain::list(situation, target);
    let mut reasons = Vec::new();
    for source in sources {
        let name = source.prepare.as_deref().unwrap_or("snapshot");
        let in_vain_for_sibling = in_vain::find_sibling(situation, target, |action| takes_from(action, source));
        let chosen = match &source.snapshot {
            _ if was_used(source) => impossible(format!("it was used less than {} ago", step.cooldown)),
            _ if in_vain.iter().any(|action| takes_from(action, source)) => {
                impossible("it has not helped, and the node has not recovered since")
            }
            _ if in_vain_for_sibling.is_some() => impossible(format!(
                "its data have not helped {}: check what both share",
                in_vain_for_sibling.unwrap_or_default()
            )),
            Some(source) => plan_swap(situation, step, source, target, found).map(|swap| (None, Some(swap))),
            None => check_in_place(situation, step, name, target, found).map(|()| (source.prepare.clone(), None)),
        };
        match chosen {
            Err(Obstacle::Impossible(why)) => reasons.push(format!("{name}: {why}")),
            chosen => return chosen,
        }
    }
    impossible(format!("no source of data is left; {}", reasons.join("; ")))
}

fn takes_from(action: &ResyncAction, source: &DataSource) -> bool {
    match (&source.snapshot, &action.snapshot) {
        (Some(source), Some(swap)) => source.cron_job == swap.cron_job,
        _ => source.prepare == action.prepare,
    }
}

fn check_in_place(
    situation: &Situation<'_>,
    step: &ResyncStep,
    method: &str,
    target: &Target,
    found: Found,
) -> Result<(), Obstacle> {
    let (policy, pod) = (&situation.snapshot.policy, &target.pod);
    if !pod.details.prepares {
        return impossible(format!(
            "the pod has no init container {PREPARE_CONTAINER}: add it, and delete this pod"
        ));
    }
    if method == ROLLBACK && found.cause == ResyncCause::Behind {
        return impossible("it does not help a node that is behind");
    }
    if let Some(refusal) = pod.details.resync_report.as_ref().and_then(|report| report.find_refusal(method)) {
        return impossible(format!("{PREPARE_CONTAINER} would refuse: {refusal}"));
    }
    let mut others =
        situation.snapshot.targets.iter().map(|other| &other.pod).filter(|other| other.name != pod.name);
    if let Ok(claim) = policy.chain_claim(pod)
        && let Some(other) = others.find(|other| policy.chain_claim(other) == Ok(claim))
    {
        return impossible(format!("{} has its data on claim {claim} too: replace them yourself", other.name));
    }
    if method == RESET {
        history::check(situation, step, target, found)?;
    }
    let reported = pod.details.resync_report.as_ref().and_then(|report| report.find_method(method));
    check_room(method, reported, target.find_disk_use(situation.now.mono)).or_else(impossible)
}

/// An init container that reports its methods measures the volume itself, and changes nothing if that lacks room.
pub(crate) fn check_room(method: &str, reported: Option<&MethodReport>, used: Option<i64>) -> Result<(), String> {
    match used {
        _ if reported.map_or(method == ROLLBACK, |method| !method.doubles) => Ok(()),
        Some(used) if used > HALF => Err(format!(
            "its disk is {}% full, and has no room for new data beside the old: enlarge it, or give {PREPARE_CONTAINER} \
             --new-size or --delete-if-full",
            used / 10_000
        )),
        None if reported.is_none() => Err(format!(
            "it is unknown whether its disk has room for new data beside the old: update the image of {PREPARE_CONTAINER}"
        )),
        _ => Ok(()),
    }
}

fn find_snapshot<'a>(
    situation: &Situation<'_>,
    source: &SnapshotSource,
    target: &'a Target,
    claim: &str,
    needs_history: bool,
) -> Result<&'a VolumeSnapshot, Obstacle> {
    let (policy, max_age) = (&situation.snapshot.policy, source.max_age.unwrap_or(MAX_AGE));
    let worked_at = situation.member(target).find_recorded_work();
    let is_safe = |snapshot: &VolumeSnapshot| {
        if snapshot.claim == claim {
            return Some(snapshot.taken_at) < worked_at;
        }
        // The snapshot of another node has that node's keys.
        source.cron_job.is_some()
            && !situation.scope.fleet.is_claim_of_signer(&policy.id.namespace, &snapshot.claim)
            && (!needs_history || history::is_kept_by(situation, target, &snapshot.claim))
    };
    let fits = |snapshot: &&VolumeSnapshot| {
        source.match_labels.iter().all(|(label, value)| snapshot.labels.get(label) == Some(value))
            && situation.now.server.since(snapshot.taken_at) <= max_age.as_millis()
            && is_safe(snapshot)
    };
    // A newer one would void the request for approval.
    let mut pending = situation.entries_of(target, Step::Resync).filter(|entry| !entry.phase().is_final());
    let chosen = pending.find_map(|entry| Some(&entry.spec.action.resync.as_ref()?.snapshot.as_ref()?.name));
    let fitting = situation.inspected(target, |inspection| &inspection.snapshots)?.iter().filter(fits);
    if let Some(best) =
        fitting.max_by_key(|snapshot| (Some(&snapshot.name) == chosen, snapshot.taken_at, &snapshot.name))
    {
        return Ok(best);
    }
    let whose = match &source.cron_job {
        None => format!(" of claim {claim}"),
        Some(_) if needs_history => " with all its history (see discardHistory)".into(),
        Some(_) => String::new(),
    };
    let doubt = if worked_at.is_none() { ", whose time is unknown" } else { "" };
    impossible(format!(
        "no VolumeSnapshot{whose} is ready, younger than {max_age}, and older than the fault{doubt}"
    ))
}

fn plan_swap(
    situation: &Situation<'_>,
    step: &ResyncStep,
    source: &SnapshotSource,
    target: &Target,
    found: Found,
) -> Result<VolumeSwap, Obstacle> {
    let policy = &situation.snapshot.policy;
    situation.require(Right::Snapshots)?;
    policy.chain_claim(&target.pod).or_else(impossible)?;
    if target.facts.has_signed {
        let is_standby = situation.member(target).is_in_group() && situation.member(target).is_standby();
        policy.check_snapshot_for_signer(&target.pod, is_standby).or_else(impossible)?;
    }
    if let Some(doubt) = situation.member(target).find_signing_doubt() {
        return impossible(doubt);
    }
    let claim = situation.inspected(target, |inspection| &inspection.claim)?;
    let (Some(capacity), Some(template)) = (claim.capacity.filter(|_| !claim.is_terminating), claim.template)
    else {
        return impossible(format!("claim {} is not bound, or no StatefulSet would make it again", claim.name));
    };
    let needs_history = history::check(situation, step, target, found).is_err();
    let snapshot = find_snapshot(situation, source, target, &claim.name, needs_history)?;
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
        // The next claim has the size of the template, and binds to no smaller volume.
        size: snapshot.size.max(capacity).max(template),
        claim: ClaimRef { name: claim.name.clone(), uid: claim.uid.clone() },
        volume: claim.volume.clone(),
        cron_job: source.cron_job.clone(),
        revision: revision.transpose()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn room_is_left_to_an_init_container_only_if_it_measures() {
        for (doubles, fits) in
            [(None, [false, true, false]), (Some(true), [true, true, false]), (Some(false), [true; 3])]
        {
            let report = doubles.map(|doubles| MethodReport { doubles, ..MethodReport::default() });
            let found =
                [None, Some(450_000), Some(600_000)].map(|used| check_room(RESET, report.as_ref(), used).is_ok());
            assert_eq!(found, fits, "{doubles:?}");
        }
    }
}
