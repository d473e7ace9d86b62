//! Faults that are partial, recur or come in pairs, references that fail, and work that ends although the pod answers.

use mainstay_demo::drill::Report;

use super::{run, times_of};

fn run_without_failure(fields: &str) -> Report {
    let report = run(fields);
    assert!(!report.failed, "{report:#?}");
    report
}

#[test]
fn validator_that_misses_two_blocks_of_five_is_restarted() {
    let report = run_without_failure(
        "workloads: [{name: val, role: Validator}], events: [{fault: missesDuties, lasts: 24s, every: 60s,
         endedBy: [restart]}], expect: repair, within: {restart: 3m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn solana_validator_with_short_gaps_in_its_votes_is_paged() {
    let report = run_without_failure(
        "network: {family: Solana}, workloads: [{name: val, role: Validator}], events: [{fault: missesDuties,
         lasts: 11s, every: 14s}], expect: alert, causes: [Stalled], within: {page: 3m}, for: 20m",
    );
    assert!(report.restarts == 0 && report.pages.len() == 1, "{report:#?}");
}

#[test]
fn validator_with_slow_answers_is_not_restarted_for_a_pause() {
    let report = run_without_failure(
        "network: {references: 2},
         workloads: [{name: val, role: Validator}], events: [{fault: {slow: {latency: 3s}}, lasts: 10m}, {fault:
         missesDuties, at: 6m, lasts: 20s}], expect: wait, causes: [Hung]",
    );
    assert!(report.restarts == 0, "{report:#?}");
}

#[test]
fn node_that_hangs_in_turns_stays_out_and_is_restarted() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: hung, lasts: 40s, every: 70s, endedBy: [restart]}],
         expect: repair, within: {restart: 6m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
    assert!(report.bad_requests < 200, "{report:#?}");
}

#[test]
fn node_that_stands_in_turns_is_restarted() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: stalled, lasts: 60s, every: 100s, endedBy:
         [restart]}], expect: repair, within: {restart: 8m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn written_attempts_still_limit_rerouting() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3, policy: {remediation: {reroute: {attempts: 2}}}}], events: [{fault:
         hung, lasts: 30s, every: 7m}], expect: wait, for: 40m",
    );
    assert!(report.reroutings == 2, "{report:#?}");
}

#[test]
fn restart_that_leaves_a_third_of_the_requests_failing_is_not_repeated() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: errors, requests: 35}], expect: alert, causes:
         [Failing, Hung], for: 50m",
    );
    assert!(report.restarts == 1 && report.pages.len() == 1, "{report:#?}");
}

#[test]
fn slow_node_stays_out_and_is_paged_as_behind() {
    let report = run_without_failure(
        "network: {family: Substrate}, workloads: [{name: nodes, pods: 3}], events: [{fault: {lagging: {speed:
         70}}}], expect: alert, causes: [Behind], for: 18m",
    );
    assert!(report.bad_requests < 200, "{report:#?}");
}

