//! Hung nodes, and how many of them are restarted at once.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, REACTION, RULE_FOR, SEVERAL_EVALUATIONS, STOP, Scenario, WARM_UP, emergency_stop, text,
};

/// When a remediation entered a phase.
fn entered(remediation: &Value, phase: &str) -> jiff::Timestamp {
    let mut timeline = remediation["status"]["timeline"].as_array().into_iter().flatten();
    text(&timeline.find(|entry| entry["phase"] == phase).expect(phase)["at"]).parse().expect("a time")
}

fn budget_without_disruptions(app: &str) -> Value {
    json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": app, "namespace": "chain"},
        "spec": {"maxUnavailable": 0, "selector": {"matchLabels": {"app": app}}}})
}

#[tokio::test(start_paused = true)]
async fn hung_full_node_is_evicted_after_three_minutes_and_verified() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    sleep(WARM_UP).await;
    let (hung, hung_at) = (scenario.pod("full-nodes-1"), scenario.elapsed());
    scenario.hang("full-nodes-1");
    let restart = scenario.wait_until_restarted("full-nodes-1").await;

    scenario.assert_removed(&["full-nodes-1"]);
    let removal = scenario.removals().remove(0);
    assert!((hung_at + RULE_FOR..hung_at + RULE_FOR + REACTION).contains(&removal.at), "{hung_at:?}: {removal:?}");
    let eviction: Value = serde_json::from_slice(&removal.request.body).unwrap();
    assert_eq!(eviction["deleteOptions"]["preconditions"]["uid"], hung["metadata"]["uid"]);
    assert!(entered(&restart, "Verifying") < entered(&restart, "Succeeded"));
    scenario.wait_until_healthy(3).await;
    scenario.assert_alerts(0);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn limits_count_from_no_earlier_than_the_eviction_although_dates_have_whole_seconds() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    // So that no request of the operator falls on a whole second.
    sleep(std::time::Duration::from_millis(913)).await;
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;
    scenario.hang("full-nodes-1");
    scenario.wait_until_restarted("full-nodes-1").await;

    let evicted_at = scenario.fleet.cluster.now() - scenario.elapsed() + scenario.removals()[0].at;
    let recorded = scenario.ledger()["actions"][0]["at"].as_i64().unwrap();
    assert!(recorded >= evicted_at.as_millisecond(), "{recorded} is before {}", evicted_at.as_millisecond());
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn two_hung_nodes_of_five_are_restarted_one_after_the_other_if_the_policy_says_so() {
    let scenario = Scenario::of_full_nodes(5, &json!({"guard": {"maxConcurrent": 1}})).await;
    let hung = ["full-nodes-0", "full-nodes-2"];
    let mut disruptions = Vec::new();
    for pod in hung {
        scenario.hang(pod);
    }
    for pod in hung {
        let restart = scenario.wait_until_restarted(pod).await;
        disruptions.push((entered(&restart, "Acting"), entered(&restart, "Succeeded")));
    }
    disruptions.sort_unstable();
    assert!(disruptions[0].1 <= disruptions[1].0, "they overlap: {disruptions:?}");
    scenario.assert_removed_one_after_the_other(&hung);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn min_healthy_blocks_two_stalled_of_two_and_the_emergency_stop_blocks_without_it() {
    let scenario = Scenario::of_full_nodes(2, &json!({})).await;
    scenario.add_observed_validators();
    scenario.wait_until_healthy(4).await;
    let stalled = ["full-nodes-0", "full-nodes-1"];
    for pod in stalled {
        scenario.stall(pod);
    }
    for pod in stalled {
        scenario.wait_until_blocked(FULL_NODES, pod, "MinHealthy").await;
    }
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&[]);

    scenario.patch(STOP, &emergency_stop(Some("drill"))).await;
    scenario.edit_policy(FULL_NODES, &json!({"guard": {"minHealthy": 0}})).await;
    let why = scenario.wait_until_blocked(FULL_NODES, stalled[0], "EmergencyStop").await;
    assert!(why.contains("drill"), "{why}");
    sleep(RULE_FOR + SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&[]);

    scenario.patch(STOP, &emergency_stop(None)).await;
    for pod in stalled {
        scenario.wait_until_restarted(pod).await;
    }
    scenario.assert_removed_one_after_the_other(&stalled);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn disruption_budget_blocks_an_eviction() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.fleet.create(budget_without_disruptions(FULL_NODES));
    scenario.hang("full-nodes-1");
    scenario.wait_for_phase("full-nodes-1", "restart", "Withdrawn").await;
    sleep(SEVERAL_EVALUATIONS).await;
    let requests = scenario.api_requests();
    let mut evictions = requests.iter().filter(|request| request.uri.path().ends_with("full-nodes-1/eviction"));
    assert!(evictions.any(|request| request.status == Some(StatusCode::TOO_MANY_REQUESTS)));
    // A refused eviction must not be followed by a deletion.
    scenario.assert_removed(&[]);

    scenario.delete("/apis/policy/v1/namespaces/chain/poddisruptionbudgets/full-nodes").await;
    scenario.wait_until_restarted("full-nodes-1").await;
    scenario.assert_removed(&["full-nodes-1"]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn hung_validator_is_deleted_with_its_grace_period_despite_a_disruption_budget() {
    let mut scenario = Scenario::empty();
    scenario.fleet.add("validators", "Validator", 4);
    scenario.fleet.create(budget_without_disruptions("validators"));
    scenario.start_operator();
    scenario.wait_until_healthy(4).await;
    scenario.hang("validators-2");
    scenario.wait_for_phase("validators-2", "restart", "Verifying").await;
    let ending = scenario.pod("validators-2");
    assert_eq!(ending["metadata"]["deletionGracePeriodSeconds"], ending["spec"]["terminationGracePeriodSeconds"]);

    scenario.wait_until_restarted("validators-2").await;
    scenario.assert_removed(&["validators-2"]);
    let deletion = scenario.removals().remove(0).request;
    assert_eq!(deletion.method, Method::DELETE);
    let options: Value = serde_json::from_slice(&deletion.body).unwrap();
    assert_eq!(options["preconditions"]["uid"], ending["metadata"]["uid"]);
    assert_eq!(options["gracePeriodSeconds"], Value::Null);
    scenario.finish();
}
