//! The shortest way through everything that a user installs: image, chart, CRDs, a real chain and a real kubelet.

use mainstay_test_support::cluster::{
    rig::{get, remediations},
    stage::Stage,
};
use serde_json::Value;

#[test]
#[ignore = "needs the local cluster"]
fn installed_chart_restarts_a_hung_node_and_verifies_it() {
    let stage = Stage::with("smoke", &["--validators", "1"], &[]);
    stage.full_nodes("{minHealthy: 51%, warmUp: 5s}");
    let uid = |pod: &str| get(&["-n", &stage.namespace, "pod", pod])["metadata"]["uid"].clone();
    let pods = ["full-0", "full-1", "full-2", "val-0"];
    let before = pods.map(uid);
    assert!(before.iter().all(Value::is_string), "{before:?}");

    stage.hang("full-1");
    stage.healed("full-1");

    let removed: Vec<_> = stage.removals().into_iter().map(|(pod, _)| pod).collect();
    assert_eq!(removed, ["full-1"], "the removals in the API server's audit log");
    let replaced: Vec<_> = pods.into_iter().zip(&before).filter(|(pod, old)| uid(pod) != **old).collect();
    assert_eq!(replaced, [("full-1", &before[1])]);
    let [remediation] = &remediations(&stage.namespace)[..] else { panic!("not exactly one remediation") };
    assert_eq!(remediation["spec"]["target"]["uid"], before[1]);
    assert!(remediation["spec"]["action"]["restart"].is_object(), "{remediation}");
    let timeline = remediation["status"]["timeline"].as_array().expect("a timeline");
    assert!(timeline.iter().any(|entry| entry["phase"] == "Verifying"), "{remediation}");
    stage.healthy("full-nodes", 3);
    assert_eq!(stage.seats(), 0);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}
