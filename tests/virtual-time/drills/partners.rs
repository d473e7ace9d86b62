//! Relayers and validators with their upstream, sentries, signer and standby.

use mainstay_demo::drill::Outcome;

use super::{run, run_keeping_the_promises, times_of};

const CHAIN: &str = "network: {family: CometBFT, references: 2}";
const FIRST: &str = "{statefulset.kubernetes.io/pod-name: nodes-0}";

/// A relayer that uses the first of two nodes.
fn with_upstream(settings: &str) -> String {
    with_upstream_on(CHAIN, settings)
}

fn with_upstream_on(network: &str, settings: &str) -> String {
    format!(
        "{network}, workloads: [
         {{name: nodes, pods: 2, policy: {{remediation: {{switchUpstream: {{prefer: [{FIRST}]{settings}}}, restart: {{}}, page: {{}}}}}}}},
         {{name: relayer, role: Relayer, owner: Deployment, uses: nodes, policy: {{needs: [{{policy: nodes, match: Serving}}]}}}}]"
    )
}

fn with_standby(settings: &str) -> String {
    format!(
        "{CHAIN}, workloads: [{{name: relayer, role: Relayer, owner: Deployment, policy: {{remediation:
         {{restart: {{}}, standby: {{primary: relayer, secondary: spare{settings}}}, page: {{}}}}}}}}]"
    )
}

#[test]
fn relayer_works_through_another_node_within_a_minute() {
    for (fault, restarts) in [("stalled", 1), ("hung", 1), ("machineLost", 1), ("closed", 0), ("crashLoop", 0)] {
        let events = format!("events: [{{fault: {fault}, targets: [nodes-0]}}], expect: wait, for: 100s");
        let report = run(&format!("{}, {events}", with_upstream("")));
        assert_eq!(times_of(&report, "switches from nodes-0 to nodes-1").len(), 1, "{fault}: {report:#?}");
        assert_eq!(times_of(&report, "restarts relayer-0").len(), restarts, "{fault}: {report:#?}");
        assert!(times_of(&report, "relayer-0 works").iter().all(|at| *at <= 60), "{fault}: {report:#?}");
        assert_eq!(times_of(&report, "relayer-0 works").len(), 1, "{fault}: {report:#?}");
    }
}

#[test]
fn relayer_follows_at_once_when_its_only_node_is_replaced() {
    for owner in ["Deployment", "StatefulSet"] {
        let fleet = with_upstream("")
            .replace("pods: 2", &format!("pods: 1, owner: {owner}"))
            .replace(&format!("prefer: [{FIRST}]"), "");
        let report = run_keeping_the_promises(&format!(
            "{fleet}, events: [{{fault: hung, endedBy: [restart]}}], expect: repair, for: 6m"
        ));
        let ([node, ..], [relayer]) =
            (&times_of(&report, "nodes-0 works")[..], &times_of(&report, "relayer-0 works")[..])
        else {
            panic!("{report:#?}")
        };
        assert!(relayer - node <= 40, "{report:#?}");
    }
}

/// Among so few votes the stalled node holds the network's head. Each second of a poll's interval is tried, because only a
/// late switch finds that head old.
#[test]
fn relayer_leaves_a_stalled_node_within_a_minute_with_few_references() {
    for (references, at) in (0..2).flat_map(|references| (10..15).map(move |at| (references, at))) {
        let network = format!("network: {{family: CometBFT, blockTime: 2s, references: {references}}}");
        let events =
            format!("events: [{{fault: stalled, targets: [nodes-0], at: {at}s}}], expect: wait, for: 80s");
        let report = run(&format!("{}, {events}", with_upstream_on(&network, "")));
        let [switched] = times_of(&report, "switches from nodes-0")[..] else { panic!("{report:#?}") };
        let [restarted] = times_of(&report, "restarts relayer-0")[..] else { panic!("{report:#?}") };
        assert!(restarted <= switched + 5, "{report:#?}");
        assert!(matches!(times_of(&report, "relayer-0 works")[..], [..=60]), "{report:#?}");
    }
}

