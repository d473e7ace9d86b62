//! The promises of `docs/drills.md`, and the times to a re-routing, a restart and a page, on random fleets, with the shipped presets.

use mainstay_demo::drill;

use super::{
    known_failures::{find_changes, list_breaches},
    number,
    random_drill::random_drill,
    random_partners::{random_pairs, random_partners},
    run_all,
};

#[test]
fn promises_hold_on_random_fleets() {
    check_promises(random_drill, number("RUNS", 300));
}

#[test]
fn promises_hold_on_random_validators_and_relayers_with_their_partners() {
    check_promises(random_partners, number("RUNS", 300) / 3);
}

#[test]
fn promises_hold_on_random_beacon_nodes_with_their_execution_clients() {
    check_promises(random_pairs, number("RUNS", 300) / 6);
}

#[test]
fn promises_hold_on_random_fleets_that_lose_mainstay_their_policy_or_the_api_server() {
    check_promises(super::random_drill::random_abandoned, number("RUNS", 300) / 4);
}

#[test]
fn promises_hold_on_random_messy_fleets() {
    check_promises(super::random_messy::random_messy, number("RUNS", 300) / 2);
}

#[test]
fn promises_hold_on_random_validators_of_every_family() {
    check_promises(super::random_signers::random_validators, number("RUNS", 300) / 10);
}

#[test]
fn promises_hold_on_random_signers_with_a_threshold() {
    check_promises(super::random_signers::random_quorum, number("RUNS", 300) / 15);
}

#[test]
fn promises_hold_on_random_nodes_of_described_chains() {
    check_promises(super::random_signers::random_described_chain, number("RUNS", 300) / 15);
}

/// The end of a partition, a stall of most nodes beside a hang, lone nodes without references, and validators that flap.
#[test]
fn promises_hold_on_messy_fleets_with_rare_coincidences() {
    check_drills([405, 256, 360, 437, 477, 177, 403, 348, 485].map(super::random_messy::random_messy).into());
}

/// Solana nodes that fall ever further behind, validators of a Deployment on lost machines, a partition during a restart,
/// a look at a replica between two of its pods, and a partition during a halt.
#[test]
fn promises_hold_on_plain_fleets_with_rare_coincidences() {
    check_drills([481, 509, 516, 652, 780, 940].map(random_drill).into());
}

/// The outcome is not judged: the generators do not know which symptom a page should name.
fn check_promises(random_drill: fn(u64) -> String, runs: u64) {
    let first = number("FIRST_SEED", 0);
    check_drills((first..first + runs).map(random_drill).collect());
}

fn check_drills(texts: Vec<String>) {
    let drills: Vec<_> = texts.iter().flat_map(|text| drill::parse("random", text).unwrap()).collect();
    let reports = run_all("random fleets", &drills);
    let changes = find_changes("presets", &reports, list_breaches);
    let is_new = |name: &str| changes.new.iter().any(|line| line.contains(&format!(" {name}: ")));
    for (report, text) in reports
        .iter()
        .zip(texts)
        .filter(|(report, _)| is_new(&report.name))
        .take(usize::try_from(number("SHOWN", 5)).unwrap())
    {
        eprintln!("--- # for `mainstay drill FILE`: {:?}\n{text}", list_breaches(report));
    }
    changes.assert_none();
}
