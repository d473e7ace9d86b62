//! Which questions the nodes of a fleet get from the operator, with the shipped preset.

use std::sync::{Arc, Mutex};

use mainstay_test_support::fleet::NETWORK;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, Scenario, WARM_UP, goes_to};

const POD: &str = "full-nodes-0";

/// For each operator: how often the pod gets each of these requests in the next minutes.
async fn count_requests<const N: usize>(scenario: &Scenario, minutes: u32, paths: [&str; N]) -> Vec<[usize; N]> {
    let mut all = Vec::new();
    for operator in &scenario.operators {
        let (api, asked) = (scenario.fleet.cluster.api.clone(), Arc::new(Mutex::new(Vec::new())));
        all.push(Arc::clone(&asked));
        operator.intercept(move |request| {
            asked
                .lock()
                .expect("a lock")
                .extend(goes_to(&api, request.uri(), POD).then(|| request.uri().path().to_owned()));
            None
        });
    }
    sleep(minutes * MINUTE).await;
    let count = |asked: &[String]| paths.map(|path| asked.iter().filter(|of| *of == path).count());
    all.iter().map(|asked| count(&asked.lock().expect("a lock"))).collect()
}

#[tokio::test(start_paused = true)]
async fn healthy_node_is_rarely_asked_for_details_and_more_rarely_by_a_replica_that_does_not_lead() {
    let mut scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.start_operator();
    sleep(WARM_UP).await;
    assert_eq!(scenario.leaders().await, [0]);
    let counts = count_requests(&scenario, 10, ["/status", "/net_info", "/abci_info", "/consensus_state"]).await;
    assert_eq!(counts, [[120, 10, 10, 5], [120, 2, 2, 1]]);
}

#[tokio::test(start_paused = true)]
async fn stalled_node_is_asked_for_its_state_in_every_poll() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    scenario.stall(POD);
    sleep(MINUTE / 4).await;
    assert_eq!(count_requests(&scenario, 1, ["/status", "/abci_info", "/net_info"]).await, [[12, 12, 4]]);
}

#[tokio::test(start_paused = true)]
async fn signal_of_an_added_rule_is_read_in_every_poll() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let rule = json!({"name": "busy", "signal": "mempool", "above": 5000, "for": "10s"});
    scenario.edit_policy(FULL_NODES, &json!({"rules": [rule]})).await;
    sleep(MINUTE).await;
    assert_eq!(count_requests(&scenario, 1, ["/num_unconfirmed_txs", "/net_info"]).await, [[12, 1]]);
}

#[tokio::test(start_paused = true)]
async fn node_is_asked_for_its_state_in_every_poll_in_the_minute_before_an_upgrade() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    sleep(MINUTE).await;
    let head = scenario.get("networks", NETWORK)["status"]["referenceHead"]["height"].as_u64().expect("a head");
    // Ten blocks take a minute, and the status is up to one old.
    let change = json!({"spec": {"declaredUpgrades": [{"name": "v2", "height": head + 40}]}});
    scenario.patch(&format!("/apis/mainstay.dev/v1alpha1/networks/{NETWORK}"), &change).await;
    let mut counts = Vec::new();
    for minutes in [1, 4, 1] {
        counts.push(count_requests(&scenario, minutes, ["/abci_info"]).await[0][0]);
    }
    assert!(matches!(counts[..], [..=2, 12..=20, ..=2]), "{counts:?}");
}
