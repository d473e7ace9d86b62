//! Faults that look like health for a while, or that outlast a repair.

use mainstay_demo::drill::{Outcome, Promise};

use super::{run, run_keeping_the_promises};

/// Where blocks report no time, the measured block time changes several times in the first minutes.
#[test]
fn hung_node_leaves_its_service_within_15_seconds_while_the_block_time_is_learned() {
    for (pod, second) in [(0, 0), (0, 5), (1, 4), (1, 5)] {
        run_keeping_the_promises(&format!(
            "network: {{family: Substrate}}, workloads: [{{name: n, pods: 3}}], expect: repair, within: {{reroute: 15s}},
             events: [{{fault: hung, at: {second}s, targets: [n-{pod}], endedBy: [restart]}}], for: 5m"
        ));
    }
}

#[test]
fn lone_node_that_stalls_at_the_end_of_a_rate_limit_of_its_reference_is_restarted_within_200_seconds() {
    for second in [60, 81] {
        run_keeping_the_promises(&format!(
            "network: {{references: 1}}, workloads: [{{name: n}}], expect: repair, within: {{restart: {}s}}, for: 8m,
             events: [{{fault: {{errors: {{http: 429}}}}, targets: [references], lasts: {second}s}},
                      {{fault: stalled, at: {second}s, endedBy: [restart]}}]",
            second + 200
        ));
    }
}

#[test]
fn lone_node_that_stalls_is_restarted_within_220_seconds_while_its_references_refuse_half_of_the_requests() {
    for second in [60, 67, 75, 84] {
        run_keeping_the_promises(&format!(
            "network: {{references: 3}}, workloads: [{{name: n}}], expect: repair, within: {{restart: {}s}}, for: 12m,
             events: [{{fault: {{errors: {{http: 429}}}}, requests: 50, targets: [references]}},
                      {{fault: stalled, at: {second}s, endedBy: [restart]}}]",
            second + 220
        ));
    }
}

#[test]
fn stalled_majority_without_block_times_or_references_is_restarted() {
    let report = run_keeping_the_promises(
        "network: {family: Substrate}, workloads: [{name: nodes, pods: 3}],
         events: [{fault: stalled, targets: [nodes-0, nodes-1], endedBy: [restart]}], expect: repair, for: 15m",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 2), "{report:#?}");
}

#[test]
fn validators_that_all_stand_without_references_are_neither_healthy_nor_restarted() {
    let report = run_keeping_the_promises(
        "workloads: [{name: nodes, role: Validator, pods: 2}],
         events: [{fault: stalled, targets: [nodes], endedBy: [image]}], expect: alert, causes: [ChainHalted], for: 6m",
    );
    assert_eq!(
        (report.outcome, report.restarts, report.pages.len()),
        (Outcome::AlertedWithCause, 0, 1),
        "{report:#?}"
    );
}

#[test]
fn replacement_that_fails_too_leaves_its_service_and_is_paged() {
    let report = run_keeping_the_promises(
        "network: {family: Solana, blockTime: 400ms}, workloads: [{name: nodes, pods: 2}],
         events: [{fault: errors, endedBy: [patch]}], expect: alert, causes: [Failing], for: 15m",
    );
    assert_eq!(
        (report.outcome, report.restarts, report.reroutings),
        (Outcome::AlertedWithCause, 1, 2),
        "{report:#?}"
    );
}

#[test]
fn replacement_that_hangs_is_paged_before_its_verification_ends() {
    let report = run_keeping_the_promises(
        "network: {family: Solana, blockTime: 400ms}, workloads: [{name: nodes, role: Validator, pods: 2}],
         events: [{fault: hung, endedBy: [patch]}], expect: alert, causes: [Hung], for: 15m",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 1), "{report:#?}");
}

#[test]
fn node_that_works_between_its_crashes_is_paged_once() {
    let report = run_keeping_the_promises(
        "workloads: [{name: nodes, pods: 2}], events: [{fault: {crashLoop: {after: 3m}}, endedBy: [patch]}],
         expect: alert, causes: [Unknown], for: 16m",
    );
    assert_eq!(
        (report.outcome, report.restarts, report.pages.len()),
        (Outcome::AlertedWithCause, 0, 1),
        "{report:#?}"
    );
}

#[test]
fn only_node_is_restarted_when_its_peers_are_ahead() {
    for family in ["CometBFT", "Substrate"] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: {family}}}, workloads: [{{name: node}}],
             events: [{{fault: stalled, endedBy: [restart]}}], expect: repair, for: 7m"
        ));
        assert_eq!(
            (report.outcome, report.restarts, report.pages.len()),
            (Outcome::Repaired, 1, 0),
            "{report:#?}"
        );
    }
}

