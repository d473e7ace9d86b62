//! Fleets of simulated nodes in a virtual cluster, under the shipped presets.

use std::time::Duration;

use mainstay_apiserver::Object;
use mainstay_demo::virtual_time::{SINK, VirtualCluster};
use serde_json::{Value, json};

use crate::wait::eventually;

pub const NAMESPACE: &str = "chain";
pub const NETWORK: &str = "cosmos";
/// Also the default of a Network's `blockTime`.
pub const BLOCK_TIME: Duration = Duration::from_secs(6);

/// A cluster with three Kubernetes nodes and a `CometBFT` network. No operator runs yet.
pub struct Fleet {
    pub cluster: VirtualCluster,
}

/// Pods `NAME-0` and following. Those of the name `validators` vote.
pub fn stateful_set(name: &str, replicas: usize) -> Value {
    let container =
        json!({"name": "node", "image": "simulated", "ports": [{"name": "rpc", "containerPort": 26657}]});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"replicas": replicas, "podManagementPolicy": "Parallel", "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}}})
}

/// A policy in mode `Enforce` for the pods of [`stateful_set`]. It leaves every rule and time to the preset.
pub fn policy(name: &str, role: &str) -> Value {
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"network": NETWORK, "role": role, "selector": {"matchLabels": {"app": name}}, "mode": "Enforce",
            "notify": [SINK]}})
}

impl Fleet {
    /// Without pods or policies.
    pub fn new(seed: u64) -> Self {
        let cluster = VirtualCluster::new(seed).unwrap();
        cluster.machines.set_block_time(BLOCK_TIME);
        let fleet = Self { cluster };
        fleet.create(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}));
        for name in ["machine-1", "machine-2", "machine-3"] {
            fleet.create(json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}));
        }
        fleet.create(
            json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": NETWORK},
            "spec": {"family": "CometBFT", "chainId": "demo-1", "allowedNamespaces": [NAMESPACE]}}),
        );
        fleet
    }

    pub fn create(&self, object: Value) {
        self.cluster.create(object).unwrap();
    }

    /// Adds [`stateful_set`] and [`policy`].
    pub fn add(&self, name: &str, role: &str, replicas: usize) {
        self.create(stateful_set(name, replicas));
        self.create(policy(name, role));
    }

    /// Mainstay's objects of a kind, such as `noderemediations`.
    pub fn list(&self, plural: &str) -> Vec<Object> {
        self.cluster.api.list("mainstay.dev", "v1alpha1", plural)
    }

    pub fn pods(&self) -> Vec<Object> {
        self.cluster.api.list("", "v1", "pods")
    }

    /// How many targets the policies report as healthy.
    pub fn count_healthy(&self) -> u64 {
        self.list("nodehealthpolicies")
            .iter()
            .filter_map(|policy| policy["status"]["counts"]["healthy"].as_u64())
            .sum()
    }

    pub async fn wait_until_healthy(&self, targets: u64) {
        eventually(&format!("{targets} targets are healthy"), async || {
            let policies =
                || json!(self.list("nodehealthpolicies").iter().map(|of| &of["status"]).collect::<Vec<_>>());
            (self.count_healthy() == targets).then_some(()).ok_or_else(policies)
        })
        .await;
    }
}
