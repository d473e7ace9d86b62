//! A pod that shows progress in its start is left alone, and one that only logs is not.

use mainstay_demo::drill::{self, Outcome, Report};

use super::{run_keeping_the_promises as run, times_of};

const PAIR: &str = "network: {family: EthereumExecution, blockTime: 2s, references: 2}, workloads: [
    {name: op-node, client: opNode, policy: {needs: [{policy: geth, match: SameOrdinal}]}}, {name: geth, executionOf: op-node}]";

#[track_caller]
fn assert_left_alone_and_paged(report: &Report) {
    assert_eq!((report.outcome, report.restarts), (Outcome::Waited, 0), "{report:#?}");
    assert!(times_of(report, "removes the pod").is_empty() && !report.pages.is_empty(), "{report:#?}");
}

#[test]
fn start_that_shows_only_in_the_log_is_left_alone_also_by_the_next_process() {
    for (causes, process) in [("Starting", ""), ("Starting", "{fault: operatorDown, at: 7m, lasts: 5s}")] {
        assert_left_alone_and_paged(&run(&format!(
            "network: {{references: 2}}, workloads: [{{name: node}}], expect: wait, causes: [{causes}], for: 14m, events: [
             {{fault: deleted}}, {{fault: stalled, at: 5s, lasts: 11m, log: 'INF Replaying blocks'}}, {process}]"
        )));
    }
}

#[test]
fn op_node_that_walks_back_and_its_execution_client_are_left_alone_with_or_without_its_log() {
    for log in ["log: 'lvl=info msg=\"Walking back L1Block by hash\"'", ""] {
        let text = format!(
            "{{name: test, about: test, {PAIR}, expect: wait, causes: [Starting, Behind], for: 18m, events: [
             {{fault: deleted, targets: [op-node-0]}}, {{fault: stalled, targets: [op-node-0], at: 5s, lasts: 14m, {log}}}]}}"
        );
        assert_left_alone_and_paged(
            &drill::run(&drill::parse("test", &text).unwrap()[0].with_repairs(), 1).unwrap(),
        );
    }
}

#[test]
fn new_pod_that_repeats_a_line_or_logs_routine_is_restarted() {
    for lines in [
        "log: 'INF Replaying block height=7', endedBy: [restart]",
        "log: 'INF Ensure peers', lasts: 1h",
        "log: 'ERR Replaying blocks has failed', lasts: 1h",
    ] {
        let report = super::run(&format!(
            "network: {{references: 2}}, workloads: [{{name: node}}], expect: repair, for: 6m,
             events: [{{fault: deleted}}, {{fault: stalled, at: 5s, {lines}}}]"
        ));
        assert_eq!(report.restarts, 1, "{report:#?}");
    }
}

#[test]
fn work_in_the_background_does_not_protect_a_node_that_has_stopped() {
    let report = super::run(
        "network: {references: 2}, workloads: [{name: node}], expect: repair, for: 6m,
         events: [{fault: stalled, at: 1m, lasts: 1h, log: 'INF Indexing transactions'}]",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn lines_about_its_blocks_do_not_protect_a_hung_node_from_the_next_process() {
    let report = super::run(
        "network: {references: 2}, workloads: [{name: node, role: Validator}], expect: repair, for: 9m,
         events: [{fault: {slow: {latency: 1ms}}, lasts: 9m, log: 'INF executed block'},
         {fault: hung, at: 4m, endedBy: [restart]}, {fault: operatorDown, at: 245s, lasts: 5s}]",
    );
    assert!(matches!(times_of(&report, "Mainstay restarts")[..], [..=310]), "{report:#?}");
}

#[test]
fn lines_about_its_blocks_do_not_protect_a_validator_that_signs_none() {
    let report = super::run(
        "network: {references: 2}, workloads: [{name: node, role: Validator}], expect: repair, for: 9m,
         events: [{fault: deleted}, {fault: missesDuties, at: 5s, lasts: 1h, log: 'INF executed block'}]",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}

const HERMES: &str = "name: relayer, role: Relayer";
const REST_API: &str = "policy: {telemetry: [{name: metrics, hermes: {}}]}";
const STANDBY: &str = "owner: Deployment, \
    policy: {remediation: {restart: {}, standby: {primary: relayer, secondary: spare}, page: {}}}";

/// A new pod of this workload has `fault` from its start on.
fn start(workload: &str, fault: &str, more: &str) -> drill::Drill {
    let text = format!(
        "{{name: test, about: test, network: {{references: 2}}, workloads: [{{{workload}}}], for: 45m,
          expect: wait, causes: [Starting], events: [{{fault: deleted}}, {{at: 5s, {fault}}}, {more}]}}"
    );
    drill::parse("test", &text).unwrap().remove(0)
}

#[test]
fn hermes_that_scans_for_twelve_minutes_is_left_alone() {
    let next_process = "{fault: operatorDown, at: 7m, lasts: 5s}";
    for (more, process) in [("", ""), ("", next_process), (REST_API, ""), (REST_API, next_process), (STANDBY, "")]
    {
        let scan = start(&format!("{HERMES}, {more}"), "fault: stalled, lasts: 12m", process);
        let report = drill::run(&scan.with_default_rights(), 1).unwrap();
        assert_left_alone_and_paged(&report);
        assert!(times_of(&report, "takes over").is_empty(), "{report:#?}");
    }
}

#[test]
fn relayer_that_is_deaf_from_its_start_is_restarted() {
    let report = drill::run(&start(HERMES, "fault: stalled, endedBy: [restart]", ""), 1).unwrap();
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    assert!(report.times.restart < Some(6 * 60), "{report:#?}");
}

#[test]
fn hermes_that_holds_its_requests_for_longer_than_any_scan_is_restarted() {
    let hang = start(&format!("{HERMES}, {REST_API}"), "fault: hung, endedBy: [restart]", "");
    let report = drill::run(&hang, 1).unwrap();
    assert!(report.times.restart.is_some_and(|at| (30 * 60..32 * 60).contains(&at)), "{report:#?}");
}

#[test]
fn log_protects_the_start_of_a_pod_without_a_head() {
    let migration = start(HERMES, "fault: hung, lasts: 12m, log: 'INFO Migrating the database'", "");
    assert_left_alone_and_paged(&drill::run(&migration, 1).unwrap());
}

#[test]
fn node_without_a_block_since_its_start_is_paged_and_left_alone_if_its_log_cannot_be_read() {
    for fault in ["stalled", "{stalled: {syncing: true}}", "hung"] {
        for process in ["", "{fault: operatorDown, at: 7m, lasts: 5s}"] {
            let migration = start("name: node", &format!("fault: {fault}, lasts: 25m"), process);
            assert_left_alone_and_paged(&drill::run(&migration.with_default_rights(), 1).unwrap());
        }
    }
}

#[test]
fn node_that_has_worked_since_its_start_is_restarted_without_its_log_also_by_the_next_process() {
    let later = "{fault: stalled, at: 5m, endedBy: [restart]}, {fault: operatorDown, at: 6m, lasts: 5s}";
    let stall = start("name: node", "fault: stalled, lasts: 1m", later);
    let report = drill::run(&stall.with_default_rights(), 1).unwrap();
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
}

#[test]
fn restart_begins_slow_work_again_and_is_harm() {
    let report = drill::run(&start("name: node", "fault: stalled, lasts: 12m", ""), 1).unwrap();
    assert_eq!((report.outcome, report.restarts), (Outcome::Harmed, 1), "{report:#?}");
    assert!(report.service.lost >= report.times.restart.unwrap() + 11 * 60, "{report:#?}");
}