#[test]
fn relayer_that_has_to_leave_its_node_waits_for_the_end_of_a_halt() {
    let network = "network: {family: CometBFT, blockTime: 2s, references: 1}";
    let events = "events: [{fault: chainHalt, lasts: 60s}, {fault: hung, targets: [nodes-0], at: 10s}]";
    let report = run(&format!("{}, {events}, expect: wait, for: 90s", with_upstream_on(network, "")));
    assert!(matches!(times_of(&report, "switches from nodes-0")[..], [..40]), "{report:#?}");
    assert!(matches!(times_of(&report, "restarts relayer-0")[..], [60..=75]), "{report:#?}");
}

#[test]
fn fault_of_another_node_and_a_short_pause_move_nothing() {
    for event in ["{fault: hung, targets: [nodes-1], lasts: 1m}", "{fault: hung, targets: [nodes-0], lasts: 8s}"] {
        let report = run_keeping_the_promises(&format!("{}, events: [{event}], expect: wait", with_upstream("")));
        assert_eq!((report.outcome, report.restarts), (Outcome::Waited, 0), "{report:#?}");
    }
}

#[test]
fn relayer_returns_to_the_preferred_node_after_its_stay() {
    let events = "events: [{fault: stalled, targets: [nodes-0], lasts: 1m}, {fault: {slow: {latency: 1ms}}, at: 14m, lasts: 1s}]";
    let report =
        run_keeping_the_promises(&format!("{}, {events}, expect: wait, for: 15m", with_upstream(", stay: 11m")));
    let [away, back] = times_of(&report, "restarts relayer-0")[..] else { panic!("{report:#?}") };
    assert!(away < 60 && (12 * 60..14 * 60).contains(&back), "{report:#?}");
}

#[test]
fn relayer_without_a_working_node_is_left_alone() {
    let events =
        "events: [{fault: stalled, targets: [nodes]}], expect: alert, causes: [Stalled, Upstream], for: 16m";
    let report = run(&format!("{}, {events}", with_upstream("")));
    assert!(report.pages.iter().any(|page| page.cause.as_deref() == Some("Upstream")), "{report:#?}");
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn signer_is_restarted_when_the_restart_of_its_validator_has_not_helped() {
    let report = run_keeping_the_promises(&format!(
        "{CHAIN}, workloads: [{{name: validator, role: Validator, policy: {{needs: [{{policy: signer}}]}}}}, {{name: signer, role: Signer}}],
         events: [{{fault: missesDuties, endedBy: [restart], restartOf: [signer-0]}}], expect: repair, for: 15m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 2), "{report:#?}");
}

#[test]
fn dialling_that_does_not_help_leaves_the_restart_to_follow() {
    let report = run_keeping_the_promises(&format!(
        "{CHAIN}, workloads: [{{name: validator, role: Validator, policy: {{remediation: {{dialPeers: {{from: sentries}}, restart: {{}}}}}}}},
         {{name: sentries, role: Sentry}}], events: [{{fault: stalled, endedBy: [restart]}}], expect: repair, within: {{restart: 3m}}, for: 5m"
    ));
    assert!(!times_of(&report, "the repair Peers").is_empty(), "{report:#?}");
}

#[test]
fn address_of_a_validator_is_not_handed_out() {
    let report = run(&format!(
        "{CHAIN}, workloads: [{{name: node, policy: {{remediation: {{dialPeers: {{from: validator}}}}}}}}, {{name: validator, role: Validator}}],
         events: [{{fault: {{stalled: {{peers: 0}}}}, endedBy: [peers]}}], expect: wait, for: 1m"
    ));
    assert_eq!(times_of(&report, "Mainstay asks"), [0; 0], "{report:#?}");
}

