//! Ports and block times that are left out are learned, and written ones that contradict the pods are reported.

use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::{NETWORK, stateful_set};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, MINUTE, RULE_FOR, SECOND, SEVERAL_EVALUATIONS, Scenario, WARM_UP, condition, goes_to, policy_with,
    text,
};

const RPC: u16 = 36657;
const SIGNER: u16 = 36659;

/// Two nodes that answer only at `RPC`.
fn start_at_unusual_port(fields: &Value) -> Scenario {
    let (mut scenario, mut nodes) = (Scenario::empty(), stateful_set(FULL_NODES, 2));
    nodes["spec"]["template"]["spec"]["containers"][0]["ports"] = json!([
        {"name": "privval-rpc", "containerPort": SIGNER},
        {"name": "api", "containerPort": 1317},
        {"name": "rpc", "containerPort": RPC},
    ]);
    scenario.fleet.create(nodes);
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", fields));
    start_operator(&mut scenario);
    scenario
}

fn start_operator(scenario: &mut Scenario) {
    let api = scenario.fleet.cluster.api.clone();
    scenario.start_operator().intercept(move |request| {
        // A request to the signer's port would get an answer, and that port would be learned.
        let is_closed = !matches!(request.uri().port_u16(), Some(RPC | SIGNER));
        (is_closed && goes_to(&api, request.uri(), FULL_NODES)).then_some(Interference::Refuse)
    });
}

fn policy(scenario: &Scenario) -> Value {
    Value::clone(&scenario.get("nodehealthpolicies", FULL_NODES))
}

#[tokio::test(start_paused = true)]
async fn port_that_is_left_out_is_learned_and_a_hung_node_is_restarted() {
    for fields in [json!({}), json!({"telemetry": [{"name": "rpc", "cometbft": {}}]})] {
        let scenario = start_at_unusual_port(&fields);
        scenario.wait_until_healthy(2).await;
        assert!(scenario.elapsed() < MINUTE, "{:?}", scenario.elapsed());
        assert_eq!(policy(&scenario)["status"]["learnedPorts"], json!([{"source": "rpc", "port": "rpc"}]));
        sleep(WARM_UP).await;
        scenario.hang("full-nodes-0");
        scenario.wait_until_restarted("full-nodes-0").await;
        scenario.assert_removed(&["full-nodes-0"]);
    }
}

#[tokio::test(start_paused = true)]
async fn learned_port_outlasts_a_restart_of_mainstay_while_all_pods_hang() {
    let mut scenario = start_at_unusual_port(&json!({}));
    scenario.wait_until_healthy(2).await;
    sleep(WARM_UP).await;
    scenario.operators[0].kill();
    scenario.hang("full-nodes-0");
    scenario.hang("full-nodes-1");
    start_operator(&mut scenario);
    // At the usual port, which the pods do not declare, it would be unknown.
    let is_hung = || (scenario.target(FULL_NODES, "full-nodes-0")["cause"] == "Hung").then_some(());
    scenario.wait_for("the cause Hung", is_hung).await;
}

#[tokio::test(start_paused = true)]
async fn proxy_beside_a_node_that_starts_is_not_learned() {
    let (mut scenario, mut nodes) = (Scenario::empty(), stateful_set(FULL_NODES, 1));
    let proxy = json!({"name": "proxy", "image": "simulated", "ports": [{"name": "http", "containerPort": RPC}]});
    nodes["spec"]["template"]["spec"]["containers"].as_array_mut().expect("containers").push(proxy);
    scenario.fleet.create(nodes);
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", &json!({})));
    start_operator(&mut scenario);
    sleep(SEVERAL_EVALUATIONS).await;
    let status = &policy(&scenario)["status"];
    assert_eq!((&status["learnedPorts"], &status["counts"]["targets"]), (&Value::Null, &json!(1)));
}

#[tokio::test(start_paused = true)]
async fn wrong_port_is_a_condition_and_restarts_nothing() {
    let source = |port| json!({"telemetry": [{"name": "rpc", "cometbft": {"port": port}}]});
    let scenario = start_at_unusual_port(&source("api"));
    sleep(WARM_UP + RULE_FOR + SEVERAL_EVALUATIONS).await;
    let mismatch = condition(&policy(&scenario), "PortMismatch");
    assert!(text(&mismatch["message"]).contains("port api has never answered, and port rpc does"), "{mismatch}");
    scenario.assert_removed(&[]);
    scenario.edit_policy(FULL_NODES, &source("rpc")).await;
    scenario.wait_until_healthy(2).await;
    sleep(MINUTE).await;
    assert_eq!(condition(&policy(&scenario), "PortMismatch"), Value::Null);
}

#[tokio::test(start_paused = true)]
async fn block_time_is_measured_and_only_a_written_one_can_contradict_it() {
    for (written, contradicts) in [(None, false), (Some("2s"), false), (Some("12s"), true), (Some("1s"), true)] {
        let mut scenario = Scenario::empty();
        scenario.fleet.cluster.machines.set_block_time(2 * SECOND);
        let path = format!("/apis/mainstay.dev/v1alpha1/networks/{NETWORK}");
        scenario.patch(&path, &json!({"spec": {"blockTime": written}})).await;
        scenario.add_full_nodes(2, &json!({}));
        scenario.start_operator();
        sleep(4 * MINUTE).await;
        let network = scenario.get("networks", NETWORK);
        assert_eq!(network["status"]["blockTime"], "2s", "{written:?}");
        assert_eq!(condition(&network, "BlockTimeMismatch")["status"] == "True", contradicts, "{written:?}");
    }
}
