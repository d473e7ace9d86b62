//! Long-lived watches, one for each kind and namespace, and their caches.
//!
//! kube's `watcher` lists and watches ([`stream`]). Its `reflector` is not used: that store lists in a random order, which
//! seeded drills cannot repeat, and it serves one namespace or all, but not several.

mod raw;
mod store;
mod stream;
#[cfg(test)]
mod tests;

use std::future::Future;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{Client, Resource};
use mainstay_net::Environment;
use prometheus_client::metrics::{counter::Counter, family::Family};
use serde_json::Value;

pub use store::{Changes, Store};

use crate::server::WatchKind;

pub use mainstay_core::policy::Key;

/// A kind that can be watched.
pub trait Kind: Sized + Send + Sync + 'static {
    /// The type that has the API path: the kind itself, except for slim views of a larger type.
    type Served: Resource<DynamicType = ()>;

    /// The error begins with the path of the field.
    fn decode(json: &str) -> Result<Self, String>;
}

macro_rules! served_as_themselves {
    ($($kind:ident),*) => {$(
        impl Kind for mainstay_resources::$kind {
            type Served = Self;

            fn decode(json: &str) -> Result<Self, String> {
                mainstay_resources::DecodeStrictly::decode_strictly(parse_own(json)?)
            }
        }
    )*};
}

served_as_themselves!(FailoverGroup, Network, NodeHealthPolicy, NodeRemediation, SigningIdentity, SigningOrder);

/// Leaves out `managedFields`, which are often the largest part of an object. Only those of a Network are read, to tell a
/// written limit from a default.
fn parse_own(json: &str) -> Result<Value, String> {
    let mut object: Value = serde_json::from_str(json).map_err(|error| error.to_string())?;
    if object["kind"] != "Network"
        && let Some(metadata) = object["metadata"].as_object_mut()
    {
        metadata.remove("managedFields");
    }
    Ok(object)
}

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

/// The dependencies of a watch.
#[derive(Clone)]
pub struct WatchEnv {
    /// A client without retries and without a read timeout: `Clients::watcher`.
    pub client: Client,
    pub process: Environment,
    /// Counts each list, each failure and each watch that was cut.
    pub restarts: Family<WatchKind, Counter>,
}

/// Returns the cache of a kind, and the future that must be polled to update it, which never ends. `plural` names the kind
/// in metrics and messages. Without `namespaces`, it watches the whole cluster.
pub fn watch<K: Kind>(
    env: &WatchEnv,
    plural: &'static str,
    namespaces: &[String],
) -> (Store<K>, impl Future<Output = ()> + Send + use<K>) {
    let store = Store::new(plural, namespaces);
    let stream = |namespace| stream::Stream { env: env.clone(), store: store.clone(), namespace }.run();
    let streams = futures::future::join_all(store.namespaces().into_iter().map(stream));
    (store, async { drop(streams.await) })
}
