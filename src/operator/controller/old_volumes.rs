//! Gives the volume that a resync has replaced its reclaim policy back, once `keepOld` is over.
//!
//! After a resync that failed, it is kept until a person decides: it may be the best copy.

use mainstay_core::{plan::Stop, steps::changed_at};
use mainstay_resources::{OLD_VOLUME_RELEASED, Phase};

use super::context::Context;
use crate::cluster::{self, Outcome, journal};

pub(super) async fn sweep(ctx: &Context) {
    let (actuator, now) = (&ctx.clients.actuator, ctx.now().server);
    for entry in ctx.stores.remediations.list() {
        let Some(resync) = entry.spec.action.resync.as_ref().filter(|_| entry.phase() == Phase::Succeeded) else {
            continue;
        };
        let (Some(swap), Some(uid)) = (&resync.snapshot, &entry.metadata.uid) else { continue };
        if entry.metadata.annotations.as_ref().is_some_and(|of| of.contains_key(OLD_VOLUME_RELEASED))
            || changed_at(&entry).is_none_or(|at| now.since(at) < resync.keep_old.as_millis())
            || ctx.is_foreign(&entry.spec.network)
            || cluster::read_stop(actuator, &ctx.installation.stop).await != Ok(Stop::Go)
        {
            continue;
        }
        let outcome = match cluster::read_volume(actuator, &swap.volume).await {
            Ok(Some(volume)) => volume.stop_retaining(actuator, uid).await,
            Ok(None) => Outcome::Done,
            Err(failed) => failed.outcome,
        };
        if outcome != Outcome::Done {
            tracing::warn!(volume = swap.volume, %outcome, "could not release an old volume");
        } else if let Err(error) = journal::note_time(actuator, &entry, OLD_VOLUME_RELEASED, now).await {
            tracing::warn!(remediation = entry.metadata.name, "{error}");
        }
    }
}
