//! A beacon node and its execution client. The catalogue has the faults that a restart ends.

use mainstay_demo::drill::{Outcome, Report};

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

/// A validator client that uses the first of these pairs, whose execution client syncs.
fn run_with_optimistic_beacon_node(pods: usize, lasts: &str, rest: &str) -> Report {
    run_keeping_the_promises(&format!(
        "network: {{family: EthereumConsensus, references: 2}}, workloads: [
           {{name: beacon, pods: {pods}, policy: {{{NEEDS}, remediation: {{restart: {{}}, page: {{}},
             switchUpstream: {{prefer: [{{statefulset.kubernetes.io/pod-name: beacon-0}}]}}}}}}}},
           {{name: geth, pods: {pods}, executionOf: beacon}},
           {{name: keys, role: Validator, client: lighthouse, uses: beacon, policy: {{needs: [{{policy: beacon, match: Serving}}]}}}}],
         events: [{{fault: syncing, targets: [geth-0], lasts: {lasts}}}], {rest}"
    ))
}

#[test]
fn validator_client_leaves_an_optimistic_beacon_node_within_a_minute() {
    let report = run_with_optimistic_beacon_node(2, "4m", "expect: wait, for: 5m");
    assert_eq!(times_of(&report, "switches from beacon-0 to beacon-1").len(), 1, "{report:#?}");
    let recoveries: Vec<_> =
        report.timeline.iter().filter(|entry| entry.text == "keys-0 works").map(|entry| entry.at).collect();
    assert!(matches!(recoveries[..], [0..=60]), "{report:#?}");
}

#[test]
fn beacon_node_that_stays_optimistic_has_a_notice() {
    let report = run_with_optimistic_beacon_node(2, "17m", "expect: wait, for: 18m");
    assert!(matches!(times_of(&report, "stays optimistic")[..], [900..=1_000, ..]), "{report:#?}");
}

#[test]
fn moment_of_optimism_switches_nothing() {
    let report = run_with_optimistic_beacon_node(2, "12s", "expect: wait, for: 2m");
    assert_eq!((times_of(&report, "switches from").len(), report.restarts), (0, 0), "{report:#?}");
}

#[test]
fn validator_client_whose_only_beacon_node_is_optimistic_is_paged_and_not_restarted() {
    let rest = "expect: wait, causes: [Upstream, Behind], within: {page: 150s}, for: 22m";
    let report = run_with_optimistic_beacon_node(1, "18m", rest);
    assert_eq!(report.pages[0].cause.as_deref(), Some("Upstream"));
    assert_eq!((report.outcome, report.restarts), (Outcome::Waited, 0), "{report:#?}");
}
