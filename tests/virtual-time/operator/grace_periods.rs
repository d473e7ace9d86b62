//! Pods that may take ten minutes to end.

#![allow(clippy::unwrap_used)]

use mainstay_test_support::fleet::stateful_set;
use serde_json::{Value, json};

use super::scenario::{FULL_NODES, MINUTE, Scenario, WARM_UP, policy_with};

const POD: &str = "full-nodes-1";

async fn start(labels: &Value, fields: &Value) -> Scenario {
    start_with_grace(600, labels, fields).await
}

async fn start_with_grace(seconds: u64, labels: &Value, fields: &Value) -> Scenario {
    let (mut scenario, mut set) = (Scenario::empty(), stateful_set(FULL_NODES, 3));
    set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(seconds);
    set["spec"]["template"]["metadata"]["labels"]
        .as_object_mut()
        .unwrap()
        .extend(labels.as_object().cloned().unwrap());
    scenario.fleet.create(set);
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", fields));
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;
    tokio::time::sleep(WARM_UP).await;
    scenario
}

fn with_short_grace() -> Value {
    json!({"remediation": {"restart": {"graceIfHung": "30s"}}})
}

async fn wait_for_granted_grace(scenario: &Scenario) -> Value {
    let removal = scenario.wait_for("a removal", || scenario.removals().pop()).await;
    serde_json::from_slice::<Value>(&removal.request.body).unwrap()["deleteOptions"]["gracePeriodSeconds"].take()
}

#[tokio::test(start_paused = true)]
async fn time_for_a_restart_begins_when_the_old_pod_has_ended() {
    let scenario = start(&json!({}), &json!({})).await;
    scenario.hang(POD);
    assert_eq!(wait_for_granted_grace(&scenario).await, Value::Null);
    tokio::time::sleep(9 * MINUTE).await;
    assert_eq!(scenario.pod(POD)["metadata"]["deletionGracePeriodSeconds"], 600);
    scenario.wait_until_restarted(POD).await;
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn hung_pod_gets_the_shorter_grace_and_is_replaced_within_260_s() {
    let scenario = start(&json!({}), &with_short_grace()).await;
    let (old, began) = (scenario.pod(POD)["metadata"]["uid"].clone(), scenario.elapsed());
    scenario.hang(POD);
    assert_eq!(wait_for_granted_grace(&scenario).await, 30);
    scenario.wait_until("its end", || scenario.fleet.pods().iter().all(|pod| pod["metadata"]["uid"] != old)).await;
    assert!(scenario.elapsed().abs_diff(began).as_secs() < 260);
}

#[tokio::test(start_paused = true)]
async fn stalled_pod_keeps_its_grace() {
    let scenario = start(&json!({}), &with_short_grace()).await;
    scenario.stall(POD);
    assert_eq!(wait_for_granted_grace(&scenario).await, Value::Null);
}

#[tokio::test(start_paused = true)]
async fn pod_that_has_hung_for_only_a_minute_keeps_its_grace() {
    let mut fields = with_short_grace();
    fields["rules"] = json!([{"name": "preset/silent", "signal": "reachable", "below": 1, "for": "1m"}]);
    let scenario = start(&json!({}), &fields).await;
    scenario.hang(POD);
    assert_eq!(wait_for_granted_grace(&scenario).await, Value::Null);
}

#[tokio::test(start_paused = true)]
async fn member_of_a_failover_group_keeps_its_grace() {
    let scenario = start(&json!({"mainstay.dev/signer": "a"}), &with_short_grace()).await;
    scenario.hang(POD);
    assert_eq!(wait_for_granted_grace(&scenario).await, Value::Null);
}

#[tokio::test(start_paused = true)]
async fn pod_with_the_default_grace_gets_that_of_its_family_and_its_restart_allows_for_it() {
    let scenario = start_with_grace(30, &json!({}), &json!({"remediation": {"restart": {"within": "1m"}}})).await;
    scenario.hang(POD);
    assert_eq!(wait_for_granted_grace(&scenario).await, 120);
    scenario.wait_until_restarted(POD).await;
    scenario.finish();
}