#[test]
fn standby_takes_over_when_the_restart_has_not_helped_and_hands_back() {
    let events =
        "events: [{fault: hung, endedBy: [failover]}, {fault: {slow: {latency: 1ms}}, at: 29m, lasts: 1s}]";
    let report = run(&format!("{}, {events}, expect: repair, for: 30m", with_standby(", returnAfter: 10m")));
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    let [away, back] = times_of(&report, "workload takes over")[..] else { panic!("{report:#?}") };
    assert!(back - away >= 600 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn failover_of_a_relayer_is_finished_by_the_next_operator() {
    // The first workload is scaled to zero after 22 s, and its hung pod ends 30 s later.
    for killed_at in [22, 23, 24, 42, 54] {
        let events = format!(
            "events: [{{fault: hung, endedBy: [failover]}}, {{fault: operatorDown, at: {killed_at}s, lasts: 20s}}]"
        );
        let fleet = with_standby("").replace("restart: {}, ", "");
        let report = run_keeping_the_promises(&format!("{fleet}, {events}, expect: repair, for: 10m"));
        let [at] = times_of(&report, "workload takes over")[..] else { panic!("{killed_at}: {report:#?}") };
        assert!(at >= 50 && report.outcome == Outcome::Repaired, "{killed_at}: {report:#?}");
    }
}

#[test]
fn manifests_that_are_applied_again_stop_the_failover_and_are_paged() {
    let events = "events: [{fault: hung, endedBy: [failover]}, {fault: reapplied, at: 5m}, {fault: hung, at: 6m}]";
    let fleet = with_standby("").replace("restart: {}, ", "");
    let report =
        run_keeping_the_promises(&format!("{fleet}, {events}, expect: alert, causes: [Configuration], for: 20m"));
    assert_eq!(
        times_of(&report, "workload takes over").len(),
        2,
        "by Mainstay, and by the manifests: {report:#?}"
    );
    assert!(
        report.pages.iter().any(|page| page.at < 420 && page.text.contains("ignoreDifferences")),
        "{report:#?}"
    );
}

#[test]
fn relayer_clears_its_packets_before_it_is_restarted() {
    for (repair, restarts, goal) in [("clear", 0, "recovery: 90s"), ("restart", 1, "restart: 10m")] {
        let report = run_keeping_the_promises(&format!(
            "{CHAIN}, workloads: [{{name: relayer, role: Relayer, policy: {{remediation: {{clearPackets: {{}}, restart: {{}}}}}}}}],
             events: [{{fault: backlog, endedBy: [{repair}]}}], expect: repair, within: {{{goal}}}, for: 12m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, restarts), "{report:#?}");
        assert!((1..=3).contains(&times_of(&report, "the repair Clear").len()), "{report:#?}");
    }
}

#[test]
fn request_that_the_pod_refuses_does_not_delay_its_restart() {
    let report = run_keeping_the_promises(&format!(
        "{CHAIN}, workloads: [{{name: relayer, role: Relayer, policy: {{remediation: {{clearPackets: {{port: none}}, restart: {{}}}}}}}}],
         events: [{{fault: backlog, endedBy: [restart]}}], expect: repair, within: {{restart: 9m}}, for: 10m"
    ));
    assert_eq!(times_of(&report, "the repair Clear"), [0; 0], "{report:#?}");
}

#[test]
fn relayer_is_not_moved_when_only_mainstay_was_cut_off() {
    for seconds in 60..66 {
        let events = format!("events: [{{fault: operatorCutOff, lasts: {seconds}s}}], expect: wait, for: 2m");
        let report = run(&format!("{}, {events}", with_upstream("")));
        assert_eq!(report.restarts, 0, "{seconds} s: {report:#?}");
    }
}

#[test]
fn relayer_that_crashes_without_its_node_waits_for_the_repair_of_that_node() {
    let relayer = "policy: {needs: [{policy: node}], remediation:";
    let fleet = with_standby("")
        .replace("policy: {remediation:", relayer)
        .replace("workloads: [", "workloads: [{name: node}, ");
    let events =
        "events: [{fault: hung, endedBy: [restart]}, {fault: crashLoop, targets: [relayer-0], lasts: 200s}]";
    let report = run(&format!("{fleet}, {events}, expect: repair, for: 8m"));
    let [recovered, ..] = times_of(&report, "node-0 works")[..] else { panic!("{report:#?}") };
    assert!(times_of(&report, "workload takes over").iter().all(|at| *at >= recovered + 60), "{report:#?}");
    assert!(times_of(&report, "restarts node-0").first().is_some_and(|at| *at < 200), "{report:#?}");
}

#[test]
fn standby_that_fails_like_its_primary_is_paged_and_stays() {
    for (fault, cause, restarts, paged_within) in
        [("crashLoop", "Unknown", 0, 120), ("backlog", "Stalled", 1, 240)]
    {
        let events = format!("events: [{{fault: {fault}}}], expect: alert, causes: [{cause}], for: 25m");
        let report = run_keeping_the_promises(&format!("{}, {events}", with_standby("")));
        let [moved] = times_of(&report, "workload takes over")[..] else { panic!("{report:#?}") };
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, restarts), "{report:#?}");
        assert!(report.times.page.is_some_and(|at| (moved..moved + paged_within).contains(&at)), "{report:#?}");
    }
}

