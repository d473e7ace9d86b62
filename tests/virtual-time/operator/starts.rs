//! Nodes that do not answer because they start, or because the policy names the wrong port.

use std::time::Duration;

use axum::{Json, Router};
use mainstay_demo::virtual_time::Interference;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, MINUTE, PODS, REACTION, RULE_FOR, SECOND, SEVERAL_EVALUATIONS, Scenario, goes_to, text,
};

const POD: &str = "full-nodes-0";

fn close_port(scenario: &Scenario) {
    intercept_polls(scenario, POD, || Some(Interference::Refuse));
}

fn intercept_polls(scenario: &Scenario, pod: &'static str, interference: fn() -> Option<Interference>) {
    let (api, operator) = (scenario.fleet.cluster.api.clone(), scenario.operators.last().expect("an operator"));
    operator.intercept(move |request| interference().filter(|_| goes_to(&api, request.uri(), pod)));
}

/// Replaces a pod with one that opens its port after this time.
async fn start_slowly(
    scenario: &Scenario,
    pod: &'static str,
    time: Duration,
    meanwhile: fn() -> Option<Interference>,
) {
    intercept_polls(scenario, pod, meanwhile);
    scenario.delete(&format!("{PODS}/{pod}")).await;
    sleep(time).await;
    intercept_polls(scenario, pod, || None);
}

async fn assert_restart_between(scenario: &Scenario, pod: &str, earliest: Duration, latest: Duration) {
    sleep(earliest).await;
    scenario.assert_removed(&[]);
    sleep(latest.saturating_sub(earliest)).await;
    scenario.assert_removed(&[pod]);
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
    for meanwhile in [|| Some(Interference::Refuse), || Some(Interference::Drop)] {
        for answers_for in [0, 5] {
            let scenario = Scenario::of_full_nodes(3, &json!({})).await;
            start_slowly(&scenario, POD, 8 * MINUTE, meanwhile).await;
            sleep(answers_for * SECOND).await;
            scenario.hang(POD);
            assert_restart_between(&scenario, POD, RULE_FOR.saturating_sub(REACTION), RULE_FOR + REACTION).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn next_leader_does_not_count_the_silence_of_a_long_start_either() {
    for answers_for in [0, 5] {
        let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
        start_slowly(&scenario, POD, 8 * MINUTE, || Some(Interference::Refuse)).await;
        sleep(answers_for * SECOND).await;
        scenario.hang(POD);
        sleep(MINUTE).await;
        scenario.operators[0].kill();
        scenario.start_operator();
        assert_restart_between(&scenario, POD, RULE_FOR.saturating_sub(MINUTE + REACTION), RULE_FOR + MINUTE)
            .await;
    }
}

#[tokio::test(start_paused = true)]
async fn validator_that_has_missed_blocks_in_its_start_has_30_s_to_answer() {
    let (scenario, pod) = (Scenario::of_full_nodes(3, &json!({})).await, "validators-0");
    scenario.fleet.add("validators", "Validator", 4);
    scenario.edit_policy("validators", &json!({"guard": {"warmUp": "30s"}})).await;
    sleep(8 * MINUTE).await;
    scenario.keep_hanging(&["validators-0"]);
    start_slowly(&scenario, pod, 2 * MINUTE, || Some(Interference::Refuse)).await;
    assert_restart_between(&scenario, pod, 20 * SECOND, 30 * SECOND + REACTION).await;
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
