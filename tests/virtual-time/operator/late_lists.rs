//! An object that an operator has not read yet is not missing: it may lead before its first lists have arrived.

use axum::body::Bytes;
use http::{Method, Request, StatusCode};
use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::{NAMESPACE, NETWORK, stateful_set};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::scenario::{
    FULL_NODES, MINUTE, SECOND, SEVERAL_EVALUATIONS, Scenario, WARM_UP, condition, has_ended, outcome, policy_with,
};

const KINDS: [&str; 5] = ["networks", "nodehealthpolicies", "noderemediations", "pods", "failovergroups"];
const POD: &str = "full-nodes-1";

fn is_list_of(kind: &str, request: &Request<Bytes>) -> bool {
    let is_watch = request.uri().query().is_some_and(|query| query.contains("watch=true"));
    request.method() == Method::GET && request.uri().path().ends_with(&format!("/{kind}")) && !is_watch
}

/// Its lease is released, so that the next operator leads at once.
async fn stop_operator(scenario: &mut Scenario) {
    scenario.operators.pop().expect("an operator").terminate().await.expect("a clean exit");
}

fn start_with_late_list(scenario: &mut Scenario, kind: &'static str) {
    scenario
        .start_operator()
        .intercept(move |request| is_list_of(kind, request).then_some(Interference::Delay(8 * SECOND)));
}

/// State and title of all notices from this index on.
fn list_notices(scenario: &Scenario, first: usize) -> Vec<String> {
    let notices = scenario.fleet.cluster.notices_from(first);
    notices.iter().map(|notice| format!("{} {}", notice.body["state"], notice.body["title"])).collect()
}

/// The first status that an operator has written of the full nodes' policy with this condition at this value.
fn find_written(scenario: &Scenario, kind: &str, status: &str) -> Option<Value> {
    let path = format!("/{FULL_NODES}/status");
    let writes = scenario.api_requests().into_iter().filter(|request| request.uri.path().ends_with(&path));
    let written = writes.map(|request| condition(&serde_json::from_slice(&request.body).expect("JSON"), kind));
    written.into_iter().find(|condition| condition["status"] == status)
}

#[tokio::test(start_paused = true)]
async fn healthy_fleet_is_reported_neither_invalid_nor_without_pods() {
    for kind in KINDS {
        let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
        stop_operator(&mut scenario).await;
        start_with_late_list(&mut scenario, kind);
        sleep(SEVERAL_EVALUATIONS).await;
        assert!(find_written(&scenario, "Invalid", "False").is_some(), "late {kind}: no status was written");
        assert_eq!(find_written(&scenario, "Invalid", "True"), None, "late {kind}");
        assert_eq!(find_written(&scenario, "Healthy", "False"), None, "late {kind}");
        assert_eq!(list_notices(&scenario, 0), [""; 0], "late {kind}");
    }
}

#[tokio::test(start_paused = true)]
async fn outage_keeps_its_beginning_and_its_page() {
    for kind in KINDS {
        let mut scenario = Scenario::of_full_nodes(3, &json!({"remediation": {"page": {}}})).await;
        scenario.hang(POD);
        scenario.wait_for_page("firing").await;
        sleep(MINUTE).await;
        let began = |scenario: &Scenario| {
            scenario.get("nodehealthpolicies", FULL_NODES)["status"]["outages"][0]["since"].clone()
        };
        let before = began(&scenario);
        assert!(before.is_string(), "{}", scenario.describe());
        stop_operator(&mut scenario).await;
        start_with_late_list(&mut scenario, kind);
        sleep(SEVERAL_EVALUATIONS).await;
        assert_eq!(began(&scenario), before, "late {kind}");
        let notices = list_notices(&scenario, 0);
        assert!(notices.iter().all(|notice| notice.contains("firing")), "late {kind}: {notices:?}");
    }
}

/// Another guard may withdraw it: a new operator knows the health of no pod yet.
#[tokio::test(start_paused = true)]
async fn requested_restart_is_not_withdrawn_for_a_missing_policy_or_pod() {
    for kind in KINDS {
        let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
        sleep(WARM_UP).await;
        stop_operator(&mut scenario).await;
        scenario.request_restart(POD, "by-hand", NETWORK);
        start_with_late_list(&mut scenario, kind);
        let ended = || Some(scenario.get("noderemediations", "by-hand")).filter(|found| has_ended(found));
        let request = scenario.wait_for("the end of the request", ended).await;
        let (_, reason) = outcome(&request);
        assert!(!["Conflict", "Moved"].contains(&reason), "late {kind}: {}", request["status"]["message"]);
    }
}

#[tokio::test(start_paused = true)]
async fn policy_is_not_invalid_while_networks_cannot_be_listed() {
    let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
    stop_operator(&mut scenario).await;
    scenario.start_operator().intercept(|request| is_list_of("networks", request).then_some(Interference::Refuse));
    sleep(SEVERAL_EVALUATIONS).await;
    assert_eq!(find_written(&scenario, "Invalid", "True"), None);
}

#[tokio::test(start_paused = true)]
async fn heartbeat_stops_until_every_kind_that_repairs_need_is_listed() {
    for kind in ["networks", "nodehealthpolicies", "noderemediations", "pods"] {
        let mut scenario = Scenario::empty();
        let refused_until = Instant::now() + MINUTE;
        let operator = scenario.start_operator();
        operator.intercept(move |request| {
            (is_list_of(kind, request) && Instant::now() < refused_until).then_some(Interference::Refuse)
        });
        for expected in [StatusCode::SERVICE_UNAVAILABLE, StatusCode::OK] {
            sleep(MINUTE).await;
            assert_eq!(operator.get("/heartbeat").await.expect("an answer").0, expected, "{kind}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn kind_that_cannot_be_listed_does_not_stop_the_repairs() {
    let mut scenario = Scenario::empty();
    scenario.add_full_nodes(3, &json!({}));
    scenario
        .start_operator()
        .intercept(|request| is_list_of("failovergroups", request).then_some(Interference::Refuse));
    scenario.wait_until_healthy(3).await;
    scenario.hang(POD);
    scenario.wait_until_restarted(POD).await;
}

#[tokio::test(start_paused = true)]
async fn policy_that_is_applied_together_with_its_network_has_no_notice() {
    for network_follows_after in [None, Some(SECOND / 1000), Some(SECOND)] {
        let mut scenario = Scenario::empty();
        scenario.fleet.create(stateful_set(FULL_NODES, 3));
        scenario.start_operator();
        sleep(MINUTE).await;
        scenario.fleet.create(policy_with(FULL_NODES, "FullNode", &json!({"network": "new"})));
        if let Some(delay) = network_follows_after {
            sleep(delay).await;
        }
        scenario.fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network",
            "metadata": {"name": "new"},
            "spec": {"family": "CometBFT", "chainId": "demo-1", "allowedNamespaces": [NAMESPACE]}}));
        scenario.wait_until_healthy(3).await;
        sleep(SEVERAL_EVALUATIONS).await;
        assert_eq!(list_notices(&scenario, 0), [""; 0], "after {network_follows_after:?}");
    }
}