#[test]
fn stalled_node_that_also_fails_polls_is_restarted_in_time() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: errors, requests: 33, endedBy: [restart]}, {fault:
         stalled, at: 20s, endedBy: [restart]}], expect: repair, within: {restart: 4m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn stalled_solana_node_is_restarted_although_it_reports_being_behind() {
    let report = run_without_failure(
        "network: {family: Solana}, workloads: [{name: nodes, pods: 3}], events: [{fault: stalled, endedBy:
         [restart]}], expect: repair, within: {restart: 200s}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn lone_node_is_restarted_although_its_reference_refuses_requests() {
    let report = run_without_failure(
        "network: {family: EthereumExecution, references: 1}, workloads: [{name: nodes, pods: 1}], events:
         [{fault: {errors: {http: 429}}, targets: [references], requests: 40}, {fault: stalled, endedBy:
         [restart]}], expect: repair, within: {restart: 5m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn lone_node_is_restarted_by_its_peers_while_all_references_fail() {
    let report = run_without_failure(
        "network: {references: 1}, workloads: [{name: nodes, pods: 1}], events: [{fault: errors, targets:
         [references]}, {fault: stalled, endedBy: [restart]}], expect: repair, within: {restart: 5m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn lone_node_that_answers_once_in_its_hang_is_restarted() {
    let report = run_without_failure(
        "network: {references: 0}, workloads: [{name: nodes, pods: 1}], events: [{fault: hung, lasts: 40s},
         {fault: hung, at: 46s, endedBy: [restart]}], expect: repair, within: {restart: 5m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn stalled_validator_is_restarted_in_time_with_one_reference() {
    let report = run_without_failure(
        "network: {references: 1}, workloads: [{name: val, role: Validator}], events: [{fault: stalled, endedBy:
         [restart]}], expect: repair, within: {restart: 90s}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn node_that_stalls_with_the_only_reference_leaves_its_service() {
    let report = run_without_failure(
        "network: {references: 1}, workloads: [{name: nodes, pods: 2}], events: [{fault: stalled, targets:
         [references]}, {fault: stalled, endedBy: [restart]}], expect: repair, within: {reroute: 1m}",
    );
    assert!(report.restarts == 1 && report.pages.is_empty(), "{report:#?}");
}

#[test]
fn validator_does_not_wait_for_the_useless_restart_of_a_full_node() {
    let report = run_without_failure(
        "network: {family: Solana}, workloads: [{name: nodes, pods: 3}, {name: val, role: Validator}], events:
         [{fault: hung}, {fault: hung, targets: [val-0], at: 4m, endedBy: [restart]}], expect: alert, causes:
         [Hung], for: 15m",
    );
    assert!(matches!(times_of(&report, "Mainstay restarts val-0")[..], [..=360]), "{report:#?}");
}

#[test]
fn overload_is_paged_once_and_with_its_cause() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: {overload: {load: 150}}, lasts: 15m}], expect:
         wait, causes: [Overloaded]",
    );
    assert!(report.restarts == 0 && report.pages.len() == 1, "{report:#?}");
}

#[test]
fn new_pod_that_works_until_it_gets_its_load_justifies_no_second_restart() {
    for load in [240, 280, 300] {
        let report = super::run(&format!(
            "network: {{family: EthereumConsensus, references: 2}}, workloads: [{{name: nodes, pods: 6, startsIn: 26s}}],
             events: [{{fault: {{overload: {{load: {load}}}}}, targets: [nodes], lasts: 16m}}], expect: wait, causes: [Overloaded],
             for: 20m"
        ));
        assert!(report.restarts <= 1, "{report:#?}");
    }
}

#[test]
fn each_node_that_hangs_during_a_long_overload_is_restarted_before_it_ends() {
    for (load, pods) in [(200, 3), (240, 5)] {
        let report = super::run(&format!(
            "network: {{family: CometBFT, references: 2}}, workloads: [{{name: nodes, pods: {pods}}}], events: [
             {{fault: {{overload: {{load: {load}}}}}, targets: [nodes], lasts: 30m}},
             {{fault: hung, targets: [nodes-0], at: 4m, endedBy: [restart]}},
             {{fault: hung, targets: [nodes-1], at: 14m, endedBy: [restart]}}],
             expect: repair, causes: [Overloaded, Hung], for: 25m"
        ));
        assert_eq!(report.restarts, 2, "{report:#?}");
    }
}

#[test]
fn node_that_hangs_during_an_overload_is_restarted() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: {overload: {load: 200}}, lasts: 15m}, {fault: hung,
         at: 5m, endedBy: [restart]}], expect: repair, causes: [Overloaded], within: {restart: 9m}",
    );
    assert!(report.restarts == 1, "{report:#?}");
}

