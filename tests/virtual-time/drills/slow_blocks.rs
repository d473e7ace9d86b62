//! Time in which the chain stood counts against no pod, and a node that still executes a slow block is left alone.

use mainstay_demo::drill::{Outcome, Report};

use super::run;

const FLEET: &str = "network: {family: CometBFT, references: 2}, workloads: [{name: validator, role: Validator},
    {name: nodes, role: FullNode, pods: 2}, {name: relayer, role: Relayer, uses: nodes}]";

/// The chain stands for four minutes.
fn pause(fleet: &str, events: &str) -> Report {
    run(&format!(
        "{fleet}, expect: wait, causes: [ChainHalted, Hung], for: 30m,
         events: [{{fault: chainHalt, lasts: 4m}}, {events}]"
    ))
}

#[test]
fn nodes_that_are_silent_in_a_slow_block_and_need_longer_than_the_chain_are_left_alone() {
    for events in [
        "{fault: hung, targets: [validator, nodes], lasts: 4m}",
        "{fault: hung, targets: [validator, nodes], lasts: 260s}",
        "{fault: hung, lasts: 8m}",
        "{fault: hung, lasts: 8m}, {fault: operatorDown, at: 2m, lasts: 5s}",
        "{fault: hung, lasts: 8m}, {fault: operatorDown, at: 5m, lasts: 5s}",
    ] {
        let report = pause(FLEET, events);
        assert_eq!((report.outcome, report.restarts), (Outcome::Waited, 0), "{events}: {report:#?}");
    }
}

#[test]
fn page_about_the_halt_lasts_until_the_validator_has_executed_its_block() {
    let report = pause(FLEET, "{fault: hung, lasts: 8m}");
    assert!(report.broken_promises.is_empty() && report.pages.len() == 1, "{report:#?}");
}

#[test]
fn chain_is_suspected_first_if_the_references_fall_silent_too() {
    for more in ["", "{fault: hung, lasts: 8m}", "{fault: operatorDown, at: 2m, lasts: 5s}"] {
        let events = format!("{{fault: hung, targets: [validator, nodes, references], lasts: 4m}}, {more}");
        let report = pause(FLEET, &events);
        assert!(report.restarts == 0 && !report.pages.is_empty(), "{events}: {report:#?}");
    }
}

#[test]
fn validator_that_hangs_at_a_slow_block_gets_four_times_as_long_as_the_chain() {
    let report = pause(FLEET, "{fault: hung, endedBy: [restart]}");
    assert!(report.times.restart.is_some_and(|at| (15 * 60..17 * 60).contains(&at)), "{report:#?}");
}

#[test]
fn wait_begins_anew_when_a_chain_of_any_family_resumes() {
    let fleet = "network: {family: Substrate, references: 2}, workloads: [{name: node}]";
    assert_eq!(pause(fleet, "{fault: hung, lasts: 280s}").restarts, 0);
    let report = pause(fleet, "{fault: hung, endedBy: [restart]}");
    assert!(report.times.restart.is_some_and(|at| (290..330).contains(&at)), "{report:#?}");
}