#[test]
fn claims_of_peers_restart_no_validator_no_node_in_a_halt_and_none_of_several() {
    for (workload, event, cause) in [
        ("role: Validator", "fault: stalled", "ChainHalted"),
        ("pods: 1", "fault: chainHalt", "ChainHalted"),
        ("pods: 2", "fault: stalled, targets: [nodes]", "Stalled"),
    ] {
        let report = run_keeping_the_promises(&format!(
            "workloads: [{{name: nodes, {workload}}}], events: [{{{event}}}], expect: alert, causes: [{cause}], for: 6m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
    }
}

#[test]
fn lasting_overload_is_paged_and_hardly_made_worse() {
    for pods in [2, 3, 6] {
        let report = run(&format!(
            "workloads: [{{name: nodes, pods: {pods}}}], events: [{{fault: {{overload: {{load: 150}}}}, targets: [nodes]}}],
             expect: alert, causes: [Overloaded, Hung], for: 10m"
        ));
        // That the first page may say `Hung` is the known failure of the drill `overload`.
        assert!(report.pages.iter().any(|page| page.cause.as_deref() == Some("Overloaded")), "{report:#?}");
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
        // A pod that fails a third of its polls may have a few good ones in a row, and count as healthy.
        let mut broken = report.broken_promises.iter();
        assert!(broken.all(|broken| broken.promise == Promise::NeverGreenWhileDown), "{report:#?}");
        // A third of the requests fails whatever is done.
        assert!(100 * report.bad_requests < 39 * report.requests, "{report:#?}");
    }
}

#[test]
fn lone_node_that_stands_behind_the_head_that_it_reports_is_restarted() {
    for (family, fault) in [("EthereumExecution", "{stalled: {syncing: true}}"), ("Solana", "stalled")] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: {family}}}, workloads: [{{name: node}}],
             events: [{{fault: {fault}, endedBy: [restart]}}], expect: repair, for: 35m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 1), "{report:#?}");
    }
}

#[test]
fn pods_that_mainstay_cannot_reach_are_not_called_hung() {
    for references in [0, 2] {
        let report = run_keeping_the_promises(&format!(
            "network: {{references: {references}}}, workloads: [{{name: nodes, pods: 2}}],
             events: [{{fault: operatorCutOff, lasts: 4m}}], expect: wait, causes: [Configuration], for: 5m"
        ));
        let causes: Vec<_> = report.pages.iter().map(|page| page.cause.as_deref()).collect();
        assert_eq!((causes, report.restarts), (vec![Some("Configuration")], 0), "{report:#?}");
    }
}

#[test]
fn lone_node_that_falls_behind_without_references_is_paged_as_behind() {
    let report =
        run("workloads: [{name: node}], events: [{fault: lagging}], expect: alert, causes: [Behind], for: 15m");
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn restarted_pod_beside_one_that_syncs_is_not_called_overloaded() {
    let report = run("workloads: [{name: nodes, pods: 2}], expect: wait, causes: [Hung, Behind], for: 6m,
        events: [{fault: syncing, lasts: 40m}, {fault: hung, targets: [nodes-1], at: 1m, endedBy: [restart]}]");
    let is_overloaded = report.pages.iter().any(|page| page.cause.as_deref() == Some("Overloaded"));
    assert!(report.restarts == 1 && !is_overloaded, "{report:#?}");
}

#[test]
fn two_nodes_with_closed_ports_are_restarted_while_a_reference_advances() {
    let report = run_keeping_the_promises(
        "network: {references: 1}, workloads: [{name: nodes, pods: 2}],
         events: [{fault: closed, targets: [nodes], endedBy: [restart]}], expect: repair, for: 12m",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 2), "{report:#?}");
}

#[test]
fn start_that_began_before_mainstay_did_is_not_restarted_as_it_ends() {
    let report = run_keeping_the_promises(
        "network: {blockTime: 1s}, workloads: [{name: nodes, pods: 4, new: true}],
         events: [{fault: starting, lasts: 8m}, {fault: operatorDown, lasts: 190s}], expect: wait, for: 9m",
    );
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn lone_pod_that_no_connection_reaches_is_restarted_only_if_it_hung_before() {
    for (references, before, restarts) in [(2, "", 0), (0, "{fault: hung, endedBy: [restart]},", 1)] {
        let report = run_keeping_the_promises(&format!(
            "network: {{references: {references}}}, workloads: [{{name: node}}],
             events: [{before} {{fault: operatorCutOff, at: 20s, lasts: 5m}}], expect: wait, for: 4m"
        ));
        assert_eq!(report.restarts, restarts, "{report:#?}");
    }
}

#[test]
fn stalled_majority_of_validators_is_paged_in_time() {
    let report = run_keeping_the_promises(
        "network: {family: Substrate, blockTime: 12s}, workloads: [{name: nodes, role: Validator, pods: 3}],
         events: [{fault: stalled, targets: [nodes-0, nodes-1]}], expect: alert, causes: [Stalled], for: 3m",
    );
    assert_eq!(report.outcome, Outcome::AlertedWithCause, "{report:#?}");
}

#[test]
fn forked_node_is_not_healthy_and_is_paged_once() {
    for pods in [2, 5] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: Substrate}}, workloads: [{{name: nodes, pods: {pods}}}], events: [{{fault: forked}}],
             expect: alert, causes: [WrongState], for: 6m"
        ));
        assert_eq!(
            (report.outcome, report.restarts, report.pages.len()),
            (Outcome::AlertedWithCause, 0, 1),
            "{report:#?}"
        );
        // Without a majority, the page is the network's, and names both sides.
        let page = &report.pages[0];
        assert!(
            if pods == 2 {
                page.text.matches("by chain/nodes-").count() == 2
            } else {
                page.title.starts_with("nodes-0")
            },
            "{report:#?}"
        );
    }
}