#[test]
fn stalled_upstream_of_two_without_references_delays_no_repair() {
    let fleet = with_upstream_on("network: {family: CometBFT, references: 0}", "");
    let events =
        "events: [{fault: stalled, at: 1m, targets: [nodes-0], endedBy: [restart]}], expect: repair, for: 12m";
    let report = run(&format!("{fleet}, {events}"));
    assert_eq!((report.outcome, report.restarts, report.times.page), (Outcome::Repaired, 2, None), "{report:#?}");
}

#[test]
fn standby_relays_within_90_seconds_of_a_lost_machine() {
    let events = "events: [{fault: machineLost}], expect: repair, for: 6m";
    let report = run_keeping_the_promises(&format!("{}, {events}", with_standby("")));
    assert!(report.times.recovery.is_some_and(|seconds| seconds <= 90), "{report:#?}");
}

#[test]
fn standby_that_starts_slowly_is_not_paged() {
    let fleet = with_standby("").replace("owner:", "startsIn: 9m, owner:");
    let report =
        run_keeping_the_promises(&format!("{fleet}, events: [{{fault: machineLost}}], expect: repair, for: 14m"));
    assert_eq!((report.outcome, report.times.page), (Outcome::Repaired, None), "{report:#?}");
}

#[test]
fn pod_that_is_left_on_a_lost_machine_is_not_paged_while_its_replacement_works() {
    for (next, outcome) in [("{slow: {latency: 1ms}}", Outcome::Waited), ("crashLoop", Outcome::AlertedWithCause)]
    {
        let report = run_keeping_the_promises(&format!(
            "{CHAIN}, workloads: [{{name: relayer, role: Relayer, owner: Deployment}}], expect: wait, for: 12m,
             events: [{{fault: machineLost}}, {{fault: {next}, afterRestart: true}}], causes: [MachineLost, Unknown]"
        ));
        assert_eq!(
            (report.outcome, report.pages.is_empty()),
            (outcome, outcome == Outcome::Waited),
            "{report:#?}"
        );
    }
}

#[test]
fn new_operator_restarts_the_only_sentry_with_one_reference() {
    for fault in ["hung", "stalled", "closed"] {
        let report = run_keeping_the_promises(&format!(
            "network: {{references: 1}}, expect: repair, for: 7m, workloads: [{{name: sentry, role: Sentry}},
             {{name: validator, role: Validator, uses: sentry, policy: {{needs: [{{policy: sentry}}]}}}}],
             events: [{{fault: {fault}, endedBy: [restart]}}, {{fault: operatorDown, at: 100s, lasts: 10s}}]"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{fault}: {report:#?}");
    }
}

