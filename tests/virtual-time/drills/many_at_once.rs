//! Several pods fail together: one is the trial, and the others follow if it helps.

use mainstay_demo::drill::Report;

use super::{run, times_of};

const CLIENTS: (&str, &str) = ("family: EthereumConsensus", "role: Validator, client: lighthouse");
const VALIDATORS: (&str, &str) = ("family: CometBFT", "role: Validator");
const RELAYERS: (&str, &str) = ("family: CometBFT", "role: Relayer");
const HANGS: &str = "fault: hung, endedBy: [restart]";

fn fail((network, workload): (&str, &str), (failing, pods): (usize, usize), fault: &str, length: &str) -> Report {
    let targets: Vec<_> = (0..failing).map(|index| format!("pod-{index}")).collect();
    run(&format!(
        "network: {{{network}, references: 2}}, workloads: [{{name: pod, pods: {pods}, {workload}}}],
         events: [{{{fault}, targets: {targets:?}}}], expect: repair, causes: [Hung, Stalled, Configuration], for: {length}"
    ))
}

#[test]
fn all_work_within_three_minutes_more_than_one_alone() {
    for (fleet, counts) in [(CLIENTS, (6, 20)), (VALIDATORS, (3, 6)), (RELAYERS, (4, 8)), (RELAYERS, (5, 5))] {
        let alone = fail(fleet, (1, 1), HANGS, "6m").times.recovery.unwrap();
        let report = fail(fleet, counts, HANGS, "9m");
        assert!(report.times.recovery.is_some_and(|all| all <= alone + 180), "{alone} s alone: {report:#?}");
        assert!(report.restarts as usize == counts.0 && report.broken_promises.is_empty(), "{report:#?}");
        let (restarts, repaired_at) = (times_of(&report, "Mainstay restarts"), times_of(&report, " works")[0]);
        assert!(restarts[1] > repaired_at, "the second waits for the trial: {report:#?}");
    }
}

#[test]
fn validators_that_wait_for_their_trial_are_not_paged() {
    let report = fail(VALIDATORS, (3, 6), HANGS, "6m");
    assert!(report.pages.is_empty() && !report.failed, "{report:#?}");
}

#[test]
fn twenty_pods_that_only_look_dead_lose_at_most_one() {
    // A proxy takes the connections of Mainstay without an answer, or a firewall refuses them. No restart changes that.
    for fault in ["fault: hung", "fault: closed"] {
        let report = fail(RELAYERS, (20, 20), fault, "35m");
        assert!(report.restarts <= 1 && !report.pages.is_empty(), "{fault}: {report:#?}");
    }
    // A NetworkPolicy drops its packets.
    let report = run("network: {references: 2}, workloads: [{name: pod, pods: 20, role: Relayer}],
        events: [{fault: operatorCutOff, lasts: 20m}], expect: alert, causes: [Configuration], for: 25m");
    assert_eq!(report.restarts, 0, "{report:#?}");
}

#[test]
fn earlier_success_is_no_trial_for_a_later_fault_of_all() {
    let report = run(&format!(
        "network: {{references: 2}}, workloads: [{{name: pod, pods: 6, role: Relayer}}], expect: alert, causes: [Hung], for: 30m,
         events: [{{{HANGS}}}, {{fault: hung, at: 6m, targets: [pod-1, pod-2, pod-3, pod-4, pod-5]}}]"
    ));
    assert_eq!(report.restarts, 2, "{report:#?}");
}

#[test]
fn validator_does_not_wait_for_a_sibling_that_failed_before_it() {
    for at in [4, 16] {
        let report = run(&format!(
            "network: {{references: 2}}, workloads: [{{name: pod, pods: 2, role: Validator}}, {{name: others, pods: 5, role: Validator}}],
             events: [{{fault: hung}}, {{{HANGS}, at: {at}m, targets: [pod-1]}}], expect: alert, causes: [Hung], for: {}m",
            at + 4
        ));
        assert!(
            times_of(&report, "restarts pod-1").first().is_some_and(|time| *time <= at * 60 + 90),
            "{report:#?}"
        );
    }
}

#[test]
fn written_concurrency_and_storm_hold_after_a_trial() {
    let with = |guard: &str| {
        fail((RELAYERS.0, &format!("{}, policy: {{guard: {guard}}}", RELAYERS.1)), (4, 8), HANGS, "12m")
    };
    let report = with("{maxConcurrent: 1}");
    let (restarts, repairs) = (times_of(&report, "Mainstay restarts"), times_of(&report, "works again"));
    assert!(
        restarts.len() == 4 && restarts[1..].iter().zip(repairs).all(|(next, end)| *next >= end),
        "{report:#?}"
    );
    assert_eq!(with("{storm: {targets: 2, per: 10m, cooldown: 30m}}").restarts, 2);
}

#[test]
fn halt_blocks_the_pods_that_follow_a_trial() {
    let report = run(&format!(
        "network: {{references: 2}}, workloads: [{{name: pod, pods: 4, role: Relayer}}], expect: alert, causes: [ChainHalted, Hung], for: 12m,
         events: [{{{HANGS}, targets: [pod-0, pod-1, pod-2]}}, {{fault: chainHalt, at: 30s}}]"
    ));
    assert_eq!(report.restarts, 1, "{report:#?}");
}
