//! Two policies for the same pods, and a selector that matches too much.

use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, SEVERAL_EVALUATIONS, Scenario, WARM_UP, condition, policy_with};

#[tokio::test(start_paused = true)]
async fn overlapping_policies_take_no_step_until_one_has_a_higher_priority() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.fleet.create(policy_with(
        "other",
        "FullNode",
        &json!({"selector": {"matchLabels": {"app": FULL_NODES}}}),
    ));
    scenario.wait_until_healthy(6).await;
    let both = [FULL_NODES, "other"];
    let conflicts = || {
        both.map(|policy| condition(&scenario.get("nodehealthpolicies", policy), "Conflict")["status"] == "True")
    };
    scenario.hang("full-nodes-1");
    for policy in both {
        let why = scenario.wait_until_blocked(policy, "full-nodes-1", "Conflict").await;
        assert!(why.contains("acts on this pod with the same priority"), "{why}");
    }
    sleep(WARM_UP).await;
    assert_eq!(conflicts(), [true; 2]);
    scenario.assert_removed(&[]);
    assert!(scenario.fleet.list("noderemediations").is_empty(), "{}", scenario.describe());

    scenario.edit_policy("other", &json!({"priority": 1})).await;
    scenario.wait_until_restarted("full-nodes-1").await;
    scenario.wait_until_healthy(6).await;
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&["full-nodes-1"]);
    for remediation in scenario.fleet.list("noderemediations") {
        assert_eq!(remediation["spec"]["policy"]["name"], "other");
    }
    assert_eq!(conflicts(), [false; 2]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn widened_selector_causes_no_restart_of_the_new_targets() {
    const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
    let mut scenario = Scenario::empty();
    // `minHealthy` would block too.
    let fields = json!({"selector": {"matchLabels": {"app": FULL_NODES, POD_NAME: "full-nodes-0"}},
        "guard": {"minHealthy": 0}});
    scenario.add_full_nodes(5, &fields);
    scenario.add_observed_validators();
    scenario.start_operator();
    scenario.wait_until_healthy(3).await;
    let original = "full-nodes-0";
    scenario.hang(original);
    scenario.wait_until_restarted(original).await;

    scenario.edit_policy(FULL_NODES, &json!({"selector": {"matchLabels": {POD_NAME: null}}})).await;
    scenario.wait_until_healthy(7).await;
    let added = ["full-nodes-1", "full-nodes-2", "full-nodes-3", "full-nodes-4"];
    for pod in added {
        scenario.hang(pod);
    }
    for pod in added {
        let why = scenario.wait_until_blocked(FULL_NODES, pod, "Growth").await;
        assert!(why.contains("of 5 targets are new"), "{why}");
    }
    sleep(MINUTE).await;
    scenario.assert_removed(&[original]);
    scenario.finish();
}
