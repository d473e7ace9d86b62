//! Validators of `CometBFT` are restarted, re-routed and failed over. Another node's blocks show whether they sign.

use std::fs;

use mainstay_local_cluster::kind::Kind;
use mainstay_test_support::cluster::{
    control::{signal, state, wait_for},
    scenario::{Scenario, get_json},
};
use serde_json::{Value, json};

use super::{
    chains::HUB,
    scenario::{enforce, finish, start},
};
use crate::cluster::failover::{chain, members::Members};

/// The address of its key, as its RPC reports it.
pub fn read_key(scenario: &Scenario, pod: &str) -> String {
    let address = scenario.address(pod);
    wait_for("an answer", || {
        get_json((&address, 26657), "/status")["result"]["validator_info"]["address"].as_str().map(Into::into)
    })
}

/// In the newest block.
pub fn has_signed(key: &str) -> Option<bool> {
    let block = get_json((&HUB.address(0), 26657), "/block");
    let votes = block["result"]["block"]["last_commit"]["signatures"].as_array()?;
    Some(votes.iter().any(|vote| vote["validator_address"] == key))
}

pub fn wait_until_signing(key: &str, signs: bool) {
    wait_for(if signs { "its signature" } else { "a missed block" }, || {
        has_signed(key).filter(|has| *has == signs)
    });
}

/// One at a time, so that each scenario shows a single fault.
pub fn stop_signing<T>(key: &str, fault: impl FnOnce() -> T) -> T {
    let _lock = HUB.lock();
    wait_until_signing(key, true);
    let result = fault();
    wait_until_signing(key, false);
    HUB.wait_for_blocks(12);
    result
}

/// Replaces `val-1` by a group that fails over first. Returns it with the address of its key.
pub fn start_group(scenario: Scenario, kind: Kind) -> (Members, String) {
    let key = read_key(&scenario, "val-1");
    let members = Members::replacing_last_validator(scenario, kind);
    members.adopt(&[]).expect("an adoption");
    members.signing("a", 0);
    let scenario = &members.scenario;
    let fields = json!({"notify": ["test"],
        "remediation": {"failover": {"group": "gated", "first": true}, "restart": {}, "page": {}}});
    scenario.apply(vec![scenario.preset_policy("members", "Validator", &json!({"app": "gated"}), fields)]);
    scenario.wait_until_healthy("members", 2);
    (members, key)
}

pub fn assert_no_evidence(first_block: u64) {
    let node = HUB.address(0);
    for height in first_block..=HUB.head() {
        assert_eq!(chain::evidence(&node, height), Some(0), "block {height}");
    }
}

/// Lets `val-0` dial only `full-0`. No other node dials it.
fn put_behind_one_sentry(scenario: &Scenario) {
    let address = scenario.address("full-0");
    let id = wait_for("an answer", || {
        get_json((&address, 26657), "/status")["result"]["node_info"]["id"].as_str().map(str::to_owned)
    });
    let file = state().join("chains").join(&scenario.namespace).join("val-0/config/config.toml");
    let mut config: toml_edit::DocumentMut =
        fs::read_to_string(&file).expect("a configuration").parse().expect("TOML");
    config["p2p"]["persistent_peers"] = toml_edit::value(format!("{id}@{address}:26656"));
    config["rpc"]["unsafe"] = toml_edit::value(true);
    fs::write(file, config.to_string()).expect("a configuration");
    scenario.kubectl(&["delete", "pod", "val-0"]);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn hung_validator_is_restarted_and_signs_again() {
    let (scenario, sink) = start("hung-validator", 1, 0);
    let key = read_key(&scenario, "val-0");
    enforce(&scenario, "val", json!({}));
    scenario.wait_for_warm_up("val-0", 5);

    stop_signing(&key, || scenario.hang("val-0"));
    let restart = scenario.wait_for_success("val-0", "restart");
    assert!(restart.to_string().contains("preset/unsigned"), "{restart}");
    wait_until_signing(&key, true);
    finish(&scenario, &sink, &["val-0"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_that_answers_and_does_not_sign_is_restarted() {
    let (scenario, sink) = start("answering-validator", 1, 0);
    let key = read_key(&scenario, "val-0");
    enforce(&scenario, "val", json!({}));
    scenario.wait_for_warm_up("val-0", 5);

    stop_signing(&key, || scenario.stall("val-0"));
    assert_eq!(read_key(&scenario, "val-0"), key, "its RPC answers");
    let restart = scenario.wait_for_success("val-0", "restart");
    assert!(!restart["spec"]["rules"].to_string().contains("preset/silent"), "{restart}");
    wait_until_signing(&key, true);
    finish(&scenario, &sink, &["val-0"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_whose_sentry_is_lost_signs_again_through_another() {
    let (scenario, sink) = start("sentries", 1, 2);
    let key = read_key(&scenario, "val-0");
    put_behind_one_sentry(&scenario);
    let mut sentries = scenario.preset_policy("sentries", "Sentry", &json!({"set": "full"}), json!({}));
    sentries["spec"]["mode"] = json!("Observe");
    scenario.apply(vec![sentries]);
    scenario.wait_until_healthy("sentries", 2);
    // A validator that still starts would be given the other sentry before the fault.
    HUB.wait_for_blocks(2);
    wait_until_signing(&key, true);
    let steps = json!({"dialPeers": {"from": "sentries"}, "restart": {}, "page": {}});
    enforce(&scenario, "val", json!({"needs": [{"policy": "sentries"}], "remediation": steps}));

    stop_signing(&key, || scenario.hang("full-0"));
    scenario.wait_for_success("val-0", "dialPeers");
    wait_until_signing(&key, true);
    finish(&scenario, &sink, &[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn standby_signs_after_a_failover_and_no_height_is_signed_twice() {
    let (scenario, sink) = start("failover", 2, 0);
    let first_block = HUB.head();
    let (members, key) = start_group(scenario, Kind::Cometbft);
    let scenario = &members.scenario;
    scenario.wait_for_warm_up("member-a-0", 5);
    assert_eq!(scenario.journal("member-b-0"), Vec::<Value>::new(), "a standby has no duties");

    let (process, hung_at) = stop_signing(&key, || scenario.hang("member-a-0"));
    members.signing("b", hung_at);
    wait_until_signing(&key, true);
    // The former signer wakes up within its grace period.
    signal(process, "CONT").expect("a signal");
    scenario.wait_for_success("member-a-0", "failover");
    scenario.wait_for_success("member-a-0", "restart");
    scenario.wait_until_healthy("members", 2);

    assert_eq!(members.record()["holder"]["member"], "b");
    members.check();
    assert_no_evidence(first_block);
    finish(scenario, &sink, &["member-a-0"], 0);
}