#[test]
fn new_operator_lets_a_node_start_that_was_ready_before_its_crash() {
    let report = run_keeping_the_promises(&format!(
        "{CHAIN}, workloads: [{{name: node}}], expect: wait, for: 10m,
         events: [{{fault: starting, lasts: 8m}}, {{fault: operatorDown, at: 100s, lasts: 10s}}]"
    ));
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn members_of_a_threshold_get_no_trial() {
    let report = run_keeping_the_promises(&format!(
        "{CHAIN}, workloads: [{{name: validator, role: Validator, policy: {{needs: [{{policy: cosigners}}]}}}},
         {{name: cosigners, role: Signer, pods: 3, policy: {{guard: {{budget: [{{actions: 3, per: 1h}}]}}}}}}], expect: alert,
         causes: [Stalled], events: [{{fault: missesDuties}}], for: 14m"));
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
}

#[test]
fn relayer_that_starts_is_not_failed_over() {
    for fault in ["starting", "initializing"] {
        let report =
            run(&format!("{}, events: [{{fault: {fault}, lasts: 5m}}], expect: wait, for: 7m", with_standby("")));
        assert_eq!(times_of(&report, "workload takes over"), [0; 0], "{report:#?}");
    }
}

#[test]
fn hung_validator_is_restarted_although_its_sentries_flap() {
    let report = run(&format!(
        "{CHAIN}, workloads: [{{name: validator, role: Validator, policy: {{needs: [{{policy: sentry}}]}}}}, {{name: sentry, role: Sentry}}],
         events: [{{fault: hung, endedBy: [restart]}}, {{fault: hung, targets: [sentry], lasts: 20s, every: 70s}}], expect: repair, for: 14m"
    ));
    assert!(times_of(&report, "restarts validator-0").first().is_some_and(|at| *at < 120), "{report:#?}");
}

#[test]
fn relayer_is_left_alone_for_a_node_whose_policy_only_observes() {
    let fleet = with_upstream("").replace("policy: {remediation", "policy: {mode: Observe, remediation");
    let report = run_keeping_the_promises(&format!(
        "{fleet}, events: [{{fault: stalled}}], expect: alert, causes: [Upstream, Stalled], for: 12m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn relayer_is_not_restarted_when_its_own_node_is_the_upstream_again() {
    let events = "events: [{fault: hung, targets: [nodes-0], lasts: 25s}, {fault: hung, at: 3m, targets: [nodes-1], lasts: 25s},
        {fault: hung, at: 6m, targets: [nodes-0], lasts: 25s}, {fault: {slow: {latency: 1ms}}, at: 11m, lasts: 1s}]";
    // Its one attempt is used by the first switch, so it stays with the second node.
    let fleet = with_upstream("").replace("{needs:", "{remediation: {restart: {attempts: 1}, page: {}}, needs:");
    let report = run_keeping_the_promises(&format!("{fleet}, {events}, expect: wait, for: 12m"));
    assert_eq!((times_of(&report, "the upstream switches").len(), report.restarts), (3, 1), "{report:#?}");
}

#[test]
fn standby_takes_over_from_a_pod_that_is_never_scheduled() {
    for events in [
        "{fault: pending, endedBy: [failover]}",
        "{fault: hung, endedBy: [restart]}, {fault: pending, afterRestart: true, endedBy: [failover]}",
    ] {
        let report = run_keeping_the_promises(&format!(
            "{}, events: [{events}], expect: repair, for: 17m",
            with_standby("")
        ));
        assert_eq!(times_of(&report, "workload takes over").len(), 1, "{report:#?}");
        assert_eq!(report.outcome, Outcome::Repaired, "{report:#?}");
    }
}

#[test]
fn clearing_of_packets_does_not_delay_the_standby_after_a_failed_restart() {
    let fleet = with_standby("").replace("restart: {}", "clearPackets: {}, restart: {}");
    let report = run_keeping_the_promises(&format!(
        "{fleet}, events: [{{fault: backlog, endedBy: [failover]}}], expect: repair, for: 22m"
    ));
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
}
