//! The gauges about Mainstay itself that are computed at each scrape.

use std::{sync::Arc, time::Duration};

use mainstay_core::{health::HealthState, plan::Step};

use super::context::{Context, Stores};
use crate::server;

pub fn register(ctx: &Arc<Context>) {
    // Begin at 0, so that the first failure is an increase.
    for step in Step::ALL.map(Step::name) {
        drop(ctx.metrics.remediations.get_or_create(&server::ActionResult { action: step, result: "failed" }));
    }
    let weak = Arc::downgrade(ctx);
    ctx.metrics.before_scrape(move |metrics| {
        let Some(ctx) = weak.upgrade() else { return };
        let counts = ctx.fleet().health_states();
        for kind in HealthState::ALL {
            let count = i64::from(counts.get(&kind).copied().unwrap_or(0));
            metrics.targets.get_or_create(&server::HealthLabel { verdict: kind.name() }).set(count);
        }
        let now = ctx.clock.mono();
        let queues = &ctx.queues;
        let oldest = [
            queues.policies.oldest(now),
            queues.remediations.oldest(now),
            queues.networks.oldest(now),
            queues.gates.oldest(now),
            queues.groups.oldest(now),
        ];
        metrics.oldest_reconcile.set(seconds(oldest.into_iter().max().unwrap_or(0)));
        let Stores { pods, networks, policies, remediations, .. } = &ctx.stores;
        let kinds = [pods.kind(), networks.kind(), policies.kind(), remediations.kind()];
        let ages = [pods.age(now), networks.age(now), policies.age(now), remediations.age(now)];
        for (kind, age) in kinds.into_iter().zip(ages) {
            if let Some(age) = age {
                metrics.cache_age.get_or_create(&server::CacheKind { kind }).set(seconds(age));
            }
        }
    });
}

fn seconds(millis: u64) -> f64 {
    Duration::from_millis(millis).as_secs_f64()
}
