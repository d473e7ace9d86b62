//! Chains that a file describes, and those whose blocks come at random or on demand.

use mainstay_demo::drill::{Outcome, Promise};

use super::{number, run_keeping_the_promises as run, times_of};

#[test]
fn lone_node_is_repaired_by_its_references_and_a_fork_is_paged() {
    for client in ["near", "sui", "aptos", "starknet"] {
        let fleet = format!(
            "network: {{client: {{name: {client}, finalAfter: 2}}, references: 2}}, workloads: [{{name: node}}]"
        );
        run(&format!(
            "{fleet}, events: [{{fault: stalled, endedBy: [restart]}}], expect: repair, within: {{restart: 200s}}, for: 5m"
        ));
        let fork =
            run(&format!("{fleet}, events: [{{fault: forked}}], expect: alert, causes: [WrongState], for: 3m"));
        assert_eq!((fork.outcome, fork.restarts), (Outcome::AlertedWithCause, 0), "{fork:#?}");
    }
}

#[test]
fn node_that_answers_that_it_starts_is_left_alone_and_paged_as_starting() {
    for (network, error) in [
        ("client: {name: bitcoin}", "rpc: -28, message: Loading block index"),
        (
            "family: EthereumExecution",
            "http: 503, message: API call rejected because chain is not done bootstrapping",
        ),
    ] {
        let report = run(&format!(
            "network: {{{network}}}, workloads: [{{name: nodes, pods: 3}}], events: [{{fault: {{errors: {{{error}}}}}}}], expect: alert, causes: [Starting], for: 12m"
        ));
        assert_eq!(
            (report.outcome, report.restarts, report.reroutings),
            (Outcome::AlertedWithCause, 0, 1),
            "{report:#?}"
        );
    }
}

#[test]
fn hung_node_is_repaired_without_any_new_block() {
    // With blocks on demand, a halt looks like a chain without transactions, and is not paged.
    for (client, pods, broken) in [("bitcoin", 1, &[][..]), ("avalanchego", 3, &[Promise::NeverSilent])] {
        let report = super::run(&format!("network: {{client: {{name: {client}}}}}, workloads: [{{name: nodes, pods: {pods}}}], expect: wait, for: 20m,
events: [{{fault: chainHalt}}, {{fault: hung, at: 5m, endedBy: [restart]}}], within: {{restart: 500s}}"));
        assert_eq!((report.restarts, report.pages.len()), (1, 0), "{report:#?}");
        let promises: Vec<_> = report.broken_promises.iter().map(|broken| broken.promise).collect();
        assert!(promises == broken && report.missed_goals.is_empty(), "{report:#?}");
    }
}

#[test]
fn nodes_that_lack_a_block_of_their_sibling_are_restarted_within_minutes() {
    for targets in ["nodes-0", "nodes-0, nodes-1"] {
        let report = run(&format!("network: {{client: {{name: bitcoin}}}}, workloads: [{{name: nodes, pods: 3}}], expect: repair, causes: [Stalled], for: 1h,
events: [{{fault: stalled, targets: [{targets}], endedBy: [restart]}}]"));
        assert!(report.times.restart.unwrap() <= times_of(&report, "Suspect")[0] + 180, "{report:#?}");
    }
}

#[test]
fn halt_of_random_blocks_is_paged_after_twenty_block_times() {
    let report = run("network: {client: {name: bitcoin}, blockTime: 30s, references: 1}, workloads: [{name: node}], events: [{fault: chainHalt}],
expect: alert, causes: [ChainHalted], for: 11m");
    assert!((480..=620).contains(&report.times.page.unwrap()), "{report:#?}");
}

#[test]
#[ignore = "simulates a month"]
fn month_of_bitcoin_blocks_has_no_page_and_no_restart() {
    let report = run(&format!("network: {{client: {{name: bitcoin}}, references: 1}}, workloads: [{{name: nodes, pods: 2}}], expect: wait, for: {}h,
events: [{{fault: hung, lasts: 3s, every: 1h}}, {{fault: operatorDown, at: 5h, lasts: 20s, every: 31h}}]", number("HOURS", 720)));
    assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
}
