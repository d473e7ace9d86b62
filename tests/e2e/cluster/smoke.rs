//! The shortest way through everything that a user installs: image, chart, CRDs, a real chain and a real kubelet.

use mainstay_test_support::cluster::{
    control::{get, remediations},
    scenario::Scenario,
};
use serde_json::Value;

/// One validator beside the three full nodes.
pub const CHAIN: &[&str] = &["--validators", "1"];

#[test]
#[ignore = "needs the local cluster"]
fn installed_chart_restarts_a_hung_node_and_verifies_it() {
    check_healing_of_hung_node(&Scenario::with("smoke", CHAIN, &[]));
}

/// Hangs a full node, and checks that it alone is restarted, once.
pub fn check_healing_of_hung_node(scenario: &Scenario) {
    scenario.enforce_on_full_nodes("{minHealthy: 51%, warmUp: 5s}");
    let uid = |pod: &str| get(&["-n", &scenario.namespace, "pod", pod])["metadata"]["uid"].clone();
    let pods = ["full-0", "full-1", "full-2", "val-0"];
    let before = pods.map(uid);
    assert!(before.iter().all(Value::is_string), "{before:?}");

    scenario.hang("full-1");
    scenario.wait_until_healed("full-1");

    let removed: Vec<_> = scenario.removals().into_iter().map(|(pod, _)| pod).collect();
    assert_eq!(removed, ["full-1"], "the removals in the API server's audit log");
    let replaced: Vec<_> = pods.into_iter().zip(&before).filter(|(pod, old)| uid(pod) != **old).collect();
    assert_eq!(replaced, [("full-1", &before[1])]);
    let [remediation] = &remediations(&scenario.namespace)[..] else { panic!("not exactly one remediation") };
    assert_eq!(remediation["spec"]["target"]["uid"], before[1]);
    assert!(remediation["spec"]["action"]["restart"].is_object(), "{remediation}");
    let timeline = remediation["status"]["timeline"].as_array().expect("a timeline");
    assert!(timeline.iter().any(|entry| entry["phase"] == "Verifying"), "{remediation}");
    scenario.wait_until_healthy("full-nodes", 3);
    assert_eq!(scenario.concurrency_locks(), 0);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