#[test]
fn client_follows_two_switches_of_its_upstream() {
    let report = run_without_failure(
        "network: {family: EthereumConsensus, references: 2}, workloads: [{name: nodes, pods: 3, policy:
         {remediation: {switchUpstream: {prefer: [{statefulset.kubernetes.io/pod-name: nodes-0},
         {statefulset.kubernetes.io/pod-name: nodes-1}]}, reroute: {}, restart: {}, page: {}}}}, {name: val, role:
         Validator, client: teku, uses: nodes, policy: {needs: [{policy: nodes, match: Serving}]}}], events:
         [{fault: stalled, targets: [nodes-0], endedBy: [restart]}, {fault: stalled, targets: [nodes-1], at: 90s,
         endedBy: [restart]}], expect: repair, for: 25m",
    );
    assert!(matches!(times_of(&report, "Mainstay restarts val-0")[..], [..=60, 90..=160]), "{report:#?}");
}

#[test]
fn written_attempts_also_limit_the_restarts_for_a_switch() {
    let report =
        run("network: {family: EthereumConsensus, references: 2}, workloads: [{name: nodes, pods: 3, policy:
         {remediation: {switchUpstream: {prefer: [{statefulset.kubernetes.io/pod-name: nodes-0},
         {statefulset.kubernetes.io/pod-name: nodes-1}]}, reroute: {}, restart: {}, page: {}}}}, {name: val, role:
         Validator, client: teku, uses: nodes, policy: {needs: [{policy: nodes, match: Serving}], remediation:
         {restart: {attempts: 1}}}}], events: [{fault: stalled, targets: [nodes-0], endedBy: [restart]}, {fault:
         stalled, targets: [nodes-1], at: 15m, endedBy: [restart]}], expect: repair, for: 25m");
    assert!(times_of(&report, "Mainstay restarts val-0").len() == 1, "{report:#?}");
}

#[test]
fn lost_key_is_paged_once_across_a_new_pod_and_a_new_process() {
    let report = run_without_failure(
        "workloads: [{name: val, role: Validator}], events: [{fault: losesKey}, {fault: operatorDown, at: 4m,
         lasts: 30s}, {fault: deleted, at: 8m}], expect: alert, causes: [Key], within: {page: 2m}, for: 20m",
    );
    assert!(report.restarts == 0 && report.pages.len() == 1, "{report:#?}");
}

#[test]
fn validator_client_without_its_keys_is_paged_and_not_restarted() {
    let report = run_without_failure(
        "network: {family: EthereumConsensus, references: 2}, workloads: [{name: val, role: Validator, client:
         lighthouse}], events: [{fault: losesKey, at: 15m}], expect: alert, causes: [Key], within: {page: 2m},
         for: 35m",
    );
    assert!(report.restarts == 0, "{report:#?}");
}

#[test]
fn restart_of_a_validator_client_does_not_set_back_its_time_without_work() {
    let report = run_without_failure(
        "network: {family: EthereumConsensus, references: 2}, workloads: [{name: val, role: Validator, client:
         teku}], events: [{fault: missesDuties}], expect: alert, causes: [Stalled], within: {page: 22m}, for: 25m",
    );
    assert!(report.pages.len() == 1, "{report:#?}");
}

#[test]
fn hyperlane_relayer_that_delivers_nothing_is_paged() {
    let report = run_without_failure(
        "network: {family: EthereumExecution}, workloads: [{name: relayer, role: Relayer}], events: [{fault:
         backlog}], expect: alert, causes: [Stalled], for: 15m",
    );
    assert!(report.restarts == 0, "{report:#?}");
}

#[test]
fn stopped_sequencer_is_named_and_restarted() {
    let report = run_without_failure(
        "network: {family: EthereumExecution, blockTime: 2s, references: 2}, workloads: [{name: sequencer, role: Validator,
         client: opNode, policy: {onlySequencer: true}}], events: [{fault: stalled, targets: [sequencer-0, references], endedBy: [restart],
         restartOf: [sequencer-0]}], expect: repair, causes: [Stalled]",
    );
    assert!(matches!(&report.pages[..], [page] if page.title.contains("sequencer-0")), "{report:#?}");
}

