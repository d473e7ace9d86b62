//! A relayer is judged for each chain and channel.

use mainstay_demo::drill::Outcome;

use super::{run, run_keeping_the_promises, times_of};

const FLEET: &str = "network: {family: CometBFT, references: 2}, workloads: [{name: relayer, role: Relayer}]";

#[test]
fn relayer_whose_events_end_is_not_healthy_until_its_restart() {
    let report = run_keeping_the_promises(&format!(
        "{FLEET}, events: [{{fault: stalled, endedBy: [restart]}}], expect: repair"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
}

#[test]
fn relayer_behind_a_slow_provider_is_restarted_once_and_paged_with_the_chain() {
    let report = run(&format!(
        "{FLEET}, events: [{{fault: lagging, endedBy: [upstream]}}], expect: alert, causes: [Upstream], for: 25m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
    assert!(!times_of(&report, " on chain ").is_empty(), "{report:#?}");
}

#[test]
fn page_about_a_backlog_names_the_channel() {
    let report =
        run(&format!("{FLEET}, events: [{{fault: backlog}}], expect: alert, causes: [Stalled], for: 25m"));
    assert!(!times_of(&report, " on channel-0 of chain ").is_empty(), "{report:#?}");
}

#[test]
fn relayer_without_references_is_paged_in_time_when_its_events_end() {
    let fleet = FLEET.replace("references: 2", "references: 0");
    let report = run_keeping_the_promises(&format!(
        "{fleet}, events: [{{fault: stalled}}], expect: alert, causes: [Upstream], for: 12m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn one_stalled_reference_of_two_does_not_keep_a_relayer_from_its_restart() {
    let events = "events: [{fault: stalled, targets: [reference-1]}, {fault: hung, at: 3m, endedBy: [restart]}]";
    let report = run_keeping_the_promises(&format!("{FLEET}, {events}, expect: repair, for: 8m"));
    assert_eq!((report.restarts, report.times.page), (1, None), "{report:#?}");
}

#[test]
fn backlog_of_hyperlane_reaches_the_sink() {
    let fleet = FLEET.replace("CometBFT", "EthereumExecution");
    let report =
        run(&format!("{fleet}, events: [{{fault: backlog}}], expect: alert, causes: [Stalled], for: 17m"));
    assert_eq!((report.pages.len(), report.restarts), (1, 0), "{report:#?}");
}
