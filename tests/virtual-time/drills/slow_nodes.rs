//! Nodes that answer each request within the presets' timeout, but not all requests of a poll together.

use mainstay_demo::drill::Report;

use super::{run, times_of};

const FAMILIES: [&str; 5] = ["CometBFT", "EthereumExecution", "EthereumConsensus", "Substrate", "Solana"];

/// `nodes-0` of two is slow from the start, and the event follows after a minute.
fn run_with_slow_node(family: &str, latency: &str, event: &str, ending: &str) -> Report {
    run(&format!(
        "network: {{family: {family}, references: 2}}, workloads: [{{name: nodes, pods: 2}}],
         events: [{{fault: {{slow: {{latency: {latency}}}}}, targets: [nodes-0]}}, {{at: 1m, {event}}}], {ending}"
    ))
}

#[test]
fn short_pause_of_a_slow_node_causes_no_step() {
    for family in FAMILIES {
        let report = run_with_slow_node(
            family,
            "1900ms",
            "fault: hung, lasts: 6s, targets: [nodes-0]",
            "expect: wait, for: 5m",
        );
        assert_eq!((report.reroutings, report.restarts, report.pages.len()), (0, 0, 0), "{family}: {report:#?}");
    }
}

/// Its head jumps, so its chain is verified again.
#[test]
fn slow_node_that_begins_to_sync_is_rerouted_and_not_restarted() {
    for family in FAMILIES {
        let report = run_with_slow_node(
            family,
            "1100ms",
            "fault: syncing, lasts: 8m, targets: [nodes-0]",
            "expect: wait, for: 5m",
        );
        assert_eq!((report.reroutings, report.restarts), (1, 0), "{family}: {report:#?}");
    }
}

#[test]
fn hung_node_beside_a_slow_one_leaves_its_service_within_15_seconds() {
    for family in FAMILIES {
        let report = run_with_slow_node(
            family,
            "1100ms",
            "fault: hung, targets: [nodes-1]",
            "expect: alert, causes: [Hung], for: 2m",
        );
        assert!(matches!(times_of(&report, "takes nodes-1 out")[..], [60..=75]), "{family}: {report:#?}");
    }
}

/// Some of these hangs begin in a poll that outlasts the interval. A simulated node completes an answer that it has begun, so
/// a hang at 54 s would only take effect at 56 s.
#[test]
fn slow_node_that_hangs_leaves_its_service_within_15_seconds() {
    for at in [30, 56, 57] {
        let report = run(&format!(
            "network: {{family: Substrate, references: 1}}, workloads: [{{name: nodes, pods: 2}}],
             events: [{{fault: {{slow: {{latency: 1900ms}}}}, targets: [nodes-0]}}, {{fault: hung, at: {at}s, targets: [nodes-0]}}],
             expect: alert, causes: [Hung], for: 90s"
        ));
        assert!((at..=at + 15).contains(&times_of(&report, "takes nodes-0 out")[0]), "{report:#?}");
    }
}

/// Values are valid for three intervals. Here that is less than all questions to a stalled node take.
#[test]
fn slow_node_that_stalls_is_restarted_although_the_timeout_is_as_long_as_the_interval_or_longer() {
    for (family, source, latency) in [
        ("CometBFT", "cometbft: {port: 26657}, every: 1s", "900ms"),
        ("CometBFT", "cometbft: {port: 26657}, every: 1s", "1900ms"),
        ("EthereumExecution", "execution: {port: 8545}, every: 2s", "1900ms"),
    ] {
        let report = run(&format!(
            "network: {{family: {family}, references: 2}},
             workloads: [{{name: nodes, pods: 2, policy: {{telemetry: [{{name: rpc, {source}}}]}}}}],
             events: [{{fault: {{slow: {{latency: {latency}}}}}, targets: [nodes-0]}},
                      {{fault: stalled, at: 1m, targets: [nodes-0], endedBy: [restart]}}],
             expect: repair, for: 5m"
        ));
        assert_eq!((report.reroutings, report.restarts), (1, 1), "{source}, {latency}: {report:#?}");
    }
}

/// The questions to a node in doubt must leave time for its blocks, or its fork is forgotten after eight minutes.
#[test]
fn slow_node_on_a_fork_leaves_its_service_and_stays_out() {
    for family in ["CometBFT", "Substrate", "Solana"] {
        let report = run_with_slow_node(
            family,
            "1100ms",
            "fault: forked, targets: [nodes-0]",
            "expect: alert, causes: [WrongState], for: 12m",
        );
        let returns = times_of(&report, "returns nodes-0").len();
        assert_eq!((report.reroutings, returns, report.restarts), (1, 0, 0), "{family}: {report:#?}");
    }
}
