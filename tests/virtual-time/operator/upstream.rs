//! A real API server may send the labels of a switch only after that step has ended.

use std::time::Duration;

use mainstay_resources::{SERVING, SERVING_SINCE, SERVING_UNTIL};
use mainstay_test_support::fleet::{NAMESPACE, stateful_set};
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{Scenario, policy_with, text};

#[tokio::test(start_paused = true)]
async fn relayer_is_restarted_as_soon_as_the_labels_show_another_upstream() {
    // One of two moments is far from a regular evaluation.
    for after_warm_up in [200, 215] {
        let mut scenario = Scenario::empty();
        let step = json!({"prefer": [{"statefulset.kubernetes.io/pod-name": "full-nodes-0"}]});
        scenario.add_full_nodes(2, &json!({"remediation": {"switchUpstream": step}}));
        scenario.fleet.create(
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "upstream", "namespace": NAMESPACE},
            "spec": {"selector": {SERVING: "true"}, "ports": [{"port": 26657}]}}),
        );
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
