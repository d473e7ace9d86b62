//! New data that did not help are not tried again, nor on a partner.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, times_of};

const STEPS: &str = "remediation: {restart: {within: 2m}, page: {}, resync: {withoutSibling: true, cooldown: 1m,
    from: [{prepare: rollback}, {prepare: reset}, {prepare: download}], causes: [DataCorrupt, WrongState, Stalled]}}";

fn count_resyncs(report: &Report) -> usize {
    times_of(report, "does the ").len()
}

fn run_lone_node(events: &str, minutes: u8) -> Report {
    run(&format!(
        "network: {{references: 2}}, workloads: [{{name: node, policy: {{{STEPS}}}}}], events: [{events}],
         expect: alert, causes: [Unknown, WrongState], for: {minutes}m"
    ))
}

#[test]
fn unexplained_fault_gets_one_trial_also_from_the_next_process() {
    let report = run_lone_node("{fault: crashLoop}, {fault: operatorDown, at: 6m, lasts: 20s}", 14);
    assert_eq!((count_resyncs(&report), times_of(&report, "puts the old data back").len()), (1, 1), "{report:#?}");
}

#[test]
fn partner_keeps_its_data_after_a_trial_in_vain() {
    let report = run(&format!(
        "network: {{family: EthereumExecution, blockTime: 2s, references: 2}}, workloads: [
             {{name: op-node, client: opNode, args: [op-node], policy: {{needs: [{{policy: geth, match: SameOrdinal}}], {STEPS}}}}},
             {{name: geth, executionOf: op-node, args: [geth], policy: {{{STEPS}}}}}],
         events: [{{fault: stalled, targets: [op-node-0], endedBy: [patch]}}, {{fault: operatorDown, at: 16m, lasts: 20s}}],
         expect: alert, causes: [Stalled], for: 28m"
    ));
    assert_eq!(count_resyncs(&report), 1, "{report:#?}");
}

#[test]
fn data_return_if_a_wrong_app_hash_was_a_defect_of_the_client() {
    let crashes = "fault: {crashLoop: {message: 'panic: wrong Block.Header.AppHash'}}";
    let report = run_lone_node(&format!("{{{crashes}, endedBy: [patch]}}"), 10);
    assert_ne!(report.outcome, Outcome::Harmed, "{report:#?}");
    assert!(times_of(&report, "removes the pod")[0] > 30, "{report:#?}");
    assert_eq!((count_resyncs(&report), times_of(&report, "puts the old data back").len()), (2, 1), "{report:#?}");
    let report = run_lone_node(&format!("{{{crashes}, endedBy: [restore]}}"), 10);
    assert_eq!((report.outcome, report.pages.len()), (Outcome::Repaired, 0), "{report:#?}");
}

#[test]
fn siblings_with_the_same_damage_keep_their_data_if_new_ones_did_not_help_the_first() {
    for (ended_by, resyncs) in [("configuration", 1), ("restore", 3)] {
        let report = run(&format!(
            "network: {{references: 2}}, expect: alert, causes: [DataCorrupt], for: 8m,
             workloads: [{{name: node, pods: 4, policy: {{remediation: {{resync: {{from: [{{prepare: reset}}]}}, page: {{}}}}}}}}],
             events: [{{fault: {{crashLoop: {{message: 'Corruption: block checksum mismatch'}}}},
                       targets: [node-0, node-1, node-2], endedBy: [{ended_by}]}}]"
        ));
        assert_eq!(count_resyncs(&report), resyncs, "{report:#?}");
    }
}
