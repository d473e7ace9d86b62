//! During a remediation a policy is paused, edited or deleted, or its namespace is deleted. The remediation ends at its next
//! safe point, and leaves no finalizer and no concurrency lock.

use mainstay_test_support::fleet::NAMESPACE;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, POLICIES, Scenario, WARM_UP, condition, has_ended, name};

const POD: &str = "full-nodes-1";

/// `POD` was evicted, and has not ended yet.
async fn start_restart() -> Scenario {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.hang(POD);
    scenario.wait_for_phase(POD, "restart", "Verifying").await;
    scenario
}

#[tokio::test(start_paused = true)]
async fn pause_blocks_a_restart_until_it_is_removed() {
    let scenario = Scenario::of_full_nodes(3, &json!({"guard": {"pause": ["drill"]}})).await;
    scenario.hang(POD);
    let why = scenario.wait_until_blocked(FULL_NODES, POD, "Paused").await;
    assert!(why.contains("drill"), "{why}");
    sleep(WARM_UP).await;
    scenario.assert_removed(&[]);

    scenario.edit_policy(FULL_NODES, &json!({"guard": {"pause": []}})).await;
    scenario.wait_until_restarted(POD).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn answers_on_the_former_port_justify_no_restart() {
    let scenario = Scenario::of_full_nodes(1, &json!({})).await;
    sleep(WARM_UP).await;
    // Simulated nodes have one port. By its name it is another, and hung it is like one that speaks no HTTP.
    scenario.hang("full-nodes-0");
    scenario.edit_policy(FULL_NODES, &json!({"telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}]})).await;
    sleep(WARM_UP).await;
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_keeps_its_settings_when_the_policy_is_paused_and_edited() {
    let scenario = start_restart().await;
    // Shorter than the grace period of the pod: the restart would fail by it.
    let fields = json!({"guard": {"pause": ["too late"]}, "remediation": {"restart": {"within": "15s"}}});
    scenario.edit_policy(FULL_NODES, &fields).await;
    scenario.wait_until_restarted(POD).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_ends_when_its_policy_is_deleted() {
    let scenario = start_restart().await;
    let evicted = scenario.pod(POD)["metadata"]["uid"].clone();
    scenario.delete(&format!("{POLICIES}/{FULL_NODES}")).await;
    scenario.wait_until("the restart to end", || scenario.remediations(POD).iter().all(|of| has_ended(of))).await;
    let is_replaced = || {
        let pod = scenario.pod(POD);
        pod["metadata"]["uid"] != evicted && condition(&pod, "Ready")["status"] == "True"
    };
    scenario.wait_until("a new pod", is_replaced).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_does_not_block_the_deletion_of_its_namespace() {
    let scenario = start_restart().await;
    scenario.delete(&format!("/api/v1/namespaces/{NAMESPACE}")).await;
    let is_gone =
        || scenario.fleet.cluster.api.list("", "v1", "namespaces").iter().all(|of| name(of) != NAMESPACE);
    scenario.wait_until("the namespace to be gone", is_gone).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_releases_its_lock_when_its_policy_is_created_again() {
    let scenario = start_restart().await;
    scenario.keep_hanging(&[POD]);
    let mut policy = Value::clone(&scenario.get("nodehealthpolicies", FULL_NODES));
    policy["metadata"] = json!({"name": FULL_NODES, "namespace": NAMESPACE});
    scenario.delete(&format!("{POLICIES}/{FULL_NODES}")).await;
    let request = http::Request::post(POLICIES)
        .header("content-type", "application/json")
        .body(policy.to_string().into_bytes());
    scenario.client().request_text(request.unwrap()).await.unwrap();
    sleep(2 * MINUTE).await;
    assert_eq!(scenario.count_locks(), 0, "{}", scenario.describe());
}