#[test]
fn one_of_two_sequencers_is_not_restarted_during_a_halt() {
    let report = run_without_failure(
        "network: {family: EthereumExecution, blockTime: 2s}, workloads: [{name: sequencer, role: Validator,
         client: opNode, pods: 2}], events: [{fault: chainHalt, lasts: 10m}], expect: wait, causes: [Stalled]",
    );
    assert!(report.restarts == 0, "{report:#?}");
}

#[test]
fn halt_is_paged_once_across_failing_references_and_a_new_process() {
    let report = run_without_failure(
        "network: {references: 1}, workloads: [{name: nodes, pods: 1}], events: [{fault: chainHalt, lasts: 20m},
         {fault: errors, targets: [references], at: 4m, lasts: 2m}, {fault: deleted, at: 5m}, {fault:
         operatorDown, at: 9m, lasts: 30s}], expect: wait, causes: [ChainHalted]",
    );
    assert!(report.pages.len() == 1, "{report:#?}");
}

#[test]
fn crash_loops_of_four_pods_are_one_early_page() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 7}], events: [{fault: crashLoop, targets: [nodes-0, nodes-1, nodes-2,
         nodes-3]}, {fault: deleted, targets: [nodes-0, nodes-1], at: 4m}, {fault: operatorDown, at: 6m, lasts:
         30s}], expect: alert, causes: [Unknown], within: {page: 2m}, for: 20m",
    );
    assert!(report.pages.len() == 1, "{report:#?}");
}

#[test]
fn third_crash_is_paged_although_the_node_works_in_between() {
    let report = run_without_failure(
        "workloads: [{name: nodes, pods: 3}], events: [{fault: crash, every: 75s}], expect: alert, causes:
         [Unknown], within: {page: 3m}, for: 16m",
    );
    assert!(report.pages.len() == 1, "{report:#?}");
}

#[test]
fn slow_node_is_not_paged_after_its_restart_has_ended_its_stall() {
    for latency in (1_000..2_000).step_by(100) {
        let report = run_without_failure(&format!(
            "network: {{references: 1}}, workloads: [{{name: nodes, pods: 2}}], expect: repair, for: 20m,
             events: [{{fault: {{slow: {{latency: {latency}ms}}}}}}, {{fault: stalled, at: 60s, endedBy: [restart]}}]"
        ));
        assert!(report.pages.is_empty(), "{report:#?}");
    }
}

#[test]
fn nodes_that_stall_ahead_of_a_slow_reference_are_paged() {
    let report = run_without_failure(
        "network: {references: 1}, workloads: [{name: nodes, pods: 2}], events: [{fault: {lagging: {speed: 30}},
         targets: [references]}, {fault: stalled, targets: [nodes], at: 8m}], expect: alert,
         causes: [Stalled, Behind, Unknown], for: 16m",
    );
    assert_eq!(report.pages.len(), 1, "{report:#?}");
}

#[test]
fn lone_node_that_stalls_after_its_reference_is_restarted() {
    let report = run_without_failure(
        "network: {references: 1}, workloads: [{name: node}], events: [{fault: stalled, targets: [references]},
         {fault: stalled, at: 3m, endedBy: [restart]}], expect: repair, causes: [Stalled], for: 12m",
    );
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn signer_that_fails_its_check_in_turns_is_paged() {
    let report = run_without_failure(
        "network: {family: EthereumConsensus, references: 1}, workloads: [{name: signer, role: Signer}], events:
         [{fault: unready, lasts: 25s, every: 60s}], expect: alert, causes: [Partner, Hung, Failing, Unknown], for: 18m",
    );
    assert_eq!((report.pages.len(), report.restarts), (1, 0), "{report:#?}");
}

