//! A halted chain, and nodes that all fail at once.

use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::NETWORK;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, SEVERAL_EVALUATIONS, Scenario, WARM_UP, condition, goes_to, text};

/// Three full nodes and four validators, each under their policy.
async fn start_chain() -> Scenario {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    scenario.fleet.add("validators", "Validator", 4);
    scenario.start_operator();
    scenario.wait_until_healthy(7).await;
    scenario
}

async fn assert_hung_node_is_restarted(scenario: &Scenario) {
    scenario.assert_removed(&[]);
    scenario.hang("full-nodes-1");
    scenario.wait_until_restarted("full-nodes-1").await;
    scenario.assert_removed(&["full-nodes-1"]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn halted_chain_causes_one_alert_and_no_restart() {
    let scenario = start_chain().await;
    let stalled = || condition(&scenario.get("networks", NETWORK), "ChainStalled")["status"].clone();
    let hung = ["validators-0", "validators-1"];
    for pod in hung {
        scenario.hang(pod);
    }
    scenario.fleet.cluster.machines.halt(true);
    scenario.wait_until("a stalled network", || stalled() == "True").await;
    scenario.wait_until_blocked("validators", hung[0], "NetworkStalled").await;
    sleep(WARM_UP).await;
    scenario.assert_removed(&[]);

    scenario.fleet.cluster.machines.halt(false);
    for pod in hung {
        scenario.recover(pod);
    }
    scenario.wait_until("a resumed network", || stalled() == "False").await;
    scenario.wait_until_healthy(7).await;
    scenario.wait_for_page("resolved").await;
    scenario.assert_alerts(1);
    let first = scenario.pages().remove(0);
    assert_eq!(first["state"], "firing");
    assert!(text(&first["title"]).contains("has stalled"), "{first}");
    assert_hung_node_is_restarted(&scenario).await;
}

#[tokio::test(start_paused = true)]
async fn stall_of_all_nodes_of_a_policy_causes_one_alert_and_no_restart() {
    let scenario = start_chain().await;
    // Otherwise this guard would block too.
    scenario.edit_policy(FULL_NODES, &json!({"guard": {"minHealthy": 0}})).await;
    let all = ["full-nodes-0", "full-nodes-1", "full-nodes-2"];
    for pod in all {
        scenario.stall(pod);
    }
    scenario.wait_until_blocked(FULL_NODES, all[0], "TelemetryLost").await;
    scenario.wait_for_page("firing").await;
    sleep(WARM_UP).await;
    for pod in all {
        scenario.recover(pod);
    }
    scenario.wait_until_healthy(7).await;
    scenario.wait_for_page("resolved").await;
    scenario.assert_alerts(1);
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn network_cut_causes_no_restart_and_monitoring_resumes() {
    let scenario = start_chain().await;
    scenario.edit_policy(FULL_NODES, &json!({"guard": {"minHealthy": 0}})).await;
    let api = scenario.fleet.cluster.api.clone();
    scenario.operators[0].intercept(move |request| goes_to(&api, request.uri(), "").then_some(Interference::Drop));
    scenario.wait_for_page("firing").await;
    sleep(WARM_UP + SEVERAL_EVALUATIONS).await;

    scenario.operators[0].intercept(|_| None);
    scenario.wait_until_healthy(7).await;
    scenario.wait_for_page("resolved").await;
    // One of each policy.
    scenario.assert_alerts(2);
    assert_hung_node_is_restarted(&scenario).await;
}
