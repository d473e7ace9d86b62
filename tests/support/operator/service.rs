//! Full nodes behind a Service.

use serde_json::{Value, json};

use super::scenario::{FULL_NODES, Scenario, text};
use crate::fleet::{NAMESPACE, policy, stateful_set};

/// The label, and the readiness gate.
pub const IN_ROTATION: &str = "mainstay.dev/in-rotation";

/// The ready endpoints of the Service.
pub fn serving(scenario: &Scenario) -> Vec<String> {
    let slices = scenario.fleet.cluster.api.list("discovery.k8s.io", "v1", "endpointslices");
    let endpoints = slices.iter().flat_map(|slice| slice["endpoints"].as_array().into_iter().flatten());
    let ready = endpoints.filter(|endpoint| endpoint["conditions"]["ready"] == true);
    ready.map(|endpoint| text(&endpoint["targetRef"]["name"]).to_owned()).collect()
}

/// All pods serve before they have a policy.
pub async fn start(nodes: Value, selector: &Value) -> Scenario {
    let mut scenario = Scenario::empty();
    let replicas: usize = serde_json::from_value(nodes["spec"]["replicas"].clone()).expect("a number");
    scenario.fleet.create(nodes);
    scenario.fleet.create(
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "rpc", "namespace": NAMESPACE},
        "spec": {"selector": selector, "ports": [{"name": "rpc", "port": 26657}]}}),
    );
    scenario.start_operator();
    scenario.wait_until("all endpoints", || serving(&scenario).len() == replicas).await;
    scenario.fleet.create(policy(FULL_NODES, "FullNode"));
    scenario.wait_until_healthy(replicas).await;
    scenario
}

/// Three full nodes behind a Service that selects by the label.
pub async fn start_with_label() -> Scenario {
    start_behind_service(3).await
}

pub async fn start_behind_service(replicas: usize) -> Scenario {
    let (mut nodes, labels) =
        (stateful_set(FULL_NODES, replicas), json!({"app": FULL_NODES, IN_ROTATION: "true"}));
    nodes["spec"]["template"]["metadata"]["labels"] = labels.clone();
    start(nodes, &labels).await
}
