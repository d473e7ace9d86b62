//! op-node and its execution client.

use mainstay_demo::drill::{Outcome, Report};

use super::{
    known_failures::{find_changes, list_breaches},
    run, run_keeping_the_promises, times_of,
};

const FLEET: &str = "network: {family: EthereumExecution, blockTime: 2s, references: 1}, workloads: [
    {name: op-node, client: opNode, policy: {needs: [{policy: op-geth, match: SameOrdinal}]}},
    {name: op-geth, executionOf: op-node}]";

/// A killed op-geth loses blocks, and op-node notices that only when it starts.
fn count_restarts(pod: &str) -> u32 {
    1 + u32::from(pod == "op-geth-0")
}

#[test]
fn only_the_client_at_fault_is_restarted() {
    for (fault, pod) in
        [("hung", "op-node-0"), ("stalled", "op-node-0"), ("missesDuties", "op-node-0"), ("hung", "op-geth-0")]
    {
        let events = format!("events: [{{fault: {fault}, targets: [{pod}], endedBy: [restart]}}]");
        let report = run_keeping_the_promises(&format!("{FLEET}, {events}, expect: repair, for: 11m"));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, count_restarts(pod)), "{report:#?}");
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
        let report = run(&format!("{fleet}, {events}, expect: repair, for: 12m"));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, count_restarts(pod)), "{report:#?}");
        find_changes("lone-pair", &[Report { name: format!("hung-{pod}"), ..report }], list_breaches)
            .assert_none();
    }
}

#[test]
fn one_of_two_pairs_is_repaired_without_references() {
    let fleet = FLEET.replace("references: 1", "references: 0").replace("{name:", "{pods: 2, name:");
    for (fault, pod) in [("hung", "op-node-1"), ("stalled", "op-node-0"), ("hung", "op-geth-0")] {
        let events = format!("events: [{{fault: {fault}, targets: [{pod}], endedBy: [restart]}}]");
        let report = run_keeping_the_promises(&format!("{fleet}, {events}, expect: repair, for: 12m"));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, count_restarts(pod)), "{report:#?}");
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

fn run_sequencer(role: &str, settings: &str, events: &str) -> mainstay_demo::drill::Report {
    run_keeping_the_promises(&format!(
        "network: {{family: EthereumExecution, blockTime: 2s, references: 1}}, events: [{events}], expect: alert, for: 5m,
         causes: [Stalled], workloads: [{{name: sequencer, role: {role}, client: opNode, {settings}}}]"
    ))
}

#[test]
fn stopped_sequencer_is_named_within_a_minute_and_restarted_only_if_no_second_can_result() {
    for (settings, restarts) in [
        ("", 0),
        ("policy: {onlySequencer: true}", 1),
        ("policy: {onlySequencer: true}, pods: 2", 0),
        ("policy: {onlySequencer: true}, args: [--sequencer.stopped]", 0),
        ("args: [--conductor.enabled, --sequencer.stopped], pods: 3", 1),
    ] {
        let report = run_sequencer(
            if settings == "policy: {onlySequencer: true}" { "FullNode" } else { "Validator" },
            settings,
            "{fault: stalled, endedBy: [restart]}, {fault: chainHalt}",
        );
        assert!(
            report.pages[0].at < 60 && report.pages[0].text.contains("sequencer is stopped: chain/sequencer-0"),
            "{report:#?}"
        );
        assert_eq!(report.restarts, restarts, "{settings}: {report:#?}");
    }
}

#[test]
fn hung_sequencer_is_not_restarted_into_a_stopped_state_or_out_of_its_quorum() {
    for (settings, restarts) in [
        ("", 1),
        ("args: [--sequencer.stopped]", 0),
        ("args: [-sequencer.stopped]", 0),
        ("args: [--config=/etc/flags]", 0),
        ("args: [--sequencer.stopped, '--conductor.enabled=$(C)']", 0),
        ("args: [--conductor.enabled], pods: 2", 0),
        ("args: [--conductor.enabled], sidecars: [op-conductor], pods: 3", 1),
        ("args: [--conductor.enabled], sidecars: [op-conductor], pods: 2", 0),
    ] {
        let report = run_sequencer("Validator", settings, "{fault: hung, endedBy: [restart]}");
        assert_eq!(report.restarts, restarts, "{settings}: {report:#?}");
    }
}

#[test]
fn new_process_knows_that_a_hung_sequencer_was_stopped() {
    let events =
        "{fault: stalled}, {fault: chainHalt}, {fault: operatorDown, at: 50s, lasts: 10s}, {fault: hung, at: 55s}";
    let report = run_sequencer("Validator", "", events);
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn page_about_a_sequencer_names_its_hung_execution_client() {
    let fleet = FLEET.replace("client: opNode", "client: opNode, role: Validator");
    let events = "events: [{fault: hung, targets: [op-geth-0]}, {fault: chainHalt}]";
    let report = super::run(&format!("{fleet}, {events}, expect: alert, causes: [Stalled, Hung], for: 3m"));
    assert!(report.pages[0].text.contains("op-geth-0"), "{report:#?}");
}
