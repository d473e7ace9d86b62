//! Oracles, judged by their feed.

use mainstay_demo::drill::{Outcome, Report};

use super::run_keeping_the_promises;

fn run_oracle(heartbeat: &str, fields: &str) -> Report {
    run_keeping_the_promises(&format!(
        "network: {{family: EthereumExecution, references: 2}}, {fields}, workloads: [{{name: oracle, role: Oracle, policy:
         {{telemetry: [{{name: feed, feed: {{contract: '0x{:040}', heartbeat: {heartbeat}}}}}]}}}}]",
        1
    ))
}

#[test]
fn oracle_that_stops_publishing_is_restarted() {
    let report = run_oracle("5m", "events: [{fault: missesDuties, endedBy: [restart]}], expect: repair");
    assert_eq!((report.outcome, report.restarts, report.times.page), (Outcome::Repaired, 1, None), "{report:#?}");
}

#[test]
fn daily_feed_is_paged_long_before_its_restart() {
    let report = run_oracle("24h", "events: [{fault: missesDuties}], expect: alert, causes: [Stalled], for: 14m");
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

// A success would break H4.
#[test]
fn restart_has_not_succeeded_while_the_feed_is_late() {
    let events = "events: [{fault: hung, endedBy: [restart]}, {fault: missesDuties}]";
    let report = run_oracle("24h", &format!("{events}, expect: alert, causes: [Stalled, Hung], for: 15m"));
    assert!(report.restarts == 1 && report.times.page.is_some(), "{report:#?}");
}

#[test]
fn halt_of_the_chain_is_no_fault_of_the_oracle() {
    let events = "events: [{fault: chainHalt, lasts: 9m}, {fault: missesDuties, lasts: 6m}]";
    let report = run_oracle("1m", &format!("{events}, expect: wait, causes: [ChainHalted]"));
    assert_eq!((report.outcome, report.restarts), (Outcome::Waited, 0), "{report:#?}");
}

#[test]
fn stalled_first_reference_does_not_hide_a_late_feed() {
    let report = run_keeping_the_promises(
        "network: {family: EthereumExecution, references: 3}, workloads: [{name: oracle, role: Oracle, policy: {telemetry:
         [{name: feed, feed: {contract: '0x00000000000000000000000000000000000000fe', heartbeat: 1m}}]}}], expect: repair, for: 10m,
         events: [{fault: stalled, targets: [reference-0]}, {fault: missesDuties, at: 1m, endedBy: [restart]}]",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn oracle_is_paged_and_not_restarted_when_its_only_reference_stalls() {
    let report = run_keeping_the_promises(
        "network: {family: EthereumExecution, references: 1}, workloads: [{name: nodes, pods: 2}, {name: oracle, role: Oracle,
         policy: {telemetry: [{name: feed, feed: {contract: '0x00000000000000000000000000000000000000fe', heartbeat: 1h}}]}}],
         events: [{fault: stalled, targets: [references]}, {fault: missesDuties, targets: [oracle-0]}],
         expect: alert, causes: [Upstream], for: 14m",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}
