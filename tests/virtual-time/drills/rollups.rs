//! op-node and its execution client.

use mainstay_demo::drill::Outcome;

use super::{run_keeping_the_promises, times_of};

const FLEET: &str = "network: {family: EthereumExecution, blockTime: 2s, references: 1}, workloads: [
    {name: op-node, client: opNode, policy: {needs: [{policy: op-geth, match: SameOrdinal}]}},
    {name: op-geth, executionOf: op-node}]";

#[test]
fn only_the_client_at_fault_is_restarted() {
    for (fault, pod) in
        [("hung", "op-node-0"), ("stalled", "op-node-0"), ("missesDuties", "op-node-0"), ("hung", "op-geth-0")]
    {
        let events = format!("events: [{{fault: {fault}, targets: [{pod}], endedBy: [restart]}}]");
        let report = run_keeping_the_promises(&format!("{FLEET}, {events}, expect: repair, for: 11m"));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
        assert_eq!(times_of(&report, &format!("restarts {pod}")).len(), 1, "{report:#?}");
    }
}

#[test]
fn loss_of_the_l1_node_is_paged_without_a_restart() {
    let report = run_keeping_the_promises(&format!(
        "{FLEET}, events: [{{fault: losesL1}}], expect: alert, causes: [Upstream], for: 12m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn restart_after_which_nothing_is_derived_is_no_success() {
    let report = run_keeping_the_promises(&format!(
        "{FLEET}, events: [{{fault: missesDuties}}], expect: alert, causes: [Stalled], for: 25m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
}

#[test]
fn hung_client_of_the_only_pair_is_restarted_without_references() {
    for pod in ["op-node-0", "op-geth-0"] {
        let fleet = FLEET.replace("references: 1", "references: 0");
        let events = format!("events: [{{fault: hung, targets: [{pod}], endedBy: [restart]}}]");
        let report = run_keeping_the_promises(&format!("{fleet}, {events}, expect: repair, for: 6m"));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    }
}

#[test]
fn one_of_two_pairs_is_repaired_without_references() {
    let fleet = FLEET.replace("references: 1", "references: 0").replace("{name:", "{pods: 2, name:");
    for (fault, pod) in [("hung", "op-node-1"), ("stalled", "op-node-0"), ("hung", "op-geth-0")] {
        let events = format!("events: [{{fault: {fault}, targets: [{pod}], endedBy: [restart]}}]");
        let report = run_keeping_the_promises(&format!("{fleet}, {events}, expect: repair, for: 7m"));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    }
}

#[test]
fn end_of_a_halt_sends_no_second_page() {
    for pods in [2, 3] {
        let fleet =
            FLEET.replace("references: 1", "references: 0").replace("{name:", &format!("{{pods: {pods}, name:"));
        let report = run_keeping_the_promises(&format!(
            "{fleet}, events: [{{fault: chainHalt, lasts: 7m}}], expect: wait, causes: [ChainHalted], for: 10m"
        ));
        assert_eq!((report.pages.len(), report.restarts), (1, 0), "{report:#?}");
    }
}
