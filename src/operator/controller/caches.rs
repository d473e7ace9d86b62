//! The watch caches that all controllers share.

use tokio::task::JoinSet;

use super::{
    context::{FailoverStores, Stores},
    operator::named,
};
use crate::{
    cluster::watch::{Counters, Scope, StreamEvent, WatchEnv, watch},
    server,
};

pub fn scope(namespaces: &[String]) -> Scope {
    if namespaces.is_empty() { Scope::All } else { Scope::Namespaces(namespaces.to_vec()) }
}

/// Starts the watches: one stream per kind and namespace feeds one shared cache.
pub fn watch_all(env: &WatchEnv, scope: &Scope, failover: bool, essential: &mut JoinSet<&'static str>) -> Stores {
    let (networks, feed_networks) = watch(env, &Scope::All);
    let (policies, feed_policies) = watch(env, scope);
    let (remediations, feed_remediations) = watch(env, scope);
    let (pods, feed_pods) = watch(env, scope);
    essential.spawn(named("watch networks", feed_networks));
    essential.spawn(named("watch policies", feed_policies));
    essential.spawn(named("watch remediations", feed_remediations));
    essential.spawn(named("watch pods", feed_pods));
    let failover = failover.then(|| {
        let (groups, feed_groups) = watch(env, scope);
        let (identities, feed_identities) = watch(env, &Scope::All);
        let (orders, feed_orders) = watch(env, scope);
        essential.spawn(named("watch groups", feed_groups));
        essential.spawn(named("watch identities", feed_identities));
        essential.spawn(named("watch orders", feed_orders));
        FailoverStores { groups, identities, orders }
    });
    Stores { networks, policies, remediations, pods, failover }
}

/// Counts restarted watches.
pub struct CountRestarts(pub server::Metrics);

impl Counters for CountRestarts {
    fn count(&self, kind: &str, what: StreamEvent) {
        // Bounds the label values to the kinds that Mainstay watches.
        let known = [
            "pods",
            "networks",
            "nodehealthpolicies",
            "noderemediations",
            "failovergroups",
            "signingidentities",
            "signingorders",
        ];
        if matches!(what, StreamEvent::Frozen | StreamEvent::Failed | StreamEvent::Listed)
            && let Some(kind) = known.into_iter().find(|known| *known == kind)
        {
            self.0.watch_restarts.get_or_create(&server::WatchKind { kind }).inc();
        }
    }
}
