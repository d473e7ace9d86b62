//! Objects for the tests of the fleet state.

use std::sync::Arc;

use mainstay_resources::{DecodeStrictly, Family, Network, NodeHealthPolicy};
use serde_json::{Value, json};

use crate::{
    fleet::Fleet,
    pod::PodView,
    policy::Key,
    policy::{NetworkPlan, Policy, validate, validate_network},
    signal::{Mono, Now, Server, Wall},
    snapshot::PolicySnapshot,
};

pub fn network(name: &str, family: &str, admits: &[&str]) -> NetworkPlan {
    let network = json!({"apiVersion": "", "kind": "Network", "metadata": {"name": name, "uid": name},
        "spec": {"family": family, "chainId": "x", "allowedNamespaces": admits}});
    validate_network(&Network::decode_strictly(network).unwrap()).unwrap()
}

/// For full nodes of the network `net` with the label `app: x`, in the namespace `n`, and with `more` in its spec.
pub fn policy(name: &str, family: Family, more: &Value) -> Policy {
    let mut spec = json!({"network": "net", "role": "FullNode", "selector": {"matchLabels": {"app": "x"}}});
    spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let policy = json!({"apiVersion": "", "kind": "NodeHealthPolicy",
        "metadata": {"name": name, "namespace": "n", "uid": name}, "spec": spec});
    validate(&NodeHealthPolicy::decode_strictly(policy).unwrap(), family).unwrap()
}

// Inline, so that its decoder is compiled with the test that calls it, without optimisation.
#[inline]
pub fn pod(namespace: &str, uid: &str, app: &str) -> Arc<PodView> {
    let pod = json!({"metadata": {"name": uid, "namespace": namespace, "uid": uid, "labels": {"app": app}},
        "spec": {"containers": []}, "status": {"phase": "Running"}});
    Arc::new(serde_json::from_value(pod).unwrap())
}

impl Fleet {
    /// With an empty journal.
    pub fn snapshot(&self, key: &Key, mono: Mono, server: Server) -> Option<PolicySnapshot> {
        PolicySnapshot::take(self, key, &[], Now { mono, wall: Wall(server.0), server })
    }
}
