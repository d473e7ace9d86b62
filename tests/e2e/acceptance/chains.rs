//! The chains that the scenarios share. The first that needs one starts it, and it runs for as long as the cluster.

use std::{fs::File, path::PathBuf};

use mainstay_test_support::cluster::control::{cluster, get, state, wait_for};
use serde_json::{Value, json};

use crate::cluster::failover::chain::head;

/// With one validator, a block would be final before those that join have voted.
pub const HUB: Chain = Chain { name: "hub", kind: "cometbft", validators: 2 };
pub const SOURCE: Chain = Chain { name: "source", kind: "wasmd", validators: 1 };
pub const DESTINATION: Chain = Chain { name: "destination", kind: "wasmd", validators: 1 };

#[derive(Clone, Copy)]
pub struct Chain {
    /// Its id and its namespace.
    pub name: &'static str,
    pub kind: &'static str,
    validators: usize,
}

/// Starts the `StatefulSets` `val` and `full` in a namespace. A block takes two seconds, unless `more` says otherwise.
pub fn start_nodes(namespace: &str, kind: &str, validators: usize, full_nodes: usize, more: &[&str]) {
    let counts = [format!("--validators={validators}"), format!("--full-nodes={full_nodes}")];
    let up =
        ["chain", "up", "--namespace", namespace, "--kind", kind, "--block-time=2000", &counts[0], &counts[1]];
    cluster(&[&up, more].concat()).expect("nodes");
}

pub fn describe_network(name: &str, chain_id: &str, namespace: &str) -> Value {
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": name},
        "spec": {"family": "CometBFT", "chainId": chain_id, "blockTime": "2s", "allowedNamespaces": [namespace]}})
}

impl Chain {
    /// Excludes the processes of other scenarios until it is dropped.
    pub fn lock(self) -> File {
        let file = File::create(state().join(format!("{}.lock", self.name))).expect("a file");
        file.lock().expect("a lock");
        file
    }

    pub fn start_once(self) {
        let _lock = self.lock();
        if !self.home().exists() {
            start_nodes(self.name, self.kind, self.validators, 0, &[]);
        }
    }

    /// That of its first validator.
    pub fn home(self) -> PathBuf {
        state().join("chains").join(self.name).join("val-0")
    }

    pub fn address(self, validator: usize) -> String {
        let pod = format!("val-{validator}");
        wait_for("an address", || get(&["-n", self.name, "pod", &pod])["status"]["podIP"].as_str().map(Into::into))
    }

    pub fn head(self) -> u64 {
        wait_for("a head", || head((&self.address(0), 26657)))
    }

    pub fn wait_for_blocks(self, count: u64) {
        let goal = self.head() + count;
        wait_for(&format!("block {goal} of {}", self.name), || (self.head() >= goal).then_some(()));
    }

    /// Each scenario has a Network of its own, and so its own locks and budgets. The chain's validators are its references.
    pub fn describe_network(self, name: &str, namespace: &str) -> Value {
        let reference = |index| json!({"name": format!("val-{index}"), "url": format!("http://{}:26657", self.address(index))});
        let mut network = describe_network(name, self.name, namespace);
        network["spec"]["references"] = (0..self.validators).map(reference).collect();
        network
    }
}
