//! The shipped presets on a real chain, at their own pace.

use std::time::Duration;

use mainstay_test_support::cluster::{
    control::{apply, wait_at_most},
    scenario::Scenario,
    traffic::{Client, LABEL, service, wait_for_rotation},
};
use serde_json::json;

/// One interval of the polls, and `reroute.after` (milliseconds).
const LEAVES_WITHIN: i64 = 15_000;
/// The requests to the API server, the endpoint controller, and kube-proxy, which writes its rules once a second.
const KUBERNETES_FOLLOWS_WITHIN: i64 = 2_000;

#[test]
#[ignore = "needs the local cluster"]
fn hung_node_of_two_without_references_leaves_its_service_and_is_restarted() {
    let scenario = Scenario::with("presets", &["--validators", "1"], &[]);
    // The validator would be a witness of the chain's head.
    scenario.kubectl(&["delete", "nhp", "validators"]);
    scenario.kubectl(&["scale", "statefulset", "full", "--replicas=2"]);
    let template = json!({"metadata": {"labels": {LABEL: "true"}}});
    let address = service(&scenario, &template, &json!({"app": "cometbft", "role": "full", LABEL: "true"}));
    let namespace = &scenario.namespace;
    let policy = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "full-nodes", "namespace": namespace},
        "spec": {"network": namespace, "role": "FullNode", "mode": "Enforce",
            "selector": {"matchLabels": {"app": "cometbft", "role": "full"}}},
    });
    apply(&policy.to_string()).expect("a policy");
    scenario.wait_until_healthy("full-nodes", 2);

    let client = Client::of(address);
    let (_, hung_at) = scenario.hang("full-1");
    wait_for_rotation(&scenario, "full-1", "reroute", hung_at);
    let is_restarted = || {
        let is_restart = |of: &serde_json::Value| of["spec"]["action"]["restart"].is_object();
        scenario.journal("full-1").into_iter().find(|of| is_restart(of) && of["status"]["phase"] == "Succeeded")
    };
    // The pod is new, so that its restart waits for the end of `warmUp`.
    wait_at_most("the restart of full-1", Duration::from_secs(600), is_restarted).expect("a restart");
    scenario.wait_until_healthy("full-nodes", 2);

    let [(pod, removed_at)] = &scenario.removals()[..] else { panic!("not exactly one removal") };
    assert_eq!(pod, "full-1");
    let failed = client.seen().into_iter().filter(|(at, who)| who.is_err() && at < removed_at);
    let last_failure = failed.map(|(at, _)| at).max().expect("a request to the hung node");
    let served_for = last_failure - hung_at;
    println!("the last request to the hung node began {served_for} ms after the fault");
    assert!(served_for <= LEAVES_WITHIN + KUBERNETES_FOLLOWS_WITHIN, "it got requests for {served_for} ms");
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}

#[test]
#[ignore = "needs the local cluster"]
fn hung_validator_is_restarted_within_75_seconds_and_signs_again() {
    let scenario = Scenario::with("unsigned", &["--validators", "4"], &[]);
    let namespace = &scenario.namespace;
    scenario.kubectl(&["delete", "nhp", "validators"]);
    // Without `warmUp`, the test would first wait five minutes for its new pods to age.
    let policy = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "signers", "namespace": namespace},
        "spec": {"network": namespace, "role": "Validator", "mode": "Enforce", "guard": {"warmUp": "1m"},
            "selector": {"matchLabels": {"app": "cometbft", "role": "validator"}}},
    });
    apply(&policy.to_string()).expect("a policy");
    scenario.wait_until_healthy("signers", 4);

    let (_, hung_at) = scenario.hang("val-1");
    let has_succeeded = || scenario.journal("val-1").into_iter().find(|of| of["status"]["phase"] == "Succeeded");
    let restart =
        wait_at_most("the restart of val-1", Duration::from_secs(400), has_succeeded).expect("a restart");
    assert!(restart.to_string().contains("preset/unsigned"), "{restart}");
    scenario.wait_until_healthy("signers", 4);

    let [(pod, removed_at)] = &scenario.removals()[..] else { panic!("not exactly one removal") };
    let after = removed_at - hung_at;
    println!("{pod} was restarted {after} ms after the fault");
    assert!(pod == "val-1" && (60_000..=75_000).contains(&after), "{pod} after {after} ms");
}
