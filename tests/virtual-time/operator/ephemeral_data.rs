//! Pods whose data are on an `emptyDir`. The suite `ephemeral-data` has a real kubelet for the restart of a container.

use mainstay_core::plan::{Guard, Step, guards_of};
use mainstay_test_support::fleet::{NAMESPACE, NETWORK, stateful_set};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, MINUTE, PODS, REACTION, RULE_FOR, Scenario, WARM_UP, condition, policy_with, text,
};

const POD: &str = "full-nodes-1";
const PINNED: &str = "simulated:pinned@sha256:0a";

async fn start(fields: &Value) -> Scenario {
    let (mut scenario, mut nodes) = (Scenario::empty(), stateful_set(FULL_NODES, 3));
    let spec = &mut nodes["spec"]["template"]["spec"];
    spec["volumes"] = json!([{"name": "storage", "emptyDir": {}}]);
    spec["containers"][0]["volumeMounts"] = json!([{"name": "storage", "mountPath": "/data"}]);
    scenario.fleet.create(nodes);
    scenario.fleet.create(policy_with(FULL_NODES, "FullNode", fields));
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;
    sleep(WARM_UP).await;
    scenario
}

/// Reports what a kubelet does of a container whose image is from a registry.
async fn report_container(scenario: &Scenario, restarts: u32) {
    let mut status = scenario.pod(POD)["status"]["containerStatuses"][0].clone();
    (status["imageID"], status["restartCount"]) = (json!("simulated@sha256:0a"), json!(restarts));
    if restarts > 0 {
        status["state"]["running"]["startedAt"] = json!(scenario.fleet.cluster.now());
    }
    scenario.patch(&format!("{PODS}/{POD}/status"), &json!({"status": {"containerStatuses": [status]}})).await;
}

fn read_image(scenario: &Scenario) -> Value {
    scenario.pod(POD)["spec"]["containers"][0]["image"].clone()
}

async fn restart_container_once_it_is_pinned(scenario: &Scenario) {
    scenario.wait_until("a pinned image", || read_image(scenario) == PINNED).await;
    sleep(MINUTE / 2).await;
    report_container(scenario, 1).await;
}

#[test]
fn every_step_that_ends_a_pod_is_guarded() {
    for step in Step::ALL.into_iter().filter(|step| step.spec().replaces_the_pod || *step == Step::Standby) {
        assert!(guards_of(step).contains(&Guard::EphemeralData), "{step:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn pod_with_data_on_an_empty_dir_is_paged_and_removed_only_with_consent() {
    let scenario = start(&json!({})).await;
    let limited = condition(&scenario.get("nodehealthpolicies", FULL_NODES), "Limited");
    assert!(
        text(&limited["message"]).contains("no restart of any pod: a new pod would lose the emptyDir"),
        "{limited}"
    );
    scenario.hang(POD);
    sleep(RULE_FOR + 2 * REACTION).await;
    assert!(
        json!(scenario.pages()).to_string().contains("disposableVolumes: [storage]"),
        "{}",
        scenario.describe()
    );
    scenario.request_restart(POD, "by-hand", NETWORK);
    assert_eq!(scenario.wait_for_phase(POD, "restart", "Withdrawn").await["status"]["reason"], "EphemeralData");
    scenario.assert_removed(&[]);

    scenario.edit_policy(FULL_NODES, &json!({"disposableVolumes": ["storage"]})).await;
    scenario.wait_until_restarted(POD).await;
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn container_is_restarted_alone_once_its_disruption_budget_allows() {
    let scenario = start(&json!({})).await;
    scenario.fleet.create(json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget",
        "metadata": {"name": "all", "namespace": NAMESPACE},
        "spec": {"minAvailable": 3, "selector": {"matchLabels": {"app": FULL_NODES}}}}));
    report_container(&scenario, 0).await;
    let uid = scenario.pod(POD)["metadata"]["uid"].clone();
    scenario.hang(POD);
    assert_eq!(scenario.wait_for_phase(POD, "restart", "Withdrawn").await["status"]["reason"], "DisruptionBudget");
    assert_eq!(read_image(&scenario), "simulated");

    scenario.delete("/apis/policy/v1/namespaces/chain/poddisruptionbudgets/all").await;
    restart_container_once_it_is_pinned(&scenario).await;
    scenario.recover(POD);
    let restart = scenario.wait_for_phase(POD, "restart", "Succeeded").await;
    assert_eq!(restart["spec"]["action"]["restart"]["container"], "node");
    assert_eq!((&scenario.pod(POD)["metadata"]["uid"], read_image(&scenario)), (&uid, json!(PINNED)));
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn restart_of_a_container_that_stalls_again_fails_and_is_paged() {
    let scenario = start(&json!({})).await;
    report_container(&scenario, 0).await;
    scenario.stall(POD);
    restart_container_once_it_is_pinned(&scenario).await;
    scenario.wait_for_phase(POD, "restart", "Failed").await;
    assert_eq!(scenario.wait_for_page("firing").await["cause"], "Stalled");
    assert_eq!(read_image(&scenario), PINNED);
}

#[tokio::test(start_paused = true)]
async fn requested_restart_keeps_the_data_too() {
    let scenario = start(&json!({"mode": "Observe"})).await;
    report_container(&scenario, 0).await;
    scenario.hang(POD);
    sleep(RULE_FOR + REACTION).await;
    scenario.request_restart(POD, "by-hand", NETWORK);
    restart_container_once_it_is_pinned(&scenario).await;
    scenario.recover(POD);
    let restart = scenario.wait_for_phase(POD, "restart", "Succeeded").await;
    assert_eq!(scenario.pod(POD)["metadata"]["uid"], restart["spec"]["target"]["uid"]);
}
