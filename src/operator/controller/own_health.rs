//! The health of Mainstay itself.

use std::{sync::Arc, time::Duration};

use tokio_util::sync::CancellationToken;

use super::{context::Context, operator::rest};
use crate::server::Gate;

/// Whether Mainstay works: the heartbeat stops when this replica's data is outdated or no replica could act.
pub fn works(ctx: &Context) -> Result<(), String> {
    if !ctx.lead.is_led(ctx.clock.mono()) {
        return Err("no replica holds the leader lease: nothing is repaired".into());
    }
    if !ctx.own_facts().schema_current {
        return Err("the CRDs are not read yet (see /readyz), or older than this operator (upgrade them)".into());
    }
    if let Some(kind) = ctx.stores.find_unlisted_kind() {
        return Err(format!("the {kind} are not listed yet: /readyz says why"));
    }
    let age = ctx.own_facts().cache_age;
    if age > 120_000 {
        return Err(format!("the pod cache was not updated for {} s", age / 1000));
    }
    Ok(())
}

/// Waits up to ten seconds for the first reads, so that a normal start neither logs an error nor skips a heartbeat.
pub async fn started(ctx: &Context) {
    for _ in (0..100).take_while(|_| works(ctx).is_err()) {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Keeps the readiness of the caches and `/heartbeat` current.
pub async fn follow(ctx: Arc<Context>, gate: Gate, heartbeat: Gate, stop: CancellationToken) {
    loop {
        match ctx.stores.waiting() {
            None => gate.ready(),
            Some(what) => gate.waiting(what),
        }
        match works(&ctx) {
            Err(why) => heartbeat.waiting(why),
            // Earlier than the heartbeat for sinks, so that witnesses alert within two minutes.
            Ok(()) if ctx.own_facts().cache_age > 60_000 => heartbeat.waiting("the API server"),
            Ok(()) => heartbeat.ready(),
        }
        rest(Duration::from_secs(1), &stop).await;
    }
}
