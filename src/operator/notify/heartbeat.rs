//! The heartbeat for a dead man's switch, which pages when it stops.

use std::{collections::BTreeMap, future::Future, time::Duration};

use tokio::time::{MissedTickBehavior, interval, timeout};

use super::{Delivery, Notice, Notifier, Severity};
use crate::config::Heartbeat;

/// The expiry of a heartbeat in periods, for receivers that support expiry.
const MISSED: u32 = 3;
/// The minimum expiry: another replica needs some twenty seconds to take over from a crashed leader.
const SHORTEST_EXPIRY: Duration = Duration::from_secs(60);

/// Sends a heartbeat from `sender` (the installation) every period while `alive` succeeds, and never returns.
///
/// `alive` fails if it takes longer than one period. Each heartbeat that a sink accepts sets
/// `mainstay_heartbeat_timestamp_seconds`, and without sinks each success of `alive`.
pub async fn heartbeat<F>(notifier: Notifier, config: Heartbeat, sender: String, mut alive: impl FnMut() -> F)
where
    F: Future<Output = Result<(), String>>,
{
    let Heartbeat { every, sinks } = config;
    notifier.metrics.heartbeat_period.set(every.as_secs_f64());
    let started = notifier.environment.timestamp();
    let mut tick = interval(every);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut silent = false;
    loop {
        tick.tick().await;
        let liveness =
            timeout(every, alive()).await.unwrap_or_else(|_| Err("the health check timed out".to_owned()));
        if let Err(why) = &liveness
            && !silent
        {
            tracing::error!(%why, "heartbeat stopped");
        } else if liveness.is_ok() && silent {
            tracing::info!("heartbeat resumed");
        }
        silent = liveness.is_err();
        if silent {
            continue;
        }
        if sinks.is_empty() {
            notifier.metrics.heartbeat.set(notifier.environment.timestamp().as_duration().as_secs_f64());
            continue;
        }
        let notice = Notice {
            dedupe_key: format!("heartbeat/{sender}"),
            title: "Mainstay is working".to_owned(),
            text: "If this signal stops, Mainstay is not monitoring the nodes.".to_owned(),
            labels: BTreeMap::from([("installation".to_owned(), sender.clone())]),
            ..Notice::blank(Severity::Heartbeat, started)
        };
        // Not delivered after more than one period, because a late heartbeat would report an outdated state.
        let expires_after = every.saturating_mul(MISSED).max(SHORTEST_EXPIRY);
        let delivery = notifier.send_within(&sinks, notice, (expires_after, every)).await;
        if delivery == Ok(Delivery::Delivered) {
            notifier.metrics.heartbeat.set(notifier.environment.timestamp().as_duration().as_secs_f64());
        }
    }
}
