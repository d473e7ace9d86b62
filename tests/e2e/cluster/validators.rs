//! Real `CometBFT` validators, with the preset's rules and waits.

use std::{fs, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply, state, wait_at_most, wait_for},
    scenario::{Scenario, get_json},
};
use serde_json::json;

/// Lets `val-1` dial only `full-0`, and moves its own port, so that the others cannot dial it.
fn put_behind_one_sentry(scenario: &Scenario) {
    let config = |pod: &str| state().join("chains").join(&scenario.namespace).join(pod).join("config/config.toml");
    let read = |pod: &str| fs::read_to_string(config(pod)).expect("a configuration");
    let peers = |pod: &str| {
        let text = read(pod);
        let line = text.lines().find(|line| line.starts_with("persistent_peers =")).expect("peers");
        line.split('"').nth(1).expect("a list").to_owned()
    };
    // Each node lists all but itself.
    let (all, others) = (peers("val-1"), peers("full-0"));
    let sentry = all.split(',').find(|peer| !others.contains(peer)).expect("the address of full-0");
    let text = read("val-1").replace(&all, sentry).replace("0.0.0.0:26656", "0.0.0.0:26700");
    fs::write(config("val-1"), text.replace("unsafe = false", "unsafe = true")).expect("a configuration");
    scenario.kubectl(&["delete", "pod", "val-1"]);
}

#[test]
#[ignore = "needs the local cluster"]
fn validator_whose_sentry_is_lost_signs_again_through_another() {
    let scenario = Scenario::with("sentries", &["--validators", "4", "--full-nodes", "2"], &[]);
    let namespace = &scenario.namespace;
    put_behind_one_sentry(&scenario);
    scenario.kubectl(&["delete", "nhp", "validators"]);
    let policy = |name: &str, role: &str, label: &str| {
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy", "metadata": {"name": name, "namespace": namespace},
            "spec": {"network": namespace, "role": role, "mode": "Observe",
                "selector": {"matchLabels": {"app": "cometbft", "role": label}}}})
    };
    let mut signers = policy("signers", "Validator", "validator");
    signers["spec"]["needs"] = json!([{"policy": "sentries"}]);
    signers["spec"]["remediation"] = json!({"dialPeers": {"from": "sentries"}, "restart": {}});
    for policy in [&policy("sentries", "Sentry", "full"), &signers] {
        apply(&policy.to_string()).expect("a policy");
    }
    scenario.wait_until_healthy("sentries", 2);
    scenario.wait_until_healthy("signers", 4);
    signers["spec"]["mode"] = json!("Enforce");
    apply(&signers.to_string()).expect("a policy");

    let (_, hung_at) = scenario.hang("full-0");
    let has_succeeded = || scenario.journal("val-1").into_iter().find(|of| of["status"]["phase"] == "Succeeded");
    let dialled =
        wait_at_most("val-1 to sign again", Duration::from_secs(180), has_succeeded).unwrap_or_else(|why| {
            panic!("{why}: {:#?}", (scenario.journal("val-1"), scenario.target("signers", "val-1")))
        });
    let after = dialled["status"]["actedAt"].as_i64().expect("a time") - hung_at;
    println!("val-1 dialled {after} ms after the fault: {}", dialled["status"]["timeline"]);
    assert!(dialled["spec"]["action"]["dialPeers"].is_object() && after <= 60_000, "{dialled}");
    // Healthy only while the commits of the other nodes have its signature.
    scenario.wait_until_healthy("signers", 4);
    assert_eq!(scenario.removals(), []);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}

#[test]
#[ignore = "needs the local cluster"]
fn validator_that_answers_and_does_not_sign_is_restarted_within_75_seconds() {
    let scenario = Scenario::with("answering", &["--full-nodes", "0", "--block-time", "2000"], &[]);
    scenario.kubectl(&["delete", "nhp", "validators"]);
    let pace = json!({"spec": {"blockTime": "2s", "stalledAfter": null}}).to_string();
    scenario.kubectl(&["patch", "networks.mainstay.dev", &scenario.namespace, "--type=merge", "-p", &pace]);
    scenario.apply(vec![scenario.preset_policy("signers", "Validator", &json!({"role": "validator"}), json!({}))]);
    scenario.wait_until_healthy("signers", 4);
    let (own, other) = (scenario.address("val-1"), scenario.address("val-0"));
    let read_key = || get_json((&own, 26657), "/status")["result"]["validator_info"]["address"].clone();
    let key = read_key();
    let signs = || {
        let block = get_json((&other, 26657), "/block");
        let signatures = block["result"]["block"]["last_commit"]["signatures"].as_array().expect("a commit");
        signatures.iter().any(|of| of["validator_address"] == key)
    };
    scenario.wait_for_warm_up("val-1", 5);

    let stalled_at = scenario.stall("val-1");
    wait_for("a missed block", || (!signs()).then_some(()));
    assert_eq!(read_key(), key, "its RPC answers");
    let restart = scenario.wait_for_success("val-1", "restart");
    assert_eq!(restart["spec"]["rules"].to_string().matches("preset/silent").count(), 0, "{restart}");
    wait_for("its signature in a block of another node", || signs().then_some(()));

    let [(pod, removed_at)] = &scenario.removals()[..] else { panic!("not exactly one removal") };
    let after = removed_at - stalled_at;
    println!("{pod} was restarted {after} ms after the fault");
    assert!(pod == "val-1" && after <= 75_000, "{pod} after {after} ms");
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
