//! A migration in which the old validator is not stopped, or starts again later.

use mainstay_core::encoding::hex;
use mainstay_telemetry::cometbft::key_address;
use mainstay_test_support::cluster::{
    control::{apply, kubectl, wait_for},
    scenario::get_json,
};
use serde_json::json;

use super::{
    chain,
    members::{Members, stop_former_validator},
};
use crate::cluster::sink::Sink;

/// The time (nanoseconds) of the key's signature in a commit.
fn signed_at(members: &Members, node: &str, height: u64) -> Option<i128> {
    let address = key_address(&hex(members.identity.rsplit_once('.')?.1)?);
    let answer = get_json((node, 26657), &format!("/commit?height={height}"));
    let mut votes = answer["result"]["signed_header"]["commit"]["signatures"].as_array()?.iter();
    let vote = votes.find(|vote| vote["validator_address"] == address)?;
    Some(vote["timestamp"].as_str()?.parse::<jiff::Timestamp>().ok()?.as_nanosecond())
}

fn wait_for_page(sink: &Sink, words: &str) {
    let page = wait_for(&format!("a page with `{words}`"), || {
        sink.received("page")
            .into_iter()
            .find(|page| page["state"] == "firing" && page.to_string().contains(words))
    });
    println!("page: {}: {}", page["title"], page["text"]);
}

#[test]
#[ignore = "needs the local cluster"]
fn old_validator_is_found_when_it_is_watched_when_it_is_not_and_when_it_starts_later() {
    let sink = Sink::listen();
    let members = Members::before_adoption("twin", &["--set-json", &sink.values()], "700");
    let (scenario, namespace) = (&members.scenario, &members.scenario.namespace);
    let node = chain::validator(namespace);
    let start_old_validator = || scenario.kubectl(&["scale", "statefulset", "val", "--replicas=4"]);
    scenario.kubectl(&["patch", "fog", "gated", "--type=merge", "-p", r#"{"spec":{"notify":["test"]}}"#]);

    // It is watched, in another Network of the chain.
    let network = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": "e2e-twin-old"},
        "spec": {"family": "CometBFT", "chainId": namespace, "allowedNamespaces": [namespace]}});
    apply(&network.to_string()).expect("a network");
    scenario.kubectl(&["delete", "nhp", "validators"]);
    let mut policy = scenario.preset_policy("old", "Validator", &json!({"role": "validator"}), json!({}));
    policy["spec"]["network"] = json!("e2e-twin-old");
    scenario.apply(vec![policy]);
    start_old_validator();
    scenario.wait_until_healthy("old", 4);
    wait_for("the old validator to sign", || signed_at(&members, &node, members.head() - 1));
    members.adopt(&[]).expect_err("a refusal");
    assert!(scenario.kubectl(&["get", "sord"]).contains("DuplicateKey: the pod e2e-twin/val-3"));
    wait_for_page(&sink, "the pod e2e-twin/val-3");
    assert!(members.record().is_null());

    // It is not watched. A pod's report counts until the pod is gone.
    scenario.kubectl(&["delete", "nhp", "old"]);
    kubectl(&["delete", "network,networkledger", "e2e-twin-old", "--ignore-not-found"]).expect("a deletion");
    stop_former_validator(scenario);
    let stopped = members.head() + 1;
    start_old_validator();
    wait_for("the old validator to sign", || signed_at(&members, &node, (members.head() - 1).max(stopped + 1)));
    println!("{}", members.adopt(&[]).expect("an adoption"));
    wait_for_page(&sink, "has signed since the head");
    let floor = members.record()["floor"].as_u64().expect("a floor");
    wait_for("the chain to pass the floor", || (members.head() > floor + 5).then_some(()));
    assert_eq!(members.lines(), [], "no member has signed");

    // As the page says.
    stop_former_validator(scenario);
    members.adopt(&["--term", "1"]).expect("an adoption");
    members.signing("a", 0);
    members.wait_for_blocks(5);
    let alone_until = members.head();
    assert_eq!((1..=alone_until).map(|height| chain::evidence(&node, height)).sum::<Option<usize>>(), Some(0));
    assert!(members.record()["shut"].is_null());

    start_old_validator();
    wait_for_page(&sink, "that its remote signer did not make");
    let lines = members.lines();
    let is_foreign = |height: &u64| {
        signed_at(&members, &node, *height).is_some_and(|time| lines.iter().all(|line| line.timestamp != time))
    };
    let first = wait_for("the twin's commit", || (alone_until..members.head()).find(is_foreign));
    let log = scenario.kubectl(&["logs", "member-a-0", "-c", "gate"]);
    let found = log.lines().find(|line| line.contains("that this signer did not make")).expect("a line");
    assert!(found.contains(&format!("height: {first},")), "the twin's first commit is {first}: {found}");
    let record = members.record();
    println!("the twin's first commit is {first}, and the signer has sealed at {}", record["sealed"]);
    assert_eq!(record["sealed"].as_u64(), lines.iter().map(|line| line.height).max());
    members.check_except(1);
}
