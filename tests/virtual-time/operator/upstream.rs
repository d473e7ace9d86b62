//! The choice of an upstream, and what follows a switch.

use std::time::Duration;

use mainstay_resources::{SERVING, SERVING_SINCE, SERVING_UNTIL};
use mainstay_test_support::fleet::{NAMESPACE, stateful_set};
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{Scenario, policy_with, text};

fn create_two_nodes_and_prefer_the_first() -> Scenario {
    let scenario = Scenario::empty();
    let step = json!({"prefer": [{"statefulset.kubernetes.io/pod-name": "full-nodes-0"}]});
    scenario.add_full_nodes(2, &json!({"remediation": {"switchUpstream": step}}));
    scenario.fleet.create(
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "upstream", "namespace": NAMESPACE},
        "spec": {"selector": {SERVING: "true"}, "ports": [{"port": 26657}]}}),
    );
    scenario
}

#[tokio::test(start_paused = true)]
async fn preferred_pod_that_misses_a_poll_of_a_new_policy_becomes_the_upstream() {
    for after_health in [2, 5, 8, 11] {
        let mut scenario = create_two_nodes_and_prefer_the_first();
        scenario.start_operator();
        scenario.wait_until_healthy(2).await;
        sleep(Duration::from_secs(after_health)).await;
        scenario.hang("full-nodes-0");
        sleep(Duration::from_secs(5)).await;
        scenario.recover("full-nodes-0");
        sleep(Duration::from_secs(90)).await;
        assert_eq!(
            scenario.steps("full-nodes-1"),
            Vec::<String>::new(),
            "after {after_health} s: {}",
            scenario.describe()
        );
        assert_eq!(scenario.pod("full-nodes-0")["metadata"]["labels"][SERVING], "true");
    }
}

#[tokio::test(start_paused = true)]
async fn new_policy_chooses_its_upstream_at_the_first_block_or_after_the_wait_for_the_preferred_pod() {
    // New pods sync for some seconds.
    for (pod_age, hangs, upstream, seconds) in [
        (60, false, "full-nodes-0", 0..=13),
        (0, false, "full-nodes-0", 0..=18),
        (60, true, "full-nodes-1", 30..=38),
    ] {
        let mut scenario = create_two_nodes_and_prefer_the_first();
        sleep(Duration::from_secs(pod_age)).await;
        if hangs {
            scenario.hang("full-nodes-0");
        }
        scenario.start_operator();
        let began = scenario.elapsed();
        scenario.wait_until("a choice", || scenario.steps(upstream) == ["switchUpstream"]).await;
        let waited = scenario.elapsed().saturating_sub(began).as_secs();
        assert!(seconds.contains(&waited), "{upstream} after {waited} s");
    }
}

/// A real API server may send the labels of a switch only after that step has ended.
#[tokio::test(start_paused = true)]
async fn relayer_is_restarted_as_soon_as_the_labels_show_another_upstream() {
    // One of two moments is far from a regular evaluation.
    for after_warm_up in [200, 215] {
        let mut scenario = create_two_nodes_and_prefer_the_first();
        scenario.fleet.create(stateful_set("hermes", 1));
        let fields = json!({"telemetry": [{"name": "metrics", "scrape": {"port": "rpc"}}],
            "needs": [{"policy": "full-nodes", "match": "Serving"}]});
        scenario.fleet.create(policy_with("hermes", "Relayer", &fields));
        scenario.start_operator();
        scenario.wait_for_phase("full-nodes-0", "switchUpstream", "Succeeded").await;
        sleep(Duration::from_secs(after_warm_up)).await;
        // So that no step of the nodes' policy follows, whose end would start an evaluation.
        scenario.edit_policy("full-nodes", &json!({"guard": {"pause": ["test"]}})).await;
        sleep(Duration::from_secs(2)).await;

        let former = scenario.pod("full-nodes-0");
        let since: u64 = text(&former["metadata"]["annotations"][SERVING_SINCE]).parse().unwrap();
        let now = (since + after_warm_up * 1000).to_string();
        for (pod, serves, time) in
            [("full-nodes-1", "true", SERVING_SINCE), ("full-nodes-0", "false", SERVING_UNTIL)]
        {
            let change = json!({"metadata": {"labels": {SERVING: serves}, "annotations": {time: now}}});
            scenario.patch(&format!("/api/v1/namespaces/{NAMESPACE}/pods/{pod}"), &change).await;
        }
        sleep(Duration::from_secs(3)).await;
        scenario.assert_removed(&["hermes-0"]);
    }
}
