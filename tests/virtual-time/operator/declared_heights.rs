//! An upgrade that the Network declares for a height, without a plan on the chain.

use mainstay_test_support::fleet::{NETWORK, stateful_set};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, PODS, Scenario, condition, policy_with, text};

/// Two nodes with these arguments. The height comes after three to four minutes.
async fn declare_upgrade(arguments: &Value) -> Scenario {
    let (mut scenario, mut nodes) = (Scenario::empty(), stateful_set(FULL_NODES, 2));
    nodes["spec"]["template"]["spec"]["containers"][0]["args"] = arguments.clone();
    scenario.fleet.create(nodes);
    scenario.fleet.create(policy_with(
        FULL_NODES,
        "FullNode",
        &json!({"remediation": {"upgrade": {}, "page": {}}}),
    ));
    scenario.start_operator();
    scenario.wait_until_healthy(2).await;
    sleep(MINUTE).await;
    let head = scenario.get("networks", NETWORK)["status"]["referenceHead"]["height"].as_u64().expect("a head");
    let spec = json!({"declaredUpgrades": [{"name": "v2", "height": head + 40, "image": "simulated:2.0"}]});
    scenario.patch(&format!("/apis/mainstay.dev/v1alpha1/networks/{NETWORK}"), &json!({"spec": spec})).await;
    sleep(MINUTE).await;
    scenario
}

#[track_caller]
fn assert_at_risk(scenario: &Scenario, reason: &str) {
    let risk = condition(&scenario.get("networks", NETWORK), "UpgradeAtRisk");
    assert!(text(&risk["message"]).contains(reason), "{risk}");
    let last = scenario.pages().into_iter().rfind(|page| page["cause"] == "UpgradeNeeded");
    assert_eq!(last.unwrap_or_default()["state"], "firing", "{}", scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn nodes_that_nothing_halts_are_paged_ahead_and_until_they_have_the_new_image() {
    let scenario = declare_upgrade(&json!([])).await;
    assert_at_risk(&scenario, "0 of 2 nodes are ready");
    sleep(5 * MINUTE).await;
    assert_at_risk(&scenario, "chain/full-nodes-0 has passed v2");
    for pod in ["full-nodes-0", "full-nodes-1"] {
        let mut containers = scenario.pod(pod)["spec"]["containers"].clone();
        containers[0]["image"] = "simulated:2.0".into();
        scenario.patch(&format!("{PODS}/{pod}"), &json!({"spec": {"containers": containers}})).await;
    }
    sleep(2 * MINUTE).await;
    assert_eq!(condition(&scenario.get("networks", NETWORK), "UpgradeAtRisk"), Value::Null);
}

#[tokio::test(start_paused = true)]
async fn halt_height_that_would_stop_the_new_release_too_is_paged() {
    let scenario = declare_upgrade(&json!(["start", "--halt-height", "7"])).await;
    assert_at_risk(&scenario, "halt-height 7 stops the new release too");
}
