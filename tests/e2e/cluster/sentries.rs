//! A real validator behind one sentry, with the preset's rules and waits.

use std::{fs, time::Duration};

use mainstay_test_support::cluster::{
    control::{apply, state, wait_at_most},
    scenario::Scenario,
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
