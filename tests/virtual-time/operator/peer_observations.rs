//! Nodes that one replica of Mainstay cannot reach, but the other one can.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use mainstay_demo::virtual_time::Interference;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, Scenario, WARM_UP, goes_to, text};

const POD: &str = "full-nodes-1";

/// Starts an operator in a pod like the chart's, at whose address the others reach it.
pub async fn start_in_pod(scenario: &mut Scenario) {
    let name = format!("mainstay-{}", scenario.operators.len());
    let labels = json!({"app.kubernetes.io/name": "mainstay", "app.kubernetes.io/component": "operator"});
    let container =
        json!({"name": "mainstay", "image": "mainstay", "ports": [{"name": "http", "containerPort": 8080}]});
    scenario.fleet.create(json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "mainstay-system", "labels": labels}, "spec": {"containers": [container]}}));
    let address = || scenario.pod(&name)["status"]["podIP"].as_str().map(str::to_owned);
    let address = scenario.wait_for("an address", address).await;
    let routes = scenario.start_operator().routes.clone();
    scenario.fleet.cluster.serve(&address, routes);
}

/// `mainstay-0` leads, and does not reach the pod of this name.
async fn start_two_replicas(unreachable: &'static str) -> Scenario {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    start_in_pod(&mut scenario).await;
    scenario.wait_until_healthy(3).await;
    start_in_pod(&mut scenario).await;
    let api = scenario.fleet.cluster.api.clone();
    scenario.operators[0]
        .intercept(move |request| goes_to(&api, request.uri(), unreachable).then_some(Interference::Drop));
    scenario
}

#[tokio::test(start_paused = true)]
async fn silence_causes_a_restart_only_if_both_replicas_observe_it() {
    let scenario = start_two_replicas(POD).await;
    let why = scenario.wait_until_blocked(FULL_NODES, POD, "Unconfirmed").await;
    assert!(why.contains("replica mainstay-1 reaches the target"), "{why}");
    sleep(WARM_UP).await;
    assert_eq!(scenario.leaders().await, [0]);
    scenario.operators[0].intercept(|_| None);
    scenario.wait_until_healthy(3).await;
    scenario.assert_removed(&[]);

    // The new pod has another address.
    let address = text(&scenario.pod(POD)["status"]["podIP"]).to_owned();
    for operator in &scenario.operators {
        let address = address.clone();
        operator.intercept(move |request| (request.uri().host() == Some(&address)).then_some(Interference::Drop));
    }
    scenario.wait_until_restarted(POD).await;
    scenario.wait_until_healthy(3).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn ready_replica_that_does_not_report_blocks_a_restart_until_it_is_replaced() {
    let mut scenario = start_two_replicas("mainstay-1").await;
    scenario.hang(POD);
    let why = scenario.wait_until_blocked(FULL_NODES, POD, "Unconfirmed").await;
    assert!(why.contains("replica mainstay-1 does not report"), "{why}");
    sleep(WARM_UP).await;
    scenario.assert_removed(&[]);

    start_in_pod(&mut scenario).await;
    scenario.operators[1].kill();
    scenario.delete("/api/v1/namespaces/mainstay-system/pods/mainstay-1").await;
    scenario.wait_until_restarted(POD).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

/// A node may fail only a question that a replica without the lead asks once in minutes, and that one has to confirm it.
#[tokio::test(start_paused = true)]
async fn replica_that_is_asked_about_a_node_asks_it_the_rare_questions_in_every_poll() {
    let scenario = start_two_replicas(POD).await;
    scenario.wait_until_blocked(FULL_NODES, POD, "Unconfirmed").await;
    let (api, asked) = (scenario.fleet.cluster.api.clone(), Arc::new(Mutex::new(Vec::new())));
    let noted = Arc::clone(&asked);
    scenario.operators[1].intercept(move |request| {
        if request.uri().path() == "/abci_info" {
            noted.lock().expect("no panic").push(goes_to(&api, request.uri(), POD));
        }
        None
    });
    sleep(Duration::from_secs(60)).await;
    let (of_pod, of_others): (Vec<bool>, Vec<bool>) = asked.lock().expect("no panic").iter().partition(|is| **is);
    assert!(of_pod.len() >= 10 && of_others.len() <= 4, "{} and {}", of_pod.len(), of_others.len());
}
