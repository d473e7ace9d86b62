//! Pods of a Deployment and of another operator, during a rollout, on a cordoned node, and without a controller.

use mainstay_test_support::fleet::{NAMESPACE, policy, stateful_set};
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, Scenario, WARM_UP, name, outcome, policy_with, text};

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

/// The pods with this label that are not being deleted.
fn running(scenario: &Scenario, app: &str) -> Vec<String> {
    let mut pods = scenario.fleet.pods();
    pods.retain(|pod| pod["metadata"]["labels"]["app"] == app && pod["metadata"]["deletionTimestamp"].is_null());
    pods.iter().map(|pod| name(pod).to_owned()).collect()
}

#[tokio::test(start_paused = true)]
async fn attempts_pass_to_the_replacement_of_a_deployments_pod_and_not_to_its_siblings() {
    let mut scenario = Scenario::empty();
    let spec = &stateful_set("rpc", 4)["spec"];
    scenario.fleet.create(json!({"apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": "rpc", "namespace": NAMESPACE},
        "spec": {"replicas": 4, "selector": spec["selector"], "template": spec["template"]}}));
    let one_restart = json!({"remediation": {"restart": {"attempts": 1}, "page": {}}});
    scenario.fleet.create(policy_with("rpc", "FullNode", &one_restart));
    scenario.start_operator();
    scenario.wait_until_healthy(4).await;
    let first = running(&scenario, "rpc");

    scenario.hang(&first[0]);
    let restart = scenario.wait_for_phase(&first[0], "restart", "Succeeded").await;
    let replacement = running(&scenario, "rpc").into_iter().find(|pod| !first.contains(pod)).expect("a new pod");
    assert_eq!(restart["status"]["replacement"], replacement.as_str());

    scenario.hang(&replacement);
    let page = scenario.wait_for_phase(&replacement, "page", "Succeeded").await;
    assert_eq!(page["spec"]["target"]["slot"], restart["spec"]["target"]["slot"]);
    scenario.recover(&replacement);
    scenario.hang(&first[1]);
    scenario.wait_for_phase(&first[1], "restart", "Succeeded").await;
    assert_eq!(scenario.steps(&first[0]), ["restart"], "no alert about a pod that is still ending");
    let mut removed = [&*first[0], &*first[1]];
    removed.sort_unstable();
    scenario.assert_removed(&removed);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_of_another_operators_pod_succeeds_only_when_the_pod_of_that_name_works() {
    let mut scenario = Scenario::empty();
    // Any object will do as the owner: the test recreates the pods.
    scenario.fleet.create(
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "hub", "namespace": NAMESPACE}}),
    );
    let maps = scenario.fleet.cluster.api.list("", "v1", "configmaps");
    let uid = &maps.iter().find(|map| name(map) == "hub").expect("the owner")["metadata"]["uid"];
    let pod = |name: &str| {
        json!({"apiVersion": "v1", "kind": "Pod", "spec": stateful_set("hub", 1)["spec"]["template"]["spec"],
            "metadata": {"name": name, "namespace": NAMESPACE, "labels": {"app": "hub"}, "ownerReferences": [
                {"apiVersion": "v1", "kind": "ConfigMap", "name": "hub", "uid": uid, "controller": true}]}})
    };
    for name in ["hub-0", "hub-1", "hub-2"] {
        scenario.fleet.create(pod(name));
    }
    scenario.fleet.create(policy("hub", "FullNode"));
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;

    for name in ["hub-0", "hub-1"] {
        let hung_at = scenario.elapsed();
        scenario.hang(name);
        scenario.wait_until("the pod is gone", || scenario.pod(name).is_null()).await;
        assert!(scenario.elapsed() < hung_at + WARM_UP + 2 * MINUTE, "{name} waited for a cooldown");
        sleep(MINUTE).await;
        assert_eq!(outcome(scenario.remediations(name).last().expect("a restart")).0, "Verifying");
        scenario.fleet.create(pod(name));
        assert_eq!(scenario.wait_until_restarted(name).await["status"]["replacement"], name);
    }
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn pod_on_the_hosts_network_is_watched_and_restarted_only_while_the_network_allows_it() {
    let mut scenario = Scenario::empty();
    let mut nodes = stateful_set(FULL_NODES, 3);
    nodes["spec"]["template"]["spec"]["hostNetwork"] = json!(true);
    scenario.fleet.create(nodes);
    scenario.fleet.create(policy(FULL_NODES, "FullNode"));
    scenario.start_operator();
    let allow = async |namespaces: &[&str]| {
        let change = json!({"spec": {"hostNetworkNamespaces": namespaces}});
        scenario.patch("/apis/mainstay.dev/v1alpha1/networks/cosmos", &change).await;
    };
    let names_the_field = || scenario.target(FULL_NODES, POD).to_string().contains("hostNetworkNamespaces");
    scenario.wait_until("the reason in the status", names_the_field).await;

    allow(&[NAMESPACE]).await;
    scenario.wait_until_healthy(3).await;
    scenario.hang(POD);
    scenario.wait_until_restarted(POD).await;

    allow(&[]).await;
    scenario.wait_until("the reason in the status", names_the_field).await;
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
