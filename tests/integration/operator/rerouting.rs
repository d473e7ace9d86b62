//! A node that falls behind leaves its Service and returns, by a label or by a readiness gate.

use mainstay::cli::retire::retire;
use mainstay_core::signal::Server;
use mainstay_test_support::fleet::{NAMESPACE, policy, stateful_set};
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, PODS, POLICIES, REACTION, SECOND, Scenario, condition, text};
use super::service::{IN_ROTATION, serving, start, start_with_label};

const ALL: [&str; 3] = ["full-nodes-0", "full-nodes-1", "full-nodes-2"];
const POD: &str = ALL[1];

async fn start_with_gate() -> Scenario {
    let mut nodes = stateful_set(FULL_NODES, 3);
    nodes["spec"]["template"]["spec"]["readinessGates"] = json!([{"conditionType": IN_ROTATION}]);
    start(nodes, &json!({"app": FULL_NODES})).await
}

/// Waits until `POD` serves, or does not. The other pods must serve all the time.
async fn wait_until_serving(scenario: &Scenario, wanted: bool) {
    let is_so = || {
        let mut serving = serving(scenario);
        let serves = serving.iter().any(|pod| pod == POD);
        serving.retain(|pod| pod != POD);
        assert_eq!(serving, [ALL[0], ALL[2]]);
        serves == wanted
    };
    scenario.wait_until(if wanted { "an endpoint to return" } else { "an endpoint to leave" }, is_so).await;
}

async fn stall_until_rerouted(scenario: &Scenario) {
    let stalled_at = scenario.elapsed();
    scenario.stall(POD);
    wait_until_serving(scenario, false).await;
    assert!(scenario.elapsed() < stalled_at + 35 * SECOND, "{}", scenario.describe());
    scenario.wait_for_phase(POD, "reroute", "Succeeded").await;
}

async fn recover_until_rejoined(scenario: &Scenario) {
    let left_at = scenario.elapsed();
    scenario.recover(POD);
    wait_until_serving(scenario, true).await;
    assert!(scenario.elapsed() > left_at + 25 * SECOND, "it stays out for about 30 s");
    scenario.wait_for_phase(POD, "rejoin", "Succeeded").await;
    assert_eq!(scenario.steps(POD), ["reroute", "rejoin"]);
    scenario.assert_removed(&[]);
    scenario.finish();
}

/// As the chart's hook does.
async fn uninstall(scenario: &Scenario) {
    scenario.operators[0].kill();
    let now = Server(scenario.fleet.cluster.now().as_millisecond());
    Box::pin(retire(&scenario.client(), "mainstay-system/mainstay", &[], now)).await.expect("an uninstall");
}

#[tokio::test(start_paused = true)]
async fn stalled_node_leaves_its_service_by_the_label_and_returns() {
    let scenario = start_with_label().await;
    stall_until_rerouted(&scenario).await;
    assert_eq!(scenario.pod(POD)["metadata"]["labels"][IN_ROTATION], "false");
    recover_until_rejoined(&scenario).await;
}

#[tokio::test(start_paused = true)]
async fn label_that_mainstay_adds_reroutes_pods_whose_template_lacks_it() {
    let remediation = json!({"reroute": {"addLabel": true}, "restart": {}});
    let scenario = Scenario::of_full_nodes(3, &json!({"mode": "DryRun", "remediation": remediation})).await;
    scenario.fleet.create(
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "rpc", "namespace": NAMESPACE},
        "spec": {"selector": {"app": FULL_NODES, IN_ROTATION: "true"}, "ports": [{"name": "rpc", "port": 26657}]}}),
    );
    sleep(REACTION).await;
    assert_eq!(serving(&scenario), [""; 0], "a dry run changes no pod");
    scenario.edit_policy(FULL_NODES, &json!({"mode": "Enforce"})).await;
    sleep(2 * SECOND).await;
    assert_eq!(serving(&scenario), ALL);

    stall_until_rerouted(&scenario).await;
    scenario.patch(&format!("{PODS}/{POD}"), &json!({"metadata": {"labels": {IN_ROTATION: null}}})).await;
    sleep(REACTION).await;
    assert_eq!(serving(&scenario), [ALL[0], ALL[2]], "an unhealthy pod whose labels were reset stays out");
    scenario.wait_until_restarted(POD).await;
    assert_eq!(serving(&scenario), ALL);

    scenario.edit_policy(FULL_NODES, &json!({"mode": "Observe"})).await;
    sleep(2 * SECOND).await;
    for pod in ALL {
        scenario.delete(&format!("{PODS}/{pod}")).await;
    }
    sleep(90 * SECOND).await;
    assert_eq!(serving(&scenario), ALL, "a rollout after a return to Observe leaves the Service its pods");

    uninstall(&scenario).await;
    sleep(SECOND).await;
    assert_eq!(serving(&scenario), ALL);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn label_is_restored_when_the_policy_is_deleted_and_at_an_uninstall() {
    let scenario = start_with_label().await;
    stall_until_rerouted(&scenario).await;
    scenario.delete(&format!("{POLICIES}/{FULL_NODES}")).await;
    sleep(MINUTE).await;
    assert_eq!(serving(&scenario), ALL);

    scenario.fleet.create(policy(FULL_NODES, "FullNode"));
    wait_until_serving(&scenario, false).await;
    uninstall(&scenario).await;
    assert_eq!(scenario.pod(POD)["metadata"]["labels"][IN_ROTATION], "true");
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn stalled_node_leaves_a_plain_service_by_its_readiness_gate_and_returns() {
    let scenario = start_with_gate().await;
    stall_until_rerouted(&scenario).await;
    let pod = scenario.pod(POD);
    let gate = condition(&pod, IN_ROTATION);
    assert_eq!((text(&gate["status"]), text(&gate["reason"])), ("False", "OutOfRotation"));
    assert_eq!(condition(&pod, "ContainersReady")["status"], "True");
    assert_eq!(condition(&pod, "Ready")["status"], "False");
    recover_until_rejoined(&scenario).await;
}

#[tokio::test(start_paused = true)]
async fn readiness_gate_opens_for_a_recreated_pod_and_at_an_uninstall() {
    let scenario = start_with_gate().await;
    stall_until_rerouted(&scenario).await;
    scenario.delete(&format!("{PODS}/{POD}")).await;
    wait_until_serving(&scenario, true).await;
    scenario.wait_until_healthy(3).await;

    scenario.stall(ALL[2]);
    scenario.wait_for_phase(ALL[2], "reroute", "Succeeded").await;
    assert_eq!(condition(&scenario.pod(ALL[2]), IN_ROTATION)["status"], "False");
    uninstall(&scenario).await;
    assert_eq!(condition(&scenario.pod(ALL[2]), IN_ROTATION)["status"], "True");
    scenario.assert_removed(&[]);
    scenario.finish();
}
