//! Gives the volume that a resync has replaced its reclaim policy back, once `keepOld` is over.
//!
//! After a resync that failed, it is kept and reported until a person decides: it may be the best copy.

use kube::ResourceExt;
use mainstay_core::{facts::Stop, plan::steps::changed_at, signal::Server};
use mainstay_resources::{NodeRemediation, OLD_VOLUME_RELEASED, Phase, VolumeSwap};

use super::context::Context;
use crate::cluster::{self, Failed, Outcome, journal};

/// By then a sweep has noted that a failed swap was undone (milliseconds).
const SWEPT_WITHIN: u64 = 150_000;

/// The swap of a remediation that has ended, for as long as its old volume may be retained.
pub(super) fn find_open_swap(entry: &NodeRemediation) -> Option<&VolumeSwap> {
    let is_open = matches!(entry.phase(), Phase::Succeeded | Phase::Failed)
        && !entry.annotations().contains_key(OLD_VOLUME_RELEASED);
    entry.spec.action.resync.as_ref()?.snapshot.as_ref().filter(|_| is_open)
}

/// For the condition `VolumesLeft`.
pub(super) fn describe_leftover(entry: &NodeRemediation, now: Server) -> Option<String> {
    let VolumeSwap { volume, claim, .. } = find_open_swap(entry).filter(|_| entry.phase() == Phase::Failed)?;
    (now.since(changed_at(entry)?) >= SWEPT_WITHIN).then(|| {
        format!(
            "volume {volume} has the data of claim {} from before the failed resync {}: put it back or delete it \
             (docs/repairs.md)",
            claim.name,
            entry.name_any()
        )
    })
}

pub(super) async fn sweep(ctx: &Context) {
    let (actuator, now) = (&ctx.clients.actuator, ctx.now().server);
    for entry in ctx.stores.remediations.list() {
        let (Some(swap), Some(resync)) = (find_open_swap(&entry), &entry.spec.action.resync) else { continue };
        let is_kept = changed_at(&entry).is_none_or(|at| now.since(at) < resync.keep_old.as_millis());
        if (is_kept && entry.phase() == Phase::Succeeded)
            || journal::is_held(&entry)
            || ctx.is_foreign(&entry.spec.network)
        {
            continue;
        }
        match release(ctx, &entry, swap).await.unwrap_or_else(|failed| Some(failed.outcome)) {
            None => {}
            Some(Outcome::Done) => {
                if let Err(error) = journal::note_time(actuator, &entry, OLD_VOLUME_RELEASED, now).await {
                    tracing::warn!(remediation = entry.metadata.name, "{error}");
                }
            }
            Some(outcome) => tracing::warn!(volume = swap.volume, %outcome, "could not release an old volume"),
        }
    }
}

/// `None` while it has to stay.
async fn release(ctx: &Context, entry: &NodeRemediation, swap: &VolumeSwap) -> Result<Option<Outcome>, Failed> {
    let (actuator, uid) = (&ctx.clients.actuator, entry.uid().unwrap_or_default());
    let volume = cluster::read_volume(actuator, &swap.volume).await?;
    let Some(volume) = volume.filter(|volume| volume.is_retained_by(&uid)) else { return Ok(Some(Outcome::Done)) };
    if entry.phase() == Phase::Failed {
        let claim =
            cluster::read_claim(actuator, &entry.namespace().unwrap_or_default(), &swap.claim.name).await?;
        // One that was put back keeps `Retain`: its owner may not have finished.
        let is_put_back = claim.is_some_and(|claim| claim.volume == swap.volume && !claim.is_terminating);
        return Ok(is_put_back.then_some(Outcome::Done));
    }
    if cluster::read_stop(actuator, &ctx.installation.stop).await? != Stop::Go {
        return Ok(None);
    }
    Ok(Some(volume.stop_retaining(actuator, &uid).await))
}
