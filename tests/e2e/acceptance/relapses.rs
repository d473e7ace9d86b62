//! Validators of `CometBFT` that fail again soon after their repair.

use std::time::Duration;

use mainstay_local_cluster::kind::Kind;
use mainstay_test_support::cluster::{
    control::{now, wait_at_most},
    scenario::{PRESET_PATIENCE, Scenario, get_json},
};
use serde_json::{Value, json};

use super::{
    chains::HUB,
    scenario::{enforce, finish, start},
    validators::{assert_no_evidence, read_key, start_group, stop_signing, wait_until_signing},
};

const APART: Duration = Duration::from_mins(11);

fn wait_for_successes(scenario: &Scenario, replica: &str, step: &str, count: usize) {
    let is_wanted = |of: &&Value| of["spec"]["action"][step].is_object() && of["status"]["phase"] == "Succeeded";
    let is_done = || (scenario.journal(replica).iter().filter(is_wanted).count() == count).then_some(());
    wait_at_most(&format!("{step} {count} of {replica}"), PRESET_PATIENCE, is_done).expect("a success");
}

/// Among the blocks after `first`.
fn count_misses(key: &str, first: u64) -> usize {
    let node = HUB.address(0);
    let is_missed = |height: &u64| {
        let block = get_json((&node, 26657), &format!("/block?height={height}"));
        let votes = block["result"]["block"]["last_commit"]["signatures"].as_array().expect("a commit");
        votes.iter().all(|vote| vote["validator_address"] != key)
    };
    (first + 1..=HUB.head()).filter(is_missed).count()
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_that_hangs_three_times_eleven_minutes_apart_signs_again_each_time() {
    let (scenario, sink) = start("three-hangs", 1, 0);
    let key = read_key(&scenario, "val-0");
    enforce(&scenario, "val", json!({}));
    scenario.wait_for_warm_up("val-0", 5);
    let mut due_at = now();
    for hang in 1..=3 {
        wait_at_most("the next hang", 2 * APART, || (now() >= due_at).then_some(())).expect("time to pass");
        let (_, hung_at) = stop_signing(&key, || scenario.hang("val-0"));
        due_at = hung_at + i64::try_from(APART.as_millis()).expect("minutes");
        wait_for_successes(&scenario, "val-0", "restart", hang);
        wait_until_signing(&key, true);
    }
    finish(&scenario, &sink, &["val-0"; 3], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn group_fails_over_twice_from_one_member_and_once_from_its_new_pod() {
    let (scenario, sink) = start("two-failovers", 2, 0);
    let first_block = HUB.head();
    let (members, key) = start_group(scenario, Kind::Cometbft);
    let scenario = &members.scenario;
    scenario.wait_for_warm_up("member-a-0", 5);
    for fault in 1..=2 {
        let (before, hung_at) = stop_signing(&key, || (HUB.head(), scenario.hang("member-a-0").1));
        members.signing("b", hung_at);
        wait_until_signing(&key, true);
        let missed = count_misses(&key, before);
        println!("failover {fault}: {missed} missed blocks");
        assert!(missed <= 10, "{missed} missed blocks");
        wait_for_successes(scenario, "member-a-0", "failover", fault);
        wait_for_successes(scenario, "member-a-0", "restart", fault);
        scenario.wait_until_healthy("members", 2);
        if fault == 1 {
            scenario.wait_for_warm_up("member-a-0", 1);
            members.order(&["failover", "--to", "a"]);
            members.signing("a", now());
            // The first commits of a term may have the former signer's votes, and are not judged.
            HUB.wait_for_blocks(5);
        }
    }
    members.check();
    assert_no_evidence(first_block);
    finish(scenario, &sink, &["member-a-0"; 2], 0);
}
