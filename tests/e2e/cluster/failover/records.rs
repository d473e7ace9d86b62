//! A standby that is behind, and a signing record that is restored from a backup.

use mainstay_test_support::cluster::control::{get, kubectl_with_input, now, wait_for};
use serde_json::Value;

use super::{conformance::operator, frozen::Frozen, group::Group};

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn lagging_standby_is_refused_or_replays_without_signing() {
    let group = Group::new("behind", "standby behind");
    group.scenario.policy("members", "Validator", "gated", "Observe", "{}");
    group.scenario.wait_until_healthy("members", 2);
    let node = Frozen::process(group.pid("b", "node"));
    wait_for("b to be unhealthy", || {
        let target = group.scenario.target("members", "b-0")?;
        (target["verdict"] == "Unhealthy").then_some(())
    });
    let refused = group.order(&["failover", "val", "--to", "b"]).expect_err("a refusal");
    println!("standby behind: {refused}");
    assert_eq!(group.epoch(), 1, "the signer was not revoked for a standby that cannot sign");

    // Without a policy its health is unknown: it becomes the active signer, and its node catches up from below the floor.
    group.scenario.kubectl(&["delete", "nhp", "members"]);
    group.wait_for_blocks(10);
    let begun = group.signatures();
    let order = wait_for("the order to be accepted", || group.order(&["failover", "val", "--to", "b"]).ok());
    println!("standby behind: {order}");
    group.wait_for_blocks(10);
    node.thaw();
    let handover = group.wait_for_handover("b", 1);
    let last = begun.iter().map(|line| line.height).max().unwrap_or_default();
    assert!(handover.first.height > last && handover.first.height > handover.floor);
    group.check();
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn restored_record_locks_out_all_signers_until_it_is_adopted() {
    let group = Group::new("restored", "record restored");
    group.wait_for_blocks(4);
    let copy = get(&["sid", &group.identity])["status"].clone();
    group.order(&["failover", "val", "--to", "b"]).expect("a switch");
    group.wait_for_handover("b", 1);
    group.wait_for_blocks(4);
    restore(&group, &copy);
    for member in ["a-0", "b-0"] {
        wait_for(&format!("the signer of {member} to be locked out"), || {
            let log = group.scenario.kubectl(&["logs", member, "-c", "gate"]);
            log.contains("signing locked out: the signing record is older").then_some(())
        });
    }
    let (since, before) = (now(), group.signatures());
    group.wait_for_blocks(20);
    let late: Vec<_> = group.signatures().into_iter().filter(|line| line.at > since).collect();
    assert_eq!(late, [], "no member signs by a restored record");
    // As in the runbook: with the highest height, and with the highest term in any log.
    let (head, epoch) = (group.wait_for_blocks(0), before.iter().map(|line| line.epoch).max().unwrap_or_default());
    let adopted = group.order(&[
        "adopt",
        "val",
        "--head",
        &head.to_string(),
        "--term",
        &epoch.to_string(),
        "--assert",
        "both logs were read",
    ]);
    println!("record restored: {}", adopted.expect("an adoption"));
    let first = wait_for("a member to sign", || group.signatures().into_iter().find(|line| line.epoch > epoch));
    println!("record restored: {} signs again at {}, the head was {head}", first.member, first.height);
    assert!(first.height > head);
    group.check_except(1);
}

/// Overwrites the signing record like a restored backup, as a user that admission control accepts.
fn restore(group: &Group, status: &Value) {
    let user = operator(&group.scenario.system);
    wait_for("the record to be restored", || {
        // A signer may write in between.
        let mut object = get(&["sid", &group.identity]);
        object["status"] = status.clone();
        kubectl_with_input(&["replace", "--subresource=status", "--as", &user, "-f", "-"], &object.to_string())
            .ok()
    });
}
