//! Nothing is left behind when a Network, a policy or Mainstay is removed.

use mainstay::cli::retire::{end_alerts, retire};
use mainstay_core::signal::Server;
use mainstay_operator::cluster::list_dependents;
use mainstay_test_support::fleet::{NAMESPACE, stateful_set};
use serde_json::json;
use tokio::time::sleep;

use super::{
    scenario::{FULL_NODES, MINUTE, POLICIES, SECOND, Scenario, condition, policy_with},
    service::{IN_ROTATION, serving, start, start_with_label},
};

const POD: &str = "full-nodes-1";
const INSTALLATION: &str = "mainstay-system/mainstay";

/// One pod hangs under a policy that only alerts.
async fn start_with_alert() -> Scenario {
    let scenario = Scenario::of_full_nodes(3, &json!({"remediation": {"page": {}}})).await;
    scenario.hang(POD);
    scenario.wait_for_page("firing").await;
    scenario
}

/// The keys of the alerts whose last notice is not their end.
fn active_alerts(scenario: &Scenario) -> Vec<String> {
    let pages = scenario.pages().into_iter();
    let last: std::collections::BTreeMap<_, _> =
        pages.map(|page| (page["dedupeKey"].to_string(), page["state"] == "firing")).collect();
    last.into_iter().filter_map(|(key, is_firing)| is_firing.then_some(key)).collect()
}

#[tokio::test(start_paused = true)]
async fn deleted_network_returns_the_pod_to_its_service_and_ends_its_alert() {
    let scenario = start_with_label().await;
    scenario.edit_policy(FULL_NODES, &json!({"remediation": {"reroute": {}, "page": {}}})).await;
    scenario.hang(POD);
    scenario.wait_for_page("firing").await;
    assert_eq!(serving(&scenario).len(), 2);
    scenario.delete("/apis/mainstay.dev/v1alpha1/networks/cosmos").await;
    sleep(MINUTE + 5 * SECOND).await;
    assert_eq!((serving(&scenario).len(), active_alerts(&scenario)), (3, Vec::new()));
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn next_leader_ends_the_alert_of_a_policy_that_was_deleted_without_one() {
    let mut scenario = start_with_alert().await;
    sleep(SECOND).await;
    scenario.operators[0].kill();
    scenario.delete(&format!("{POLICIES}/{FULL_NODES}")).await;
    scenario.start_operator();
    sleep(MINUTE).await;
    assert_eq!(active_alerts(&scenario), [""; 0]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn uninstall_ends_all_alerts_and_they_return_if_it_fails() {
    let scenario = start_with_alert().await;
    sleep(SECOND).await;
    let (client, now) = (scenario.client(), Server(scenario.fleet.cluster.now().as_millisecond()));
    Box::pin(retire(&client, INSTALLATION, &[], now)).await.expect("an uninstall");
    end_alerts(&client, INSTALLATION, &[], now).await;
    assert_eq!(active_alerts(&scenario), [""; 0]);
    sleep(2 * MINUTE).await;
    assert_eq!(active_alerts(&scenario), [""; 0]);
    sleep(2 * MINUTE).await;
    assert_ne!(active_alerts(&scenario), [""; 0]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn policy_that_is_created_again_keeps_its_spent_budget() {
    let one_an_hour = json!({"guard": {"budget": [{"actions": 1, "per": "1h"}]}});
    let scenario = Scenario::of_full_nodes(3, &one_an_hour).await;
    scenario.hang(POD);
    scenario.wait_until_restarted(POD).await;
    scenario.delete(&format!("{POLICIES}/{FULL_NODES}")).await;
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", &one_an_hour));
    scenario.wait_until_healthy(3).await;
    scenario.hang("full-nodes-2");
    scenario.wait_until_blocked(FULL_NODES, "full-nodes-2", "Budget").await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_ends_soon_after_its_policy_is_deleted() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.hang(POD);
    scenario.wait_for_phase(POD, "restart", "Verifying").await;
    scenario.delete(&format!("{POLICIES}/{FULL_NODES}")).await;
    let deleted_at = scenario.elapsed();
    scenario.wait_for_phase(POD, "restart", "Failed").await;
    assert!(scenario.elapsed() < deleted_at + MINUTE, "{}", scenario.describe());
    sleep(5 * SECOND).await;
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn service_depends_on_mainstay_only_while_the_template_lacks_its_label() {
    let scenario = start(stateful_set(FULL_NODES, 3), &json!({"app": FULL_NODES})).await;
    let list = async || Vec::from_iter(list_dependents(&scenario.client(), &[]).await.expect("a list"));
    let limited = || condition(&scenario.get("nodehealthpolicies", FULL_NODES), "Limited")["reason"].clone();
    assert_eq!(list().await, [""; 0]);

    let selector = json!({"spec": {"selector": {IN_ROTATION: "true"}}});
    scenario.patch(&format!("/api/v1/namespaces/{NAMESPACE}/services/rpc"), &selector).await;
    scenario.edit_policy(FULL_NODES, &json!({"remediation": {"reroute": {"addLabel": true}}})).await;
    scenario.wait_until("the warning", || limited() == "NeedsMainstay").await;
    assert!(list().await.concat().starts_with("new pods join the Service chain/rpc only while Mainstay runs"));

    let template = json!({"spec": {"template": {"metadata": {"labels": {IN_ROTATION: "true"}}}}});
    scenario.patch(&format!("/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{FULL_NODES}"), &template).await;
    scenario.wait_until("the end of the warning", || limited() != "NeedsMainstay").await;
    assert_eq!(list().await, [""; 0]);
}
