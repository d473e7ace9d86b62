//! The replacement of a failed pod gets clients when it has caught up, and the status says what becomes of open connections.

use mainstay_demo::Condition;
use mainstay_test_support::fleet::stateful_set;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, PODS, SECOND, Scenario, WARM_UP};

const POD: &str = "full-nodes-1";
const LABEL: &str = "mainstay.dev/in-rotation";

async fn start(has_gate: bool) -> Scenario {
    let mut scenario = Scenario::empty();
    scenario
        .add_full_nodes(3, &json!({"remediation": {"reroute": {"addLabel": true}, "restart": {}, "page": {}}}));
    let mut selector = json!({"app": FULL_NODES});
    if has_gate {
        let template = json!({"spec": {"readinessGates": [{"conditionType": LABEL}]}});
        let path = format!("/apis/apps/v1/namespaces/chain/statefulsets/{FULL_NODES}");
        scenario.patch(&path, &json!({"spec": {"template": template}})).await;
    } else {
        selector[LABEL] = json!("true");
    }
    scenario
        .fleet
        .create(json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "rpc", "namespace": "chain"},
        "spec": {"selector": selector}}));
    scenario.start_operator();
    sleep(WARM_UP + MINUTE).await;
    scenario
}

fn gets_clients(pod: &Value) -> bool {
    let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
    pod["metadata"]["labels"][LABEL] == "true"
        || conditions.any(|of| of["type"] == LABEL && of["status"] == "True")
}

/// Returns when there is a new pod, which stays 12 blocks behind.
async fn wait_for_replacement(scenario: &Scenario, former: &Value) {
    let is_new = |pod: &Value| pod["metadata"]["name"] == POD && pod["metadata"]["uid"] != *former;
    scenario.wait_until("a new pod", || scenario.fleet.pods().iter().any(|pod| is_new(pod))).await;
    scenario.set_node(POD, |head| Condition::Stuck(head - 12));
    sleep(20 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn replacement_of_a_failed_pod_waits_until_it_has_caught_up_or_no_other_serves() {
    for (has_gate, is_alone) in [(false, false), (true, false), (false, true)] {
        let scenario = start(has_gate).await;
        let former = scenario.pod(POD)["metadata"]["uid"].clone();
        scenario.hang(POD);
        wait_for_replacement(&scenario, &former).await;
        assert!(!gets_clients(&scenario.pod(POD)), "{has_gate}: {}", scenario.describe());
        if is_alone {
            scenario.hang("full-nodes-0");
            scenario.hang("full-nodes-2");
        } else {
            scenario.recover(POD);
        }
        sleep(30 * SECOND).await;
        assert!(gets_clients(&scenario.pod(POD)), "{has_gate} {is_alone}: {}", scenario.describe());
    }
}

#[tokio::test(start_paused = true)]
async fn replacement_of_a_healthy_pod_gets_clients_at_once() {
    let scenario = start(false).await;
    let former = scenario.pod(POD)["metadata"]["uid"].clone();
    scenario.delete(&format!("{PODS}/{POD}")).await;
    wait_for_replacement(&scenario, &former).await;
    assert!(scenario.pod(POD)["metadata"]["labels"][LABEL].is_string());
}

#[tokio::test(start_paused = true)]
async fn incident_says_whether_a_proxy_closes_open_connections() {
    let scenario = start(false).await;
    scenario.keep_hanging(&[POD]);
    sleep(MINUTE).await;
    let read = || scenario.get("nodehealthpolicies", FULL_NODES)["status"].clone();
    assert!(read()["incidents"].to_string().contains("but open ones stay"), "{}", read());
    let mut proxy = stateful_set("proxy", 1);
    proxy["spec"]["template"]["metadata"]["labels"]["mainstay.dev/proxy-of"] = json!(FULL_NODES);
    scenario.fleet.create(proxy);
    sleep(MINUTE).await;
    assert!(read()["incidents"].to_string().contains("no requests through the proxy"), "{}", read());
    assert_eq!(read()["protection"][1]["hasProxy"], true);
}
