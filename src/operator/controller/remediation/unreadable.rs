//! Ends remediations that a later version left behind: their locks would otherwise block the network for ever, and their
//! finalizers the deletion of their namespace.

use mainstay_core::{
    plan::{Step, ledger},
    remediation::LANDS_WITHIN,
    signal::Server,
};
use mainstay_resources::Phase;

use super::Error;
use crate::{
    cluster::{journal, unreadable},
    controller::context::Context,
};

/// How long one without a deadline may last (milliseconds): a step is approved or withdrawn within this time.
const UNDATED: u64 = 24 * 3_600_000;

/// Ends those past their deadline.
pub async fn sweep(ctx: &Context) {
    for object in ctx.stores.remediations.invalid() {
        if let Err(error) = end(ctx, &object.key.namespace, &object.key.name).await {
            tracing::warn!(remediation = object.key.name, %error, "could not end a remediation of a later version");
        }
    }
}

async fn end(ctx: &Context, namespace: &str, name: &str) -> Result<(), Error> {
    let (actuator, now) = (&ctx.clients.actuator, ctx.now().server);
    let Some(found) = unreadable::read(actuator, namespace, name).await? else { return Ok(()) };
    if !journal::holds(found.metadata()) || ctx.is_foreign(&found.network) {
        return Ok(());
    }
    let born = found.metadata().creation_timestamp.as_ref().map_or(0, |time| time.0.as_millisecond());
    let deadline = found.deadline.unwrap_or_else(|| Server(born).plus(UNDATED));
    if now < deadline.plus(LANDS_WITHIN.unsigned_abs()) {
        return Ok(());
    }
    let metadata = if found.phase.is_some_and(Phase::is_final) {
        found.metadata().clone()
    } else {
        let message = "a later version of Mainstay began this step and did not end it; its outcome is unknown";
        unreadable::fail(actuator, &found, message).await?
    };
    let uid = found.metadata().uid.clone().unwrap_or_default();
    let claim = ledger::Claim {
        remediation: &uid,
        policy: &found.policy,
        slot: &found.slot,
        attempt: 0,
        // Counts only for steps without a lock.
        step: Step::Restart,
        acted_at: None,
    };
    // It may have acted, so its budget stays spent.
    let release = |record: &_| Ok::<_, std::convert::Infallible>(ledger::release(record, &claim, true, false));
    ctx.swap_ledger(&found.network, release).await?;
    journal::let_go(actuator, &metadata).await?;
    tracing::warn!(remediation = name, namespace, "ended a remediation that a later version left behind");
    Ok(())
}
