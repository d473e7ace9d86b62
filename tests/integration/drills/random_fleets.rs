//! The four promises of `docs/drills.md`, and the times to a re-routing, a restart and a page, on random fleets, with the shipped presets.

use serde_json::Value;

use super::{
    binary::run_drills,
    number,
    random_drill::random_drill,
    random_partners::{random_pairs, random_partners},
};

/// Failing drills that are printed in full.
const SHOWN: usize = 5;
/// The fleets of one process. The first batches are smaller, so that a broken build fails soon.
const LARGEST_BATCH: u64 = 250;

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn describe_faults(report: &Value) -> Vec<String> {
    let [promises, goals] = ["brokenPromises", "missedGoals"].map(|field| report[field].as_array().unwrap());
    let broken = |of: &Value| format!("broke {} at {}s: {}", text(&of["promise"]), of["at"], text(&of["how"]));
    let missed = |goal: &Value| format!("missed the goal: {}", text(goal));
    promises.iter().map(broken).chain(goals.iter().map(missed)).collect()
}

#[test]
#[ignore = "simulates days"]
fn promises_hold_on_random_fleets() {
    check_promises(random_drill, number("RUNS", 300));
}

#[test]
#[ignore = "simulates hours"]
fn promises_hold_on_random_validators_and_relayers_with_their_partners() {
    check_promises(random_partners, number("RUNS", 300) / 3);
}

#[test]
#[ignore = "simulates hours"]
fn promises_hold_on_random_beacon_nodes_with_their_execution_clients() {
    check_promises(random_pairs, number("RUNS", 300) / 6);
}

fn check_promises(random_drill: fn(u64) -> String, runs: u64) {
    let (first, most_failures) = (number("FIRST_SEED", 0), number("MOST_FAILURES", 50));
    let (mut failures, mut done) = (Vec::new(), 0);
    while done < runs && (failures.len() as u64) < most_failures {
        let end = runs.min(done + done.clamp(1, LARGEST_BATCH));
        let drills: Vec<_> = (first + done..first + end).map(random_drill).collect();
        for (report, drill) in run_drills(&drills).iter().zip(drills) {
            let faults = describe_faults(report);
            for fault in &faults {
                eprintln!("# {} {fault}", text(&report["name"]));
            }
            failures.extend((!faults.is_empty()).then_some(drill));
        }
        done = end;
        eprintln!("{done} of {runs} fleets, {} failed", failures.len());
    }
    let (failed, shown) = (failures.len(), failures[..failures.len().min(SHOWN)].join("\n---\n"));
    assert!(failed == 0, "{failed} of {done} fleets failed; the first, for `mainstay drill FILE`:\n{shown}");
}
