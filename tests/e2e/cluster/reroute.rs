//! No pod stays out of its Service without a policy or a Mainstay that could return it.

use mainstay_test_support::cluster::{
    control::{get, now, uninstall, wait_for},
    scenario::Scenario,
    traffic::{LABEL, cut_off_peers, policy, service, wait_for_rotation, wait_until_all_serve},
};
use serde_json::json;

fn label(scenario: &Scenario, pod: &str) -> String {
    let pod = get(&["-n", &scenario.namespace, "pod", pod]);
    pod["metadata"]["labels"][LABEL].as_str().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "needs the local cluster"]
fn label_is_restored_when_the_policy_is_deleted_and_when_mainstay_is_uninstalled() {
    let scenario = Scenario::with("reroute", &["--validators", "2", "--block-time", "500"], &[]);
    // The Service selects pods by the label.
    let template = json!({"metadata": {"labels": {LABEL: "true"}}});
    let address = service(&scenario, &template, &json!({"app": "cometbft", "role": "full", LABEL: "true"}));
    policy(&scenario);
    scenario.wait_until_healthy("full-nodes", 3);
    wait_until_all_serve(address);

    let begun = now();
    cut_off_peers(&scenario, "full-1", true);
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    assert_eq!(label(&scenario, "full-1"), "false");
    scenario.kubectl(&["delete", "nhp", "full-nodes"]);
    wait_for("the label to be restored", || (label(&scenario, "full-1") == "true").then_some(()));
    policy(&scenario);
    let begun = now();
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    uninstall(&scenario.system).expect("an uninstall");
    assert_eq!(label(&scenario, "full-1"), "true", "no process could restore it later");
}
