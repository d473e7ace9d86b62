//! What the status says would happen to a failing pod, beside what then happens.

#![allow(clippy::unwrap_used)]

use mainstay_demo::virtual_time::SINK;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, Scenario, text};

fn list_promised(scenario: &Scenario) -> Vec<String> {
    let policy = scenario.get("nodehealthpolicies", FULL_NODES);
    let steps = policy["status"]["protection"].as_array().unwrap();
    assert!(steps.iter().all(|step| step["happens"] == true || step["change"].is_string()), "{steps:?}");
    steps.iter().filter(|step| step["happens"] == true).map(|step| text(&step["step"]).to_owned()).collect()
}

async fn compare(config: &str, fields: &Value, objects: &[Value], expected: &[&str]) {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, fields);
    for object in objects {
        scenario.fleet.create(object.clone());
    }
    scenario.start_configured_operator(config);
    sleep(2 * MINUTE).await;
    assert_eq!(list_promised(&scenario), expected);
    scenario.keep_hanging(&["full-nodes-1"]);
    sleep(16 * MINUTE).await;
    let has_left =
        scenario.remediations("full-nodes-1").iter().any(|step| step["spec"]["action"]["reroute"].is_object());
    let happened = [
        ("restart", !scenario.removals().is_empty()),
        ("reroute", has_left),
        ("page", !scenario.pages().is_empty()),
    ];
    assert_eq!(happened.iter().filter(|(_, has)| *has).map(|(step, _)| *step).collect::<Vec<_>>(), expected);
}

fn describe_service() -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "rpc", "namespace": "chain"},
        "spec": {"selector": {"app": FULL_NODES, "mainstay.dev/in-rotation": "true"}}})
}

fn describe_budget(name: &str, app: &str, min_available: &str) -> Value {
    json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": name, "namespace": "chain"},
        "spec": {"selector": {"matchLabels": {"app": app}}, "minAvailable": min_available}})
}

fn as_discovered() -> Value {
    json!({"notify": [], "remediation": {"reroute": {"addLabel": true}, "restart": {}, "page": {}}})
}

#[tokio::test(start_paused = true)]
async fn default_sinks_serve_a_policy_without_its_own() {
    compare(
        &format!("defaultSinks: [{SINK}]"),
        &as_discovered(),
        &[describe_service()],
        &["restart", "reroute", "page"],
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn without_a_service_and_default_sinks_only_the_restart_is_promised() {
    compare("", &as_discovered(), &[], &["restart"]).await;
}

#[tokio::test(start_paused = true)]
async fn paused_policy_promises_only_the_page() {
    compare("", &json!({"guard": {"pause": ["maintenance"]}}), &[describe_service()], &["page"]).await;
}

#[tokio::test(start_paused = true)]
async fn port_in_quotes_is_a_number() {
    let scenario =
        Scenario::of_full_nodes(2, &json!({"telemetry": [{"name": "rpc", "cometbft": {"port": "26657"}}]})).await;
    assert_eq!(scenario.fleet.count_healthy(), 2);
}

#[tokio::test(start_paused = true)]
async fn no_restart_is_promised_where_disruption_budgets_allow_no_eviction() {
    let (open, closed) =
        (describe_budget("open", FULL_NODES, "60%"), describe_budget("closed", FULL_NODES, "70%"));
    compare("", &json!({}), &[open.clone(), describe_budget("other", "other", "100%")], &["restart", "page"])
        .await;
    compare("", &json!({}), &[closed], &["page"]).await;
    compare("", &json!({}), &[open, describe_budget("second", FULL_NODES, "10%")], &["page"]).await;
}

#[tokio::test(start_paused = true)]
async fn service_for_clients_that_keeps_a_failing_pod_is_named() {
    let scenario = Scenario::of_full_nodes(3, &as_discovered()).await;
    scenario.fleet.create(describe_service());
    sleep(3 * MINUTE).await;
    for (name, port) in [("peers", 26656), ("public", 26657)] {
        scenario.fleet.create(
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "chain"},
            "spec": {"selector": {"app": FULL_NODES}, "ports": [{"port": port}]}}),
        );
    }
    scenario.hang("full-nodes-1");
    sleep(2 * MINUTE).await;
    let status = &scenario.get("nodehealthpolicies", FULL_NODES)["status"];
    assert!(text(&status["protection"][1]["change"]).starts_with("Service public keeps"), "{status:#}");
    assert!(status["incidents"].to_string().contains("Service public does not follow"), "{status:#}");
}

#[tokio::test(start_paused = true)]
async fn policy_that_its_network_does_not_allow_is_on_the_first_page() {
    let scenario = Scenario::of_full_nodes(1, &json!({})).await;
    scenario
        .patch("/apis/mainstay.dev/v1alpha1/networks/cosmos", &json!({"spec": {"allowedNamespaces": ["other"]}}))
        .await;
    sleep(MINUTE).await;
    assert!(scenario.read_page("/").await.to_string().contains("does not allow namespace chain"));
}

#[tokio::test(start_paused = true)]
async fn incident_announces_no_restart_that_a_disruption_budget_forbids() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    scenario.fleet.create(describe_budget("closed", FULL_NODES, "100%"));
    scenario.start_operator();
    sleep(6 * MINUTE).await;
    scenario.stall("full-nodes-1");
    sleep(2 * MINUTE).await;
    let incidents = scenario.list_incidents();
    assert!(text(&incidents[0]["next"]).contains("closed allows no eviction"), "{incidents:?}");
}

#[tokio::test(start_paused = true)]
async fn members_of_a_quorum_are_not_advised_to_get_a_standby() {
    for (guard, is_advised) in [(json!({}), true), (json!({"quorum": {"threshold": 2, "members": 3}}), false)] {
        let mut scenario = Scenario::empty();
        scenario.fleet.add("validators", "Validator", 3);
        scenario.edit_policy("validators", &json!({"guard": guard})).await;
        scenario.start_operator();
        sleep(MINUTE).await;
        let policy = scenario.get("nodehealthpolicies", "validators");
        let steps = policy["status"]["protection"].as_array().unwrap();
        assert_eq!(steps.iter().any(|step| step["step"] == "failover"), is_advised, "{steps:?}");
    }
}
