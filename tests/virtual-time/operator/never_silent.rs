//! Outages that no step repairs: each has one alert with its cause.

use mainstay_demo::virtual_time::Interference;
use mainstay_test_support::fleet::NAMESPACE;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, PODS, REACTION, RULE_FOR, SECOND, Scenario, condition, text};

const POD: &str = "full-nodes-1";

async fn edit_stateful_set(scenario: &Scenario, spec: &serde_json::Value) {
    let path = format!("/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{FULL_NODES}");
    scenario.patch(&path, &json!({"spec": spec})).await;
}

#[tokio::test(start_paused = true)]
async fn pod_that_stays_pending_pages_and_the_next_leader_ends_the_alert() {
    let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let cordon = async |scenario: &Scenario, is_cordoned: bool| {
        for machine in 1..=3 {
            let change = json!({"spec": {"unschedulable": is_cordoned}});
            scenario.patch(&format!("/api/v1/nodes/machine-{machine}"), &change).await;
        }
    };
    sleep(2 * MINUTE).await;
    cordon(&scenario, true).await;
    let deleted_at = scenario.elapsed();
    scenario.delete(&format!("{PODS}/{POD}")).await;
    let page = scenario.wait_for_page("firing").await;
    let waited = scenario.elapsed().saturating_sub(deleted_at);
    assert!((10 * MINUTE..11 * MINUTE).contains(&waited), "{waited:?}");
    assert_eq!((&page["cause"], &page["labels"]["pod"]), (&json!("Starting"), &json!(POD)), "{page}");
    assert!(text(&page["text"]).contains("Pending") && text(&page["text"]).contains("What to do: "), "{page}");

    sleep(SECOND).await;
    scenario.operators[0].kill();
    cordon(&scenario, false).await;
    scenario.start_operator();
    assert_eq!(scenario.wait_for_page("resolved").await["dedupeKey"], page["dedupeKey"]);
    scenario.assert_alerts(1);
}

#[tokio::test(start_paused = true)]
async fn pod_that_may_not_be_touched_pages_as_soon_as_it_is_unhealthy() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario
        .patch(&format!("{PODS}/{POD}"), &json!({"metadata": {"annotations": {"mainstay.dev/ignore": "true"}}}))
        .await;
    let hung_at = scenario.elapsed();
    scenario.hang(POD);
    let page = scenario.wait_for_page("firing").await;
    assert!(scenario.elapsed() < hung_at + RULE_FOR + REACTION);
    assert_eq!(page["cause"], "Hung");
    assert!(
        text(&page["text"]).contains("restart is blocked: the pod opted out with mainstay.dev/ignore"),
        "{page}"
    );
    assert_eq!(scenario.target(FULL_NODES, POD)["cause"], "Hung");
    let limited = condition(&scenario.get("nodehealthpolicies", FULL_NODES), "Limited");
    assert!(text(&limited["message"]).contains("no restart of full-nodes-1: the pod opted out"), "{limited}");
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn scaling_down_is_no_outage_until_no_pod_is_left() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let policy = || scenario.get("nodehealthpolicies", FULL_NODES);
    edit_stateful_set(&scenario, &json!({"replicas": 2})).await;
    sleep(3 * MINUTE).await;
    assert_eq!(policy()["status"]["outages"], json!(null));
    scenario.assert_alerts(0);

    edit_stateful_set(&scenario, &json!({"replicas": 0})).await;
    let page = scenario.wait_for_page("firing").await;
    assert!(text(&page["title"]).ends_with("has lost all its pods"), "{page}");
    let healthy = condition(&policy(), "Healthy");
    assert_eq!((text(&healthy["status"]), text(&healthy["reason"])), ("False", "PodsLost"));
    edit_stateful_set(&scenario, &json!({"replicas": 2})).await;
    scenario.wait_for_page("resolved").await;
    scenario.assert_alerts(1);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn outage_pages_although_the_ledger_cannot_be_read() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.operators[0]
        .intercept(|request| request.uri().path().contains("/networkledgers").then_some(Interference::Refuse));
    scenario.hang(POD);
    let page = scenario.wait_for_page("firing").await;
    assert_eq!(page["cause"], "Hung", "{page}");
    assert!(text(&page["text"]).contains("ledger"), "{page}");
    scenario.assert_removed(&[]);
}

