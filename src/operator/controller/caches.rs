//! The watch caches that all controllers share.

use tokio::task::JoinSet;

use super::{
    context::{FailoverStores, Stores},
    operator::named,
};
use crate::cluster::watch::{Kind, Store, WatchEnv, watch};

/// Starts the watches: one stream per kind and namespace feeds one shared cache.
pub fn watch_all(
    env: &WatchEnv,
    namespaces: &[String],
    failover: bool,
    tasks: &mut JoinSet<&'static str>,
) -> Stores {
    Stores {
        networks: start(env, "networks", &[], tasks),
        policies: start(env, "nodehealthpolicies", namespaces, tasks),
        remediations: start(env, "noderemediations", namespaces, tasks),
        pods: start(env, "pods", namespaces, tasks),
        failover: failover.then(|| FailoverStores {
            groups: start(env, "failovergroups", namespaces, tasks),
            identities: start(env, "signingidentities", &[], tasks),
            orders: start(env, "signingorders", namespaces, tasks),
        }),
    }
}

fn start<K: Kind>(
    env: &WatchEnv,
    plural: &'static str,
    namespaces: &[String],
    tasks: &mut JoinSet<&'static str>,
) -> Store<K> {
    let (store, feed) = watch(env, plural, namespaces);
    tasks.spawn(named(plural, feed));
    store
}
