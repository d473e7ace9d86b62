//! A node that falls behind leaves its Service and returns, without a failed request.

use std::collections::BTreeMap;

use mainstay_test_support::cluster::{
    control::{get, now, uninstall, wait_for},
    scenario::Scenario,
    traffic::{Client, LABEL, cut_off_peers, policy, service, wait_for_rotation, wait_until_all_serve},
};
use serde_json::json;

fn label(scenario: &Scenario, pod: &str) -> String {
    let pod = get(&["-n", &scenario.namespace, "pod", pod]);
    pod["metadata"]["labels"][LABEL].as_str().unwrap_or_default().to_owned()
}

#[test]
#[ignore = "needs the local cluster"]
fn label_reroutes_a_lagging_node_without_a_failed_request() {
    let scenario = Scenario::with("reroute", &["--validators", "2", "--block-time", "500"], &[]);
    // The Service selects pods by the label.
    let template = json!({"metadata": {"labels": {LABEL: "true"}}});
    let address = service(&scenario, &template, &json!({"app": "cometbft", "role": "full", LABEL: "true"}));
    policy(&scenario);
    scenario.wait_until_healthy("full-nodes", 3);
    wait_until_all_serve(address);

    let client = Client::of(address);
    let begun = now();
    cut_off_peers(&scenario, "full-1", true);
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    let last = client.wait_until_avoided("full-1");
    assert_eq!(label(&scenario, "full-1"), "false");
    assert_eq!(client.answered("full-1", last).1, None, "it got a request while out of rotation");

    let back = now();
    cut_off_peers(&scenario, "full-1", false);
    wait_for_rotation(&scenario, "full-1", "rejoin", back);
    let again = wait_for("it to serve again", || client.answered("full-1", back).1);
    println!("it answered again {} ms after its peers came back", again - back);
    let failed: Vec<_> = client.seen().into_iter().filter(|(_, who)| who.is_err()).collect();
    assert_eq!(failed, Vec::new(), "no request failed");
    let mut shares = BTreeMap::<String, usize>::new();
    for (_, who) in client.seen() {
        *shares.entry(who.unwrap_or_default()).or_default() += 1;
    }
    println!("answers: {shares:?}");
    drop(client);
    assert_eq!(scenario.removals(), Vec::new());
    assert_eq!(scenario.concurrency_locks(), 0);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());

    // The label is restored when the policy is deleted, and when Mainstay is uninstalled.
    let begun = now();
    cut_off_peers(&scenario, "full-1", true);
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    scenario.kubectl(&["delete", "nhp", "full-nodes"]);
    wait_for("the label to be restored", || (label(&scenario, "full-1") == "true").then_some(()));
    policy(&scenario);
    let begun = now();
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    uninstall(&scenario.system).expect("an uninstall");
    assert_eq!(label(&scenario, "full-1"), "true", "no process could restore it later");
}