#[test]
fn validator_without_its_key_is_not_restarted_when_it_hangs() {
    let report = run_without_failure(
        "network: {references: 2}, workloads: [{name: val, role: Validator}], events: [{fault: losesKey},
         {fault: hung, at: 4m}], expect: alert, causes: [Key], for: 10m",
    );
    assert_eq!((report.pages.len(), report.restarts), (1, 0), "{report:#?}");
}

#[test]
fn new_leader_does_not_restart_a_hung_validator_without_its_key() {
    let report = run_without_failure(
        "network: {references: 2}, workloads: [{name: val, role: Validator}], events: [{fault: losesKey}, {fault:
         hung, at: 4m}, {fault: operatorDown, at: 5m, lasts: 10s}], expect: alert, causes: [Key], for: 15m",
    );
    assert!(report.pages.len() == 1 && report.restarts == 0, "{report:#?}");
}

#[test]
fn wait_for_a_restart_does_not_begin_again_with_each_leader() {
    let report = run_without_failure(
        "network: {references: 2}, workloads: [{name: nodes, pods: 3}], events: [{fault: hung, endedBy:
         [restart]}, {fault: operatorDown, at: 1m, lasts: 10s, every: 3m}], expect: repair, within: {restart: 6m}",
    );
    assert!(report.pages.is_empty(), "{report:#?}");
}

#[test]
fn time_lost_before_a_long_absence_of_mainstay_does_not_count() {
    let report = run_without_failure(
        "network: {references: 2}, workloads: [{name: nodes, pods: 3}], events: [{fault: hung, lasts: 170s},
         {fault: operatorDown, at: 160s, lasts: 5m}, {fault: hung, at: 450s, lasts: 90s}], expect: wait, for: 15m",
    );
    assert!(report.restarts == 0, "{report:#?}");
}

#[test]
fn validator_that_hung_during_a_halt_is_restarted_after_it() {
    let report =
        run("network: {references: 2}, workloads: [{name: val, role: Validator}, {name: nodes, pods: 3}], events:
         [{fault: hung, endedBy: [restart]}, {fault: chainHalt, lasts: 3m}], expect: repair, causes:
         [ChainHalted], for: 20m");
    assert!(report.pages.len() == 1 && report.restarts == 1, "{report:#?}");
}

#[test]
fn beacon_node_stays_out_while_its_execution_client_hangs_in_turns() {
    let report = run(
        "network: {family: EthereumConsensus, references: 1}, workloads: [{name: beacon, pods: 2, policy: {needs:
         [{policy: geth, match: SameOrdinal}]}}, {name: geth, pods: 2, executionOf: beacon}], events: [{fault: hung,
         targets: [geth-0], lasts: 40s, every: 70s}],
         expect: alert, causes: [Hung]",
    );
    assert!(report.reroutings <= 6 && report.restarts == 1, "{report:#?}");
}

#[test]
fn pod_that_works_again_when_its_restart_runs_out_of_time_is_not_paged() {
    let report = run(
        "network: {family: Substrate, blockTime: 12s, references: 0}, workloads: [{name: nodes, owner: Deployment, pods: 6,
         role: Sentry}], events: [{fault: hung, lasts: 77s, every: 134s, endedBy: [patch]}], expect: alert, causes: [Hung], for: 24m",
    );
    assert_eq!((report.restarts, report.pages.len()), (1, 0), "{report:#?}");
}

#[test]
fn node_that_has_never_answered_steadily_since_its_restart_is_not_taken_for_dead() {
    for percent in [76, 79, 82] {
        let report = super::run(&format!(
            "network: {{family: Solana, references: 2}}, workloads: [{{name: nodes, pods: 3}}], events: [{{fault: hung,
             targets: [nodes-0], requests: {percent}, endedBy: [patch]}}], expect: alert, causes: [Hung], for: 30m"
        ));
        assert_eq!(report.restarts, 1, "{report:#?}");
    }
}
