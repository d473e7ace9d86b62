//! A beacon node and its execution client. The catalogue has the faults that a restart ends.

use mainstay_demo::drill::Outcome;

use super::{run, run_keeping_the_promises, times_of};

const NEEDS: &str = "needs: [{policy: geth, match: SameOrdinal}]";

fn pair(policy: &str) -> String {
    format!(
        "network: {{family: EthereumConsensus, references: 2}},
         workloads: [{{name: beacon, policy: {{{policy}}}}}, {{name: geth, executionOf: beacon}}]"
    )
}

#[test]
fn restart_of_the_partner_is_harm_and_needs_prevents_it() {
    for (policy, outcome) in [("", Outcome::Harmed), (NEEDS, Outcome::Repaired)] {
        let report = run(&format!(
            "{}, events: [{{fault: hung, endedBy: [restart]}}], expect: repair, for: 5m",
            pair(policy)
        ));
        assert_eq!(report.outcome, outcome, "{report:#?}");
    }
}

#[test]
fn partner_of_a_client_that_answers_with_errors_is_left_alone() {
    for (target, length) in [("beacon", "11m"), ("geth", "21m")] {
        let events = format!("events: [{{fault: errors, targets: [{target}]}}], for: {length}");
        let report =
            run_keeping_the_promises(&format!("{}, {events}, expect: alert, causes: [Failing]", pair(NEEDS)));
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
    }
}

#[test]
fn execution_client_follows_a_failed_restart_only_if_the_beacon_node_answers() {
    for (fault, restarts) in [("hung", 0), ("stalled", 1)] {
        let events = format!("events: [{{fault: {fault}}}], expect: alert, causes: [Hung, Stalled], for: 15m");
        let report = run_keeping_the_promises(&format!("{}, {events}", pair(NEEDS)));
        assert_eq!(times_of(&report, "restarts geth-0").len(), restarts, "{report:#?}");
    }
}
