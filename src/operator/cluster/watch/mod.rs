//! Long-lived watches, one for each kind, and their caches.
//!
//! kube's own `watcher` does not list again if the *start* of a watch is refused, resets its backoff with each list, and
//! hides bookmarks, so that a quiet watch looks like a dead one. Its cache replaces an object by an older version of it, and
//! keeps the old version of one that can no longer be read. So this is a separate loop over kube's requests: list, watch,
//! and start again from the list after any doubt.

mod guarded;
mod store;
mod stream;
mod table;
#[cfg(test)]
mod tests;

use std::{future::Future, sync::Arc};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{Client, Resource};
use mainstay_net::Environment;
use serde::de::DeserializeOwned;

pub use store::{Changes, Store};

use super::clients::CacheAge;

pub use mainstay_core::policy::Key;

/// A kind that can be watched.
pub trait Kind: DeserializeOwned + Send + Sync + 'static {
    /// The type that has the API path: the kind itself, except for slim views of a larger type.
    type Served: Resource<DynamicType = ()>;
    /// Whether it is one of Mainstay's own kinds.
    const IS_OURS: bool;

    /// The error begins with the path of the field.
    fn decode(raw: serde_json::Value) -> Result<Self, String>;
}

macro_rules! served_as_themselves {
    ($($kind:ident),*) => {$(
        impl Kind for mainstay_resources::$kind {
            type Served = Self;
            const IS_OURS: bool = true;

            fn decode(raw: serde_json::Value) -> Result<Self, String> {
                mainstay_resources::DecodeStrictly::decode_strictly(raw)
            }
        }
    )*};
}

served_as_themselves!(FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, SigningIdentity, SigningOrder);

/// An object that cannot be read as its type. Other objects are not affected, and its earlier version is dropped from the
/// cache.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Invalid {
    pub key: Key,
    pub uid: String,
    pub resource_version: String,
    /// 0 if the kind has none.
    pub generation: i64,
    pub why: String,
    /// The conditions in its current status.
    pub conditions: Vec<Condition>,
    /// For a policy, the replicas that have shown a signing key.
    pub signers: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All namespaces; also for cluster-scoped kinds.
    All,
    /// These namespaces, with a stream for each.
    Namespaces(Vec<String>),
}

/// The state of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchState {
    /// Nothing was received yet.
    Starting,
    /// The cache follows the API server.
    Live,
    /// The cache does not follow the API server, for this reason: no permission, unknown kind, no answer…
    Waiting(String),
}

/// An event of a stream, for metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StreamEvent {
    /// A complete list was read.
    Listed,
    /// A watch was started.
    Started,
    /// An event changed the cache.
    Applied,
    /// An event was older than the cached object, or the same.
    Stale,
    /// An object could not be read.
    Invalid,
    /// The stream was silent for too long and was closed.
    Frozen,
    /// A list or a watch failed.
    Failed,
}

impl StreamEvent {
    /// The label for metrics.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Listed => "listed",
            Self::Started => "started",
            Self::Applied => "applied",
            Self::Stale => "stale",
            Self::Invalid => "invalid",
            Self::Frozen => "frozen",
            Self::Failed => "failed",
        }
    }
}

/// Counts the events of streams. `kind` is the plural.
pub trait Counters: Send + Sync {
    fn count(&self, kind: &str, what: StreamEvent);
}

impl Counters for () {
    fn count(&self, _kind: &str, _what: StreamEvent) {}
}

/// The dependencies of a watch.
#[derive(Clone)]
pub struct WatchEnv {
    /// A client without retries and without a read timeout: `Clients::watcher`.
    pub client: Client,
    /// Records when a stream was last alive.
    pub cache_age: CacheAge,
    pub process: Environment,
    pub counters: Arc<dyn Counters>,
}

/// Returns the cache of a kind, and the future that must be polled to update it, which never ends.
pub fn watch<K: Kind>(env: &WatchEnv, scope: &Scope) -> (Store<K>, impl Future<Output = ()> + Send + use<K>) {
    let namespaces: Vec<Option<String>> = match scope {
        Scope::All => vec![None],
        Scope::Namespaces(names) => {
            let mut names = names.clone();
            names.sort_unstable();
            names.dedup();
            names.into_iter().map(Some).collect()
        }
    };
    let store = Store::new(kind::<K>(), &namespaces, env.cache_age.clone());
    let streams: Vec<_> = namespaces
        .into_iter()
        .enumerate()
        .map(|(index, namespace)| stream::Stream::new(env, &store, index, namespace.as_deref()).run())
        .collect();
    (store, async move {
        futures::future::join_all(streams).await;
    })
}

/// The plural of a kind, which identifies it in metrics and cache ages.
fn kind<K: Kind>() -> String {
    K::Served::plural(&()).into_owned()
}
