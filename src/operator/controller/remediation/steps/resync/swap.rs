//! Gives a replica another volume. A `StatefulSet` makes a deleted claim again at once, so Mainstay does not race it: it
//! reserves the new volume for the claim's name. Each change first reads whether it is made, so that it can be repeated.

use mainstay_core::{
    facts::Claim,
    remediation::{Observation, Progress},
};
use mainstay_resources::{ClaimRef, RestartMethod, VolumeSwap};

use super::{RunningRemediation, evict, find_objection, retry, time_in_stage, trial, wait_or_fail, written};
use crate::cluster::{self, Failed, JobState, Outcome, StagingClaim, Volume};

/// A driver that has not made the volume by then (milliseconds) will not.
const BOUND_WITHIN: u64 = 3_600_000;

type Advanced = Result<Progress, Failed>;

fn staging<'a>(running: &'a RunningRemediation<'_>) -> StagingClaim<'a> {
    let name = format!("mainstay-resync-{}", running.object.spec.policy.name);
    StagingClaim { namespace: &running.key.namespace, name, resync: &running.uid }
}

pub(super) async fn begin(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Outcome {
    let Some(pod) = running.cached_pod() else { return Outcome::Gone };
    staging(running).create(&running.ctx.clients.actuator, swap, &pod).await
}

/// The node keeps its volume until the fifth stage, and runs until the sixth.
pub(super) async fn advance(running: &RunningRemediation<'_>, swap: &VolumeSwap, stage: u8) -> Advanced {
    match stage {
        1 => prepare_new_volume(running, swap).await,
        2 => retain_both_volumes(running, swap).await,
        3 => delete_staging_claim(running).await,
        4 => reserve_new_volume(running, swap).await,
        5 => delete_old_claim(running, swap).await,
        _ => evict_pod(running, swap).await,
    }
}

async fn prepare_new_volume(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Advanced {
    let (actuator, staging) = (&running.ctx.clients.actuator, staging(running));
    let Some(claim) = staging.read(actuator).await? else {
        return Ok(running.await_first_change(format!("there is no claim {}", staging.name)));
    };
    if claim.capacity.is_none() {
        let why = format!("claim {} gets no volume from snapshot {}: read its events", staging.name, swap.name);
        return Ok(wait_or_fail(time_in_stage(running) < BOUND_WITHIN, why));
    }
    let (Some(cron_job), Some(revision)) = (&swap.cron_job, &swap.revision) else { return Ok(Progress::Done) };
    Ok(match cluster::read_job(actuator, &running.key.namespace, &running.key.name, &running.uid).await? {
        JobState::Complete => Progress::Done,
        JobState::Failed(why) => Progress::Failed(why),
        JobState::Running => Progress::Waits(format!("Job {} is running", running.key.name)),
        JobState::Absent => match running.run_job(cron_job, revision).await {
            Outcome::Refused(why) => Progress::Failed(why),
            outcome => Progress::Waits(format!("Job {} is being created: {outcome}", running.key.name)),
        },
    })
}

/// The old volume gets the name of the new, which no claim has after the next stage.
async fn retain_both_volumes(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Advanced {
    let actuator = &running.ctx.clients.actuator;
    let new = staging(running).read(actuator).await?.map(|claim| claim.volume).filter(|name| !name.is_empty());
    let Some(new) = new else { return Ok(Progress::Failed("the staging claim was deleted".into())) };
    for (name, replacement) in [(&swap.volume, Some(new.as_str())), (&new, None)] {
        let Some(volume) = cluster::read_volume(actuator, name).await? else {
            return Ok(Progress::Failed(format!("volume {name} is gone")));
        };
        let outcome = volume.retain(actuator, &running.uid, replacement).await;
        if outcome != Outcome::Done {
            return Ok(written(running, &format!("volume {name} cannot be retained"), &outcome));
        }
    }
    Ok(Progress::Done)
}

async fn delete_staging_claim(running: &RunningRemediation<'_>) -> Advanced {
    Ok(match remove_staging_claim(running).await? {
        None => Progress::Done,
        Some(outcome) => retry(running, format!("the staging claim is still there; its deletion: {outcome}")),
    })
}

/// `None` if it is gone.
async fn remove_staging_claim(running: &RunningRemediation<'_>) -> Result<Option<Outcome>, Failed> {
    let (actuator, staging) = (&running.ctx.clients.actuator, staging(running));
    let Some(claim) = staging.read(actuator).await? else { return Ok(None) };
    // A pod keeps its claims from being deleted, also after it has ended.
    for pod in running.ctx.stores.pods.list() {
        let is_of_the_job = pod.owner.as_ref().is_some_and(|of| of.kind == "Job" && of.name == running.key.name);
        if is_of_the_job && pod.namespace == running.key.namespace && pod.finished && !pod.terminating {
            cluster::restart(actuator, &cluster::RestartOrder::of(&pod, RestartMethod::Delete)).await;
        }
    }
    Ok(Some(if claim.is_terminating { Outcome::Done } else { staging.delete(actuator, &claim).await }))
}

/// The old volume and the new, as far as this resync retains them.
async fn read_volumes(
    running: &RunningRemediation<'_>,
    swap: &VolumeSwap,
) -> Result<(Option<Volume>, Option<Volume>), Failed> {
    let (actuator, is_ours) = (&running.ctx.clients.actuator, |of: &Volume| of.is_retained_by(&running.uid));
    let old = cluster::read_volume(actuator, &swap.volume).await?.filter(is_ours);
    let new = match old.as_ref().and_then(Volume::replacement) {
        Some(name) => cluster::read_volume(actuator, name).await?.filter(is_ours),
        None => None,
    };
    Ok((old, new))
}

async fn reserve_new_volume(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Advanced {
    Ok(match read_volumes(running, swap).await? {
        (_, None) => Progress::Failed("the new volume is gone".into()),
        (_, Some(new)) if new.claim() == swap.claim.name => Progress::Done,
        (_, Some(new)) => {
            let outcome = new.refer_to(&running.ctx.clients.actuator, &swap.claim.name, None).await;
            written(running, "the new volume cannot be reserved", &outcome)
        }
    })
}

/// The replica's claim: the old one, or the next of its name.
async fn read_claim(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Result<Option<Claim>, Failed> {
    cluster::read_claim(&running.ctx.clients.actuator, &running.key.namespace, &swap.claim.name).await
}

/// Whether the old claim is there and not being deleted. After that, any end of the pod completes the swap.
async fn has_old_claim(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Result<bool, Failed> {
    let claim = read_claim(running, swap).await?;
    Ok(claim.is_some_and(|claim| claim.uid == swap.claim.uid && !claim.is_terminating))
}

async fn delete_old_claim(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Advanced {
    let (actuator, namespace) = (&running.ctx.clients.actuator, &running.key.namespace);
    if !has_old_claim(running, swap).await? {
        return Ok(Progress::Done);
    }
    let new = match read_volumes(running, swap).await? {
        (Some(old), Some(new)) if old.outlasts_its_claim() && new.claim() == swap.claim.name => new,
        _ => return Ok(Progress::Failed("something else has changed the volumes: the claim stays".into())),
    };
    if let Some(objection) = find_objection(running) {
        return Ok(objection);
    }
    let Some(pod) = running.current_pod() else { return Ok(retry(running, "the replica has no pod".into())) };
    let Some(template) = cluster::read_claim_template(actuator, &pod, &swap.claim.name).await? else {
        return Ok(retry(running, format!("no StatefulSet would make claim {} again", swap.claim.name)));
    };
    if let Some(why) = new.find_misfit(&template) {
        let why = format!("the new volume does not fit volumeClaimTemplates, because {why}: the claim stays");
        return Ok(Progress::Failed(why));
    }
    let allowed = cluster::try_eviction(actuator, &pod).await;
    if allowed != Outcome::Done {
        return Ok(written(running, "the pod cannot be evicted", &allowed));
    }
    let deleted = cluster::delete_claim(actuator, namespace, &swap.claim).await;
    Ok(written(running, "the claim cannot be deleted", &deleted))
}

/// Whichever pod has the old claim: the target may have been replaced while the new volume was made.
async fn evict_pod(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Advanced {
    let (actuator, namespace) = (&running.ctx.clients.actuator, &running.key.namespace);
    // The pod is read first, so that it is not the one with the new claim.
    let pod = cluster::read_pod(actuator, namespace, &running.object.spec.target.pod).await?;
    let claim = read_claim(running, swap).await?;
    Ok(match pod.filter(|pod| !pod.terminating && claim.is_some_and(|claim| claim.uid == swap.claim.uid)) {
        Some(pod) => evict(running, &pod).await,
        None => Progress::Done,
    })
}

/// `None` once the replica's claim has the new volume.
pub(super) async fn check(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Option<Observation> {
    let claim = read_claim(running, swap).await;
    let (claim, old) = match (claim, read_volumes(running, swap).await) {
        (Ok(claim), Ok((old, _))) => (claim.filter(|of| of.uid != swap.claim.uid && !of.volume.is_empty()), old),
        (Err(error), _) | (_, Err(error)) => return Some(Observation::Unknown(error.to_string())),
    };
    let name = &swap.claim.name;
    match (claim, old.as_ref().and_then(Volume::replacement)) {
        (None, _) => Some(Observation::NotYet(format!("claim {name} has no new volume yet"))),
        (Some(claim), Some(new)) if claim.volume != new => Some(Observation::Failed(format!(
            "claim {name} got volume {} instead of {new}; the old data are on {}",
            claim.volume, swap.volume
        ))),
        (Some(_), _) => None,
    }
}

/// For a change after which the clean-up has to be repeated, also if it was made.
fn unfinished(outcome: Outcome, state: &str) -> Outcome {
    if outcome == Outcome::Done { Outcome::Moved(state.into()) } else { outcome }
}

/// Swaps the volumes back, in the same order of changes. `None` if that is not due, or over.
async fn undo_trial(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Result<Option<Outcome>, Failed> {
    let (actuator, namespace, name) = (&running.ctx.clients.actuator, &running.key.namespace, &swap.claim.name);
    let (Some(old), Some(new)) = read_volumes(running, swap).await? else { return Ok(None) };
    let go_on = |outcome| Some(unfinished(outcome, "the old volume returns"));
    // The pod is read first, so that it is not the one with the next claim.
    let pod = cluster::read_pod(actuator, namespace, &running.object.spec.target.pod).await?;
    let claim = read_claim(running, swap).await?.filter(|claim| claim.volume == new.name());
    let Some((claim, pod)) = claim.zip(pod).filter(|(_, pod)| !pod.terminating) else { return Ok(None) };
    if !old.is_reserved() {
        let template = cluster::read_claim_template(actuator, &pod, name).await?;
        if trial::find_failing_pod(running).is_none()
            || template.is_none_or(|template| old.find_misfit(&template).is_some())
        {
            return Ok(None);
        }
    }
    Ok(match trial::check_eviction(running, &pod).await? {
        Some(Outcome::Done) if !old.is_reserved() => go_on(old.refer_to(actuator, name, None).await),
        Some(Outcome::Done) if !claim.is_terminating => {
            go_on(cluster::delete_claim(actuator, namespace, &ClaimRef { name: claim.name, uid: claim.uid }).await)
        }
        Some(Outcome::Done) => {
            go_on(cluster::restart(actuator, &cluster::RestartOrder::of(&pod, RestartMethod::Eviction)).await)
        }
        obstacle => obstacle,
    })
}

/// Undoes a swap that has not reached the deletion of the claim. After it, the old volume stays: see `old_volumes`.
pub(super) async fn clean_up(running: &RunningRemediation<'_>, swap: &VolumeSwap) -> Result<Outcome, Failed> {
    let (actuator, uid) = (&running.ctx.clients.actuator, &running.uid);
    if let Some(failed) = remove_staging_claim(running).await?.filter(|outcome| *outcome != Outcome::Done) {
        return Ok(failed);
    }
    if trial::has_failed(running)
        && let Some(outcome) = undo_trial(running, swap).await?
    {
        return Ok(outcome);
    }
    let is_undone = has_old_claim(running, swap).await?;
    let claim = read_claim(running, swap).await?;
    // It would stay reserved, and some later claim would get its outdated data.
    let bound = claim.filter(|claim| !claim.is_terminating && !claim.volume.is_empty());
    let is_left_over = |volume: &Volume| {
        bound.as_ref().is_some_and(|claim| claim.volume != volume.name())
            && volume.is_reserved()
            && volume.claim() == swap.claim.name
    };
    let go_on = |outcome| unfinished(outcome, "the unused volume is no longer reserved");
    Ok(match read_volumes(running, swap).await? {
        (_, Some(new)) if is_left_over(&new) => {
            go_on(new.refer_to(actuator, &staging(running).name, Some(uid)).await)
        }
        // A disruption budget has ended its return.
        (Some(old), _) if is_left_over(&old) => {
            go_on(old.refer_to(actuator, &swap.claim.name, Some(&swap.claim.uid)).await)
        }
        (old, Some(new)) => match (new.stop_retaining(actuator, uid).await, old) {
            (Outcome::Done, Some(old)) if is_undone => old.stop_retaining(actuator, uid).await,
            (outcome, _) => outcome,
        },
        (Some(old), None) if is_undone => old.stop_retaining(actuator, uid).await,
        (_, None) => Outcome::Done,
    })
}