#[test]
fn node_without_peers_is_not_paged_as_a_halt_of_the_chain() {
    let report = run_keeping_the_promises(
        "workloads: [{name: node}], events: [{fault: {stalled: {peers: 0}}}], expect: alert, causes: [Upstream], for: 6m",
    );
    let causes: Vec<_> = report.pages.iter().map(|page| page.cause.as_deref()).collect();
    assert_eq!(causes, [Some("Upstream")], "{report:#?}");
}

#[test]
fn node_that_answers_most_polls_with_errors_is_restarted_beside_a_sibling_and_else_paged() {
    for (pods, outcome) in [(2, Outcome::Repaired), (1, Outcome::AlertedWithCause)] {
        let report = run_keeping_the_promises(&format!(
            "workloads: [{{name: nodes, pods: {pods}}}], events: [{{fault: errors, requests: 70, endedBy: [restart]}}],
             expect: alert, causes: [Failing], for: 12m"
        ));
        assert_eq!(report.outcome, outcome, "{report:#?}");
    }
}

#[test]
fn node_that_stays_stalled_is_not_restarted_again_by_a_new_process() {
    let report = run_keeping_the_promises(
        "network: {family: EthereumConsensus, references: 2}, workloads: [{name: nodes, role: Sentry, owner: Operator}],
         events: [{fault: {stalled: {peers: 0}}}, {fault: operatorDown, at: 212s, lasts: 64s}],
         expect: alert, causes: [Upstream], for: 20m",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn failing_pod_is_not_taken_for_starting_by_a_new_process() {
    let report = run_keeping_the_promises(
        "network: {family: Substrate, blockTime: 12s, references: 2},
         workloads: [{name: nodes, role: Sentry, pods: 6, owner: Deployment}], expect: repair, for: 10m,
         events: [{fault: {errors: {http: 503}}, endedBy: [restart]}, {fault: operatorDown, at: 166s, lasts: 124s}]",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn node_that_falls_behind_is_out_of_its_service_once_it_is_far_behind() {
    let report = run(
        "workloads: [{name: nodes, pods: 2}], events: [{fault: lagging}], expect: alert, causes: [Behind], for: 11m",
    );
    let last_move = report.timeline.iter().rfind(|entry| entry.text.ends_with("its Service"));
    assert!(last_move.is_some_and(|entry| entry.text.contains(" out of ")), "{report:#?}");
}

#[test]
fn status_of_a_quarantined_node_has_the_evidence() {
    let report = run_keeping_the_promises(
        "network: {references: 2}, workloads: [{name: nodes, pods: 2}], events: [{fault: forked, targets: [nodes-1]}],
         expect: alert, causes: [WrongState], for: 3m",
    );
    let status = report.timeline.iter().rfind(|entry| entry.text.starts_with("status of nodes-1: Unhealthy"));
    assert!(status.is_some_and(|entry| entry.text.contains("its block hash at height")), "{report:#?}");
}

#[test]
fn end_of_a_long_start_is_not_paged_as_a_hang() {
    for fault in ["starting", "initializing"] {
        let report = run_keeping_the_promises(&format!(
            "network: {{references: 2}}, workloads: [{{name: node, role: Validator}}],
             events: [{{fault: {fault}, lasts: 4m}}], expect: wait, causes: [Starting], for: 6m"
        ));
        assert!(report.pages.iter().all(|page| page.cause.as_deref() != Some("Hung")), "{report:#?}");
    }
}

#[test]
fn replacement_leaves_its_service_while_it_catches_up_and_its_restart_still_succeeds() {
    for owner in ["StatefulSet", "Deployment"] {
        let report = run_keeping_the_promises(&format!(
            "workloads: [{{name: nodes, pods: 2, owner: {owner}}}], expect: repair, for: 15m,
             events: [{{fault: hung, endedBy: [restart]}}, {{fault: syncing, afterRestart: true, lasts: 4m}}]"
        ));
        // A restart that cannot be verified is paged.
        let counts = (report.restarts, report.reroutings, report.pages.len());
        assert_eq!((report.outcome, counts), (Outcome::Repaired, (1, 2, 0)), "{report:#?}");
        assert!(report.bad_requests < 200, "{report:#?}");
    }
}

#[test]
fn only_node_that_hangs_is_restarted_by_a_process_that_it_has_never_answered() {
    for fault in ["hung", "closed"] {
        let report = run_keeping_the_promises(&format!(
            "network: {{references: 2}}, workloads: [{{name: node}}], expect: wait, for: 6m,
             events: [{{fault: {fault}, endedBy: [restart]}}, {{fault: operatorDown, at: 1m, lasts: 5s}}]"
        ));
        assert_eq!(report.restarts, 1, "{report:#?}");
    }
}

#[test]
fn reference_that_is_behind_a_stalled_node_does_not_make_it_healthy() {
    run_keeping_the_promises(
        "network: {references: 1}, workloads: [{name: node}], expect: wait, for: 8m,
         events: [{fault: stalled, targets: [references]}, {fault: stalled, at: 2m}]",
    );
}

#[test]
fn pod_that_pauses_as_all_pods_are_cut_off_is_not_restarted() {
    let report = run_keeping_the_promises(
        "workloads: [{name: nodes, pods: 2}], expect: wait, for: 4m,
         events: [{fault: hung, lasts: 9s}, {fault: operatorCutOff, at: 8s, lasts: 5m}]",
    );
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn lucky_answers_make_no_pod_of_an_overloaded_fleet_healthy() {
    run_keeping_the_promises(
        "network: {family: EthereumConsensus, references: 2}, workloads: [{name: nodes, pods: 5, owner: Deployment}],
         events: [{fault: {overload: {load: 238}}, targets: [nodes]}], expect: wait, for: 6m",
    );
}

#[test]
fn signer_without_a_source_is_paged_when_its_pod_is_not_ready() {
    for (fault, cause) in [
        ("crashLoop", "Unknown, Starting"),
        ("pending", "Starting"),
        ("starting, lasts: 30m", "Starting"),
        ("closed", "Failing"),
        ("machineLost", "MachineLost"),
    ] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: CometBFT}}, workloads: [{{name: signer, role: Signer}}],
             events: [{{fault: {fault}}}], expect: alert, causes: [{cause}], for: 6m"
        ));
        assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
    }
}

