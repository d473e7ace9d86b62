//! Nodes that do not answer because they start, or because the policy names the wrong port.

use axum::{Json, Router};
use mainstay_demo::virtual_time::Interference;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, MINUTE, PODS, REACTION, RULE_FOR, SECOND, SEVERAL_EVALUATIONS, Scenario, goes_to, text,
};

const POD: &str = "full-nodes-0";

fn close_port(scenario: &Scenario) {
    let api = scenario.fleet.cluster.api.clone();
    scenario.operators[0]
        .intercept(move |request| goes_to(&api, request.uri(), POD).then_some(Interference::Refuse));
}

#[tokio::test(start_paused = true)]
async fn node_that_has_not_opened_its_port_since_its_start_is_not_restarted() {
    let scenario = Scenario::of_full_nodes(2, &json!({})).await;
    close_port(&scenario);
    scenario.delete(&format!("{PODS}/{POD}")).await;
    scenario.wait_until_blocked(FULL_NODES, POD, "Starting").await;
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.operators[0].intercept(|_| None);
    scenario.wait_until_healthy(2).await;
    scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn silence_of_a_long_start_does_not_count_for_a_hang_right_after_it() {
    for answers_for in [0, 5] {
        let scenario = Scenario::of_full_nodes(3, &json!({})).await;
        close_port(&scenario);
        scenario.delete(&format!("{PODS}/{POD}")).await;
        sleep(8 * MINUTE).await;
        scenario.operators[0].intercept(|_| None);
        sleep(answers_for * SECOND).await;
        scenario.hang(POD);
        sleep(RULE_FOR.saturating_sub(15 * SECOND)).await;
        scenario.assert_removed(&[]);
        sleep(15 * SECOND + REACTION).await;
        scenario.assert_removed(&[POD]);
    }
}

#[tokio::test(start_paused = true)]
async fn node_that_closes_its_port_after_its_start_is_restarted() {
    let scenario = Scenario::of_full_nodes(2, &json!({})).await;
    close_port(&scenario);
    scenario.wait_for_phase(POD, "restart", "Verifying").await;
}

#[tokio::test(start_paused = true)]
async fn pod_whose_port_has_never_answered_is_not_restarted() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(1, &json!({}));
    scenario.add_observed_validators();
    scenario.start_operator();
    close_port(&scenario);
    let message = scenario.wait_until_blocked(FULL_NODES, POD, "NeverAnswered").await;
    assert!(message.contains("check the port"), "{message}");
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn pod_with_another_api_at_its_port_is_not_healthy() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(1, &json!({}));
    let address = || scenario.pod(POD)["status"]["podIP"].as_str().map(str::to_owned);
    let unknown = json!({"jsonrpc": "2.0", "id": 1, "error": {"code": -32601, "message": "Method not found"}});
    let routes = Router::new().fallback(async move || Json(unknown));
    scenario.fleet.cluster.serve(&scenario.wait_for("an address", address).await, routes);
    scenario.start_operator();
    sleep(SEVERAL_EVALUATIONS).await;
    let target = scenario.target(FULL_NODES, POD);
    assert_eq!(target["verdict"], "Unknown");
    assert!(text(&target["evidence"]).contains("check the family and the port"), "{target}");
}
