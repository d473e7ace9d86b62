//! Reads how full the claims of a namespace are, from the kubelets' metrics in the configured Prometheus.

use std::{sync::Arc, time::Duration};

use mainstay_core::{fleet::DISK_STALE_AFTER, signal::Signal};
use mainstay_net::Client;
use mainstay_telemetry::Query;

use super::{context::Context, observation::wake, queries::connect};

/// The kubelet measures a volume about once a minute.
const EVERY: Duration = Duration::from_secs(30);
/// Blocks that are reserved for root count as used. A claim has several series while it moves, or with two scrape jobs.
const USED: &str = r#"max by (namespace, persistentvolumeclaim) (1 - kubelet_volume_stats_available_bytes{namespace="$namespace"} / kubelet_volume_stats_capacity_bytes{namespace="$namespace"})"#;

/// Queries periodically until it is cancelled.
pub(super) async fn follow(ctx: Arc<Context>, client: Client, namespace: String) {
    let query = Query {
        text: USED.into(),
        namespace,
        target_label: "persistentvolumeclaim".into(),
        signal: Signal::DiskUsedRatio,
        stale_after: DISK_STALE_AFTER,
        timeout: Duration::from_secs(10),
    };
    loop {
        let (targets, claims): (Vec<_>, Vec<_>) = ctx.fleet().list_claims(&query.namespace).into_iter().unzip();
        if !claims.is_empty() {
            match connect(&ctx, &client).await {
                Ok(server) => {
                    let polls = server.ask(&query, &claims, ctx.clock.as_ref()).await;
                    for (target, (_, poll)) in targets.iter().zip(polls) {
                        let touched = ctx.fleet().file_disk(target, &poll, ctx.clock.mono());
                        wake(&ctx, touched);
                    }
                }
                Err(why) => tracing::warn!(why, "could not read the usage of volumes"),
            }
        }
        tokio::time::sleep(EVERY).await;
    }
}