#[test]
fn references_that_stood_before_all_nodes_hung_show_no_halt() {
    for (family, references, pods) in [("CometBFT", 1, 1), ("EthereumExecution", 3, 1), ("Substrate", 2, 2)] {
        let report = run_keeping_the_promises(&format!(
            "network: {{family: {family}, references: {references}}}, workloads: [{{name: nodes, pods: {pods}}}],
             events: [{{fault: stalled, targets: [references]}}, {{fault: hung, targets: [nodes], at: 5m, endedBy: [restart]}}],
             expect: repair, for: 20m"
        ));
        assert_eq!(report.outcome, Outcome::Repaired, "{report:#?}");
        assert!(report.pages.iter().all(|page| page.cause.as_deref() != Some("ChainHalted")), "{report:#?}");
    }
}

#[test]
fn node_that_hangs_in_a_halt_that_references_show_is_not_restarted() {
    let report = run_keeping_the_promises(
        "network: {references: 1}, workloads: [{name: node}],
         events: [{fault: chainHalt}, {fault: hung, at: 10s, endedBy: [image]}], expect: alert, causes: [ChainHalted], for: 8m",
    );
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn request_that_hangs_between_errors_earns_no_second_restart() {
    let report = run_keeping_the_promises(
        "network: {family: CometBFT, references: 1}, workloads: [{name: nodes, pods: 3}], expect: alert, causes: [Failing, Hung],
         events: [{fault: errors, lasts: 90s, every: 130s}, {fault: hung, targets: [nodes-0], at: 70s, lasts: 9s, every: 130s}], for: 20m",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}
