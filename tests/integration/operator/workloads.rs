//! Pods of a Deployment, during a rollout, on a cordoned node, and without a controller.

use mainstay_test_support::fleet::{NAMESPACE, policy, stateful_set};
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, Scenario, WARM_UP, name, text};

const POD: &str = "full-nodes-1";

/// Hangs a pod, and checks that this guard blocks its restart beyond its warm-up.
async fn assert_blocked(scenario: &Scenario, policy: &str, pod: &str, guard: &str) {
    scenario.hang(pod);
    scenario.wait_until_blocked(policy, pod, guard).await;
    sleep(WARM_UP).await;
    scenario.assert_removed(&[]);
}

#[tokio::test(start_paused = true)]
async fn replacement_of_a_deployments_pod_is_verified_under_its_new_name() {
    let scenario = Scenario::of_full_nodes(2, &json!({})).await;
    let spec = &stateful_set("deployed", 1)["spec"];
    scenario.fleet.create(json!({"apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": "deployed", "namespace": NAMESPACE},
        "spec": {"replicas": 1, "selector": spec["selector"], "template": spec["template"]}}));
    scenario.fleet.create(policy("deployed", "FullNode"));
    scenario.wait_until_healthy(3).await;
    let deployed = || -> Vec<String> {
        let pods = scenario.fleet.pods();
        pods.iter().map(|pod| name(pod).to_owned()).filter(|name| name.starts_with("deployed")).collect()
    };
    let first = deployed().remove(0);
    scenario.hang(&first);
    let restart = scenario.wait_for_phase(&first, "restart", "Succeeded").await;
    assert_ne!(restart["spec"]["target"]["slot"], first.as_str());
    scenario.wait_until("one other pod", || matches!(&deployed()[..], [second] if *second != first)).await;
    scenario.assert_removed(&[&first]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn revision_that_waits_for_a_deletion_blocks_a_restart() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let path = format!("/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{FULL_NODES}");
    let revise = |annotations| json!({"spec": {"updateStrategy": {"type": "OnDelete"}, "template": {"metadata": {"annotations": annotations}}}});
    scenario.patch(&path, &revise(json!({"example.org/revision": "2"}))).await;
    assert_blocked(&scenario, FULL_NODES, POD, "Rollout").await;
    scenario.patch(&path, &revise(json!(null))).await;
    scenario.wait_until_restarted(POD).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn cordoned_kubernetes_node_blocks_a_restart() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let path = format!("/api/v1/nodes/{}", text(&scenario.pod(POD)["spec"]["nodeName"]));
    scenario.patch(&path, &json!({"spec": {"unschedulable": true}})).await;
    assert_blocked(&scenario, FULL_NODES, POD, "NodeUnfit").await;
    scenario.patch(&path, &json!({"spec": {"unschedulable": false}})).await;
    scenario.wait_until_restarted(POD).await;
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn pod_without_a_controller_is_not_restarted() {
    let scenario = Scenario::of_full_nodes(2, &json!({})).await;
    scenario.fleet.create(json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "bare", "namespace": NAMESPACE, "labels": {"app": "bare"}},
        "spec": stateful_set("bare", 1)["spec"]["template"]["spec"]}));
    scenario.fleet.create(policy("bare", "FullNode"));
    scenario.wait_until_healthy(3).await;
    assert_blocked(&scenario, "bare", "bare", "NeverTouched").await;
    scenario.finish();
}
