//! Measures the time until the next member signs, over many handovers of one validator.

use mainstay_signing::SEAL_WITHIN;
use mainstay_test_support::cluster::scenario::http_get;

use super::{
    frozen::Frozen,
    group::{BLOCK, Group, Handover},
};

/// Handovers of each kind, unless `ROUNDS` is set.
const ROUNDS: usize = 20;

/// The fault of the active signer before the handover.
#[derive(Clone, Copy, Debug)]
enum Fault {
    /// None: a planned switch.
    Planned,
    /// Its node hangs, and its remote signer runs.
    Hung,
    /// Its node and its remote signer are paused, as on a lost machine.
    Lost,
}

#[test]
#[ignore = "a measurement; needs the local cluster of two nodes"]
fn measure_the_time_from_decision_to_next_signature() {
    let rounds = std::env::var("ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(ROUNDS);
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let group = Group::new("times", "handover");
    for what in [Fault::Planned, Fault::Hung, Fault::Lost] {
        let mut taken = Vec::new();
        for _ in 0..rounds {
            taken.push(round(&group, what));
        }
        report(what, &mut taken);
    }
    let version = http_get((&group.validator, 26657), "/status").unwrap_or_default();
    let version =
        version.split("\"version\":\"").nth(1).and_then(|rest| rest.split('"').next()).unwrap_or("unknown");
    println!("CometBFT {version}, a block each {BLOCK} ms; load at the beginning {}", load.trim());
    group.check();
}

/// A handover to the other member.
fn round(group: &Group, what: Fault) -> (i64, u64) {
    group.wait_for_blocks(4);
    let record = group.record().expect("a record");
    let (epoch, holder) = (record.term.epoch.0, record.holder().expect("a holder").pod.member.clone());
    let (from, to) = if holder == "a" { ("a", "b") } else { ("b", "a") };
    let frozen: Vec<_> = match what {
        Fault::Planned => Vec::new(),
        Fault::Hung => vec!["node"],
        Fault::Lost => vec!["node", "gate"],
    };
    let frozen: Vec<_> = frozen.into_iter().map(|of| Frozen::process(group.pid(from, of))).collect();
    group.order(&["failover", "val", "--to", to, "--no-wait"]).expect("a failover");
    let handover = group.wait_for_handover(to, epoch);
    match what {
        Fault::Planned => {
            assert_signed_within(&handover, 5);
            assert!(handover.missed <= 2, "{} blocks missed", handover.missed);
        }
        Fault::Hung => assert_signed_within(&handover, 10),
        Fault::Lost => assert_signed_soon_after_floor(group, &handover),
    }
    for process in frozen {
        process.thaw();
    }
    group.wait_until_caught_up(from);
    (handover.after, handover.missed)
}

/// Checks that a handover took at most this number of seconds and two blocks.
fn assert_signed_within(handover: &Handover, seconds: u64) {
    let most = i64::try_from(seconds * 1000 + 2 * BLOCK).unwrap_or(i64::MAX);
    assert!(handover.after <= most, "{} ms, more than {most}", handover.after);
}

/// Checks that the next member signed at most ten seconds after the chain had passed the former term's reserved heights.
/// If that was within the ten seconds that a signer has to seal, five more are allowed.
fn assert_signed_soon_after_floor(group: &Group, handover: &Handover) {
    let passed = group.time(handover.floor).expect("a block at the floor");
    let patience = i64::try_from(SEAL_WITHIN).unwrap_or(i64::MAX);
    let due = (passed + 10_000).max(handover.decided + patience + 5_000);
    println!(
        "{}: the chain passed the floor {} ms after the decision, {} blocks above the last signature",
        group.label,
        passed - handover.decided,
        handover.floor.saturating_sub(handover.head),
    );
    assert!(handover.first.at <= due, "{} ms too late", handover.first.at - due);
}

fn report(what: Fault, taken: &mut [(i64, u64)]) {
    taken.sort_unstable();
    let at = |percent: usize| taken[(taken.len() - 1) * percent / 100].0;
    let missed: u64 = taken.iter().map(|(_, missed)| missed).sum();
    println!("| {what:?} | {} | {} | {} | {} | {} | {missed} |", taken.len(), at(0), at(50), at(90), at(100));
}
