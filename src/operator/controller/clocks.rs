//! Compares the clocks of the API servers and this machine, on every replica. A difference is reported and blocks nothing.

use std::{sync::Arc, time::Duration};

use tokio_util::sync::CancellationToken;

use crate::{cluster::clients::Skew, server};

use super::{context::Context, operator::rest, report};

const EVERY: Duration = Duration::from_secs(10);

/// Runs until `stop`.
pub(super) async fn follow(ctx: Arc<Context>, stop: CancellationToken) {
    let mut reported = Skew::default().reason();
    loop {
        let now = ctx.now();
        let skew = ctx.clients.server.compare(now);
        if skew.reason() != reported {
            reported = skew.reason();
            if skew.is_any() {
                tracing::warn!(reason = reported.name(), "clocks differ: {}", skew.message());
            } else {
                tracing::info!("the clocks of the API servers and of this machine agree again");
            }
        }
        if ctx.leads() {
            report::clocks(&ctx, skew, now);
        } else if !ctx.alerts() {
            // Drops alerts that a reconcile added after another replica took over.
            ctx.notifier.hand_over();
        }
        let machine = now.wall.0.saturating_sub(now.server.0);
        for (clock, by) in [("api_server", skew.servers.unwrap_or(0)), ("machine", machine)] {
            let seconds = Duration::from_millis(by.unsigned_abs()).as_secs_f64();
            ctx.metrics.clock_difference.get_or_create(&server::Clock { clock }).set(seconds);
        }
        rest(EVERY, &stop).await;
    }
}
