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
fn lines_about_its_blocks_do_not_protect_a_validator_that_signs_none() {
    let report = super::run(
        "network: {references: 2}, workloads: [{name: node, role: Validator}], expect: repair, for: 9m,
         events: [{fault: deleted}, {fault: missesDuties, at: 5s, lasts: 1h, log: 'INF executed block'}]",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}