async fn wait_for_notice(scenario: &Scenario, state: &str) -> serde_json::Value {
    let bodies = || scenario.fleet.cluster.notices().into_iter().map(|notice| notice.body);
    scenario.wait_for("a notice", || bodies().find(|of| of["severity"] == "notify" && of["state"] == state)).await
}

#[tokio::test(start_paused = true)]
async fn rule_without_a_value_has_a_notice_after_an_hour() {
    let rule = json!({"name": "low", "signal": "custom/credit", "below": 5, "severity": "Quarantine"});
    let credit = json!({"name": "credit", "httpJson": {"port": "rpc", "path": "/status"},
        "signals": [{"signal": "custom/credit", "pointer": "/credit"}]});
    let fields = json!({"rules": [rule], "telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}, credit]});
    let scenario = Scenario::of_full_nodes(3, &fields).await;
    sleep(59 * MINUTE).await;
    assert_eq!(scenario.fleet.cluster.notices().len(), 0);
    let notice = wait_for_notice(&scenario, "firing").await;
    assert!(text(&notice["text"]).contains("full-nodes-0 has no value of custom/credit for rule low"), "{notice}");
    scenario.edit_policy(FULL_NODES, &json!({"rules": []})).await;
    wait_for_notice(&scenario, "resolved").await;
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn policy_that_becomes_invalid_has_a_notice() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let counter = json!({"name": "events", "scrape": {"port": "rpc"},
        "signals": [{"signal": "relay_events_age", "metric": "hermes_ws_events_total"}]});
    scenario.edit_policy(FULL_NODES, &json!({"telemetry": [counter]})).await;
    let notice = wait_for_notice(&scenario, "firing").await;
    assert!(text(&notice["text"]).contains("hermes_ws_events_total counts events"), "{notice}");
    scenario.edit_policy(FULL_NODES, &json!({"telemetry": null})).await;
    wait_for_notice(&scenario, "resolved").await;
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn stuck_node_of_a_chain_that_is_far_faster_than_declared_is_restarted() {
    let mut scenario = Scenario::empty();
    scenario.patch("/apis/mainstay.dev/v1alpha1/networks/cosmos", &json!({"spec": {"blockTime": "10m"}})).await;
    scenario.add_full_nodes(3, &json!({}));
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;
    sleep(5 * MINUTE).await;
    scenario.stall(POD);
    scenario.wait_until_restarted(POD).await;
}

#[tokio::test(start_paused = true)]
async fn page_ends_a_minute_after_the_recovery_also_if_the_leader_changes() {
    // The page of a step, and that of a whole policy.
    for pods in [&[POD][..], &["full-nodes-0", POD, "full-nodes-2"]] {
        for kills_leader in [false, true] {
            let mut scenario = Scenario::of_full_nodes(3, &json!({"remediation": {"page": {}}})).await;
            scenario.start_operator();
            sleep(MINUTE).await;
            for pod in pods {
                scenario.hang(pod);
            }
            scenario.wait_for_page("firing").await;
            for pod in pods {
                scenario.recover(pod);
            }
            scenario.wait_until_healthy(3).await;
            let healthy_at = scenario.elapsed();
            if kills_leader {
                scenario.operators[0].kill();
            }
            scenario.wait_for_page("resolved").await;
            let waited = scenario.elapsed().saturating_sub(healthy_at);
            assert!(waited.abs_diff(MINUTE) <= 5 * SECOND, "{pods:?}, {kills_leader}: {waited:?}");
        }
    }
}
