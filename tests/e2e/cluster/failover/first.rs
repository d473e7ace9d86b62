//! A policy with `failover.first`, and the preset's rules and waits.

use mainstay_test_support::cluster::control::apply;
use serde_json::{Value, json};

use super::{chain, members::Members};

#[test]
#[ignore = "needs the local cluster"]
fn standby_signs_within_ten_missed_blocks_and_the_former_signer_is_restarted() {
    let members = Members::with_pause("first", &[], "5000");
    let (scenario, namespace) = (&members.scenario, &members.scenario.namespace);
    let pace = json!({"spec": {"blockTime": "6s", "stalledAfter": "2m"}}).to_string();
    scenario.kubectl(&["patch", "networks.mainstay.dev", namespace, "--type=merge", "-p", &pace]);
    scenario.kubectl(&["delete", "nhp", "members"]);
    let policy = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"name": "signers", "namespace": namespace},
        "spec": {"network": namespace, "role": "Validator", "mode": "Enforce",
            "selector": {"matchLabels": {"app": "gated"}},
            "remediation": {"failover": {"group": "gated", "first": true}, "restart": {}}},
    });
    apply(&policy.to_string()).expect("a policy");
    scenario.wait_until_healthy("signers", 2);
    scenario.wait_for_warm_up("member-a-0", 5);
    assert_eq!(scenario.journal("member-b-0"), Vec::<Value>::new(), "a standby has no duties");

    let (_, hung_at) = scenario.hang("member-a-0");
    let first = members.signing("b", hung_at);
    let last =
        members.lines().iter().filter(|line| line.member == "a").map(|line| line.height).max().expect("a height");
    let missed = first.height - last - 1;
    println!("b signed {} ms after the fault, and {missed} blocks were missed", first.at - hung_at);
    assert!(missed <= 10, "{missed} blocks");

    scenario.wait_for_success("member-a-0", "restart");
    scenario.wait_until_healthy("signers", 2);
    let [(pod, removed_at)] = &scenario.removals()[..] else { panic!("not exactly one removal") };
    assert!(pod == "member-a-0" && *removed_at > hung_at, "{pod}");
    assert_eq!(members.record()["holder"]["member"], "b");

    let node = chain::validator(namespace);
    for height in last..=chain::head((&node, 26657)).expect("a head") {
        assert_eq!(chain::evidence(&node, height), Some(0), "block {height}");
    }
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    members.check();
}
