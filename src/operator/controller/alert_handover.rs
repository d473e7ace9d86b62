//! The leader stores which alerts are active, so that the next leader sends none again, and each gets its end.

use std::{sync::Arc, time::Duration};

use mainstay_core::cause::Cause;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{context::Context, uninstall};
use crate::{
    cluster::{Failed, active_alerts::AlertList, watch::Key},
    notify::StoredAlert,
};

/// Interval of the check for an uninstall. No request is sent while no alert is active.
const EVERY: Duration = Duration::from_secs(5);
/// The interval after a failure. A chart of an earlier release has no such `ConfigMap`.
const RETRY: Duration = Duration::from_secs(30);

/// So long the list waits for the sinks to accept a new alert, so that one write says both.
const ACCEPTED_WITHIN: Duration = Duration::from_secs(1);

/// What decides whether a sink gets an alert again. A changed text is not worth a write.
type Outline = Vec<(String, [Vec<String>; 2], Option<Cause>, bool)>;

/// Runs until `stop`.
pub(super) async fn follow(ctx: Arc<Context>, stop: CancellationToken) {
    let list = AlertList::new(&ctx.clients.actuator, &ctx.installation.namespace, &ctx.installation.lease());
    let (mut stored, mut uninstalling) = (None, false);
    ctx.notifier.expect_inheritance();
    loop {
        let mut pause = EVERY;
        if !ctx.alerts() || ctx.notifier.awaits_inheritance() {
            stored = None;
        }
        if !ctx.alerts() {
            ctx.notifier.expect_inheritance();
        } else if ctx.leads()
            && ctx.stores.waiting().is_none()
            && let Err(error) = update(&ctx, &list, &mut stored, &mut uninstalling).await
        {
            tracing::warn!("{error}");
            ctx.notifier.inherit(Vec::new());
            pause = RETRY;
        }
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = ctx.notifier.alerts_changed() => {}
            () = sleep(pause) => {}
        }
    }
}

/// `stored`: what the list has; `None` until this leader has read it.
async fn update(
    ctx: &Context,
    list: &AlertList,
    stored: &mut Option<Outline>,
    uninstalling: &mut bool,
) -> Result<(), Failed> {
    if stored.as_ref().is_some_and(Vec::is_empty) && !*uninstalling && ctx.notifier.active().is_empty() {
        return Ok(());
    }
    let listed = list.read().await?;
    if stored.is_none() {
        let alerts: Vec<StoredAlert> =
            listed.lines.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        *stored = Some(outline(&alerts));
        ctx.notifier.inherit(alerts.clone());
        for alert in &alerts {
            wake_owner(ctx, &alert.owner);
        }
    }
    let now = ctx.now();
    *uninstalling = uninstall::is_under_way(listed.uninstalled_at, now.server);
    ctx.notifier.set_uninstalling(*uninstalling, now.wall.timestamp());
    if Some(outline(&ctx.notifier.active())) != *stored {
        let _ = timeout(ACCEPTED_WITHIN, ctx.notifier.idle()).await;
    }
    let active = ctx.notifier.active();
    let next = Some(outline(&active));
    if next != *stored && ctx.leads() {
        list.write(active.iter().filter_map(|alert| serde_json::to_string(alert).ok())).await?;
        *stored = next;
    }
    Ok(())
}

fn outline(alerts: &[StoredAlert]) -> Outline {
    let outline = |StoredAlert { sinks, pending, notice, .. }: &StoredAlert| {
        (notice.dedupe_key.clone(), [sinks.clone(), pending.clone()], notice.cause, notice.can_wait)
    };
    alerts.iter().map(outline).collect()
}

/// The reconciler of an object that is gone ends its alerts.
fn wake_owner(ctx: &Context, owner: &str) {
    let (queues, now) = (&ctx.queues, ctx.clock.mono());
    match owner.split('/').collect::<Vec<_>>()[..] {
        ["policy", namespace, name] => queues.policies.push(Key::new(namespace, name), now),
        ["group", namespace, name] if ctx.stores.failover.is_some() => {
            queues.groups.push(Key::new(namespace, name), now);
        }
        ["group", ..] => ctx.notifier.end_all(owner, ctx.now().wall.timestamp()),
        ["network", name] => queues.networks.push(name.into(), now),
        _ => {}
    }
}
