//! Where and under which names Mainstay is installed.

use mainstay_core::pod::PodView;

use crate::cluster::StopRef;

pub struct Installation {
    /// `namespace/name`.
    pub name: String,
    /// The watched namespaces; empty means all.
    pub namespaces: Vec<String>,
    /// The namespace that Mainstay runs in.
    pub namespace: String,
    /// The pod of this process, if any: distinguishes it from the other replicas.
    pub pod: String,
    pub stop: StopRef,
    pub shards: Shards,
    /// Name of the admission policy that makes approvers use their own name.
    pub approval_policy: String,
    /// The chart's warning about permissions without bounds.
    pub unbounded: Option<String>,
}

/// Each shard is a group of replicas with a lease of its own.
#[derive(Clone, Debug)]
pub struct Shards {
    /// `None`: the default shard, which has every network without the label of another one.
    pub own: Option<String>,
    pub all: Vec<String>,
}

impl Shards {
    /// A name that differs between shards.
    pub fn qualified(&self, name: &str) -> String {
        self.own.as_ref().map_or_else(|| name.to_owned(), |shard| format!("{name}-shard-{shard}"))
    }
}

impl Installation {
    /// The name of this shard's lease.
    pub fn lease(&self) -> String {
        self.shards.qualified(self.name.rsplit('/').next().unwrap_or_default())
    }

    /// Whether this installation watches any of these namespaces.
    pub fn looks_after_any(&self, namespaces: &[String]) -> bool {
        self.namespaces.is_empty() || namespaces.iter().any(|namespace| self.namespaces.contains(namespace))
    }

    /// Whether a pod belongs to Mainstay or to the cluster's own components.
    pub fn is_protected(&self, pod: &PodView) -> bool {
        pod.namespace == "kube-system"
            || (pod.namespace == self.namespace
                && pod.labels.get("app.kubernetes.io/name").is_some_and(|name| name == "mainstay"))
    }
}
