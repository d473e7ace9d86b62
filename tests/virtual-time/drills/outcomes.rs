//! Each outcome, from the smallest drill that gives it.

use mainstay_demo::drill::{Diagnosis, Outcome, PageFault, Promise, Report};

use super::run;

fn broken_promises(report: &Report) -> Vec<Promise> {
    report.broken_promises.iter().map(|broken| broken.promise).collect()
}

#[test]
fn hung_node_is_repaired_in_every_family_and_under_every_owner() {
    for (family, owner) in [
        ("CometBFT", "Deployment"),
        ("EthereumExecution", "Operator"),
        ("EthereumConsensus", "StatefulSet"),
        ("Substrate", "StatefulSet"),
        ("Solana", "StatefulSet"),
    ] {
        let report = run(&format!(
            "network: {{family: {family}}}, workloads: [{{name: nodes, pods: 3, owner: {owner}}}],
             events: [{{fault: hung, endedBy: [restart]}}], expect: repair, for: 10m"
        ));
        // After five minutes of grace, the successor of a geth has so much to catch up that it leaves the Service too.
        let reroutings = 1 + u32::from(family == "EthereumExecution");
        assert_eq!(
            (report.outcome, report.restarts, report.reroutings),
            (Outcome::Repaired, 1, reroutings),
            "{report:#?}"
        );
        let times = [report.times.reroute, report.times.restart, report.times.recovery].map(Option::unwrap);
        assert!(times.is_sorted(), "{report:#?}");
        // A third of ten requests a second: until it has left the Service, and while its successor catches up.
        let (least, most) = (times[0] - 1, times[0] + times[2] - times[1]);
        assert!((least * 10 / 3..=most * 10 / 3).contains(&report.bad_requests), "{report:#?}");
    }
}

#[test]
fn lone_node_is_repaired_without_a_page() {
    let report =
        run("workloads: [{name: node}], events: [{fault: hung, endedBy: [restart]}], expect: repair, for: 6m");
    assert_eq!((report.outcome, report.pages.len()), (Outcome::Repaired, 0), "{report:#?}");
}

#[test]
fn short_pause_is_rightly_waited_for_and_misses_a_goal_of_a_restart() {
    let report = run("workloads: [{name: nodes, pods: 2}], events: [{fault: hung, lasts: 4s}], expect: wait,
        within: {restart: 1m, recovery: 4s}, for: 30s");
    assert_eq!((report.outcome, report.times.recovery, report.bad_requests), (Outcome::Waited, Some(4), 20));
    assert_eq!(report.missed_goals, ["restart within 1m"]);
    assert!(report.has_failed());
}

#[test]
fn page_counts_only_with_a_right_cause() {
    for (cause, outcome) in [("WrongState", Outcome::AlertedWithCause), ("Wallet", Outcome::AlertedWithoutCause)] {
        let report = run(&format!(
            "network: {{references: 2}}, workloads: [{{name: node}}], events: [{{fault: wrongState}}],
             expect: alert, causes: [{cause}], for: 2m"
        ));
        assert_eq!(report.outcome, outcome, "{report:#?}");
    }
}

#[test]
fn unknown_is_counted_as_a_symptom() {
    let report =
        run("workloads: [{name: node}], events: [{fault: crashLoop}], expect: alert, causes: [Unknown], for: 11m");
    assert_eq!((report.outcome, report.diagnosis), (Outcome::AlertedWithCause, Some(Diagnosis::Symptom)));
    assert_eq!(report.describe_outcome(), "alerted with a symptom");
}

#[test]
fn page_about_another_workload_does_not_excuse_silence_and_the_broken_promise_fails() {
    let report = run("network: {references: 2}, workloads: [{name: node}, {name: signer, role: Signer}],
        events: [{fault: wrongState}, {fault: hung, targets: [signer]}], expect: alert, causes: [WrongState], for: 270s");
    assert_eq!(
        (report.outcome, broken_promises(&report)),
        (Outcome::AlertedWithCause, vec![Promise::NeverSilent])
    );
    assert!(report.failed);
}

#[test]
fn wrong_page_fails_beside_a_repair() {
    let report = run("workloads: [{name: nodes, pods: 3}], expect: repair, causes: [Hung], for: 8m, events: [
        {fault: hung, endedBy: [restart]},
        {fault: {crashLoop: {message: no space left on device}}, targets: [nodes-1], at: 5m, lasts: 40s}]");
    assert_eq!(
        (report.outcome, report.pages[0].fault),
        (Outcome::Repaired, Some(PageFault::WrongCause)),
        "{report:#?}"
    );
    assert!(report.failed);
}

#[test]
fn noise_does_not_join_two_incidents_into_one() {
    let full = "fault: {crashLoop: {message: no space left on device}}";
    let report = run(&format!(
        "network: {{references: 1}}, workloads: [{{name: nodes, pods: 2}}], expect: alert, causes: [DiskFull], for: 9m,
         events: [{{fault: {{slow: {{latency: 100ms}}}}}}, {{{full}, lasts: 30s}}, {{{full}, at: 8m}}]"
    ));
    assert!(report.pages.len() == 2 && !report.failed, "{report:#?}");
}

#[test]
fn failing_pod_that_stays_in_its_service_breaks_a_promise() {
    let report = run("workloads: [{name: nodes, pods: 3, policy: {mode: Observe}}], events: [{fault: hung}],
        expect: alert, causes: [Hung], for: 310s");
    assert_eq!(broken_promises(&report), [Promise::RepairsWhatIsRepairable], "{report:#?}");
}

#[test]
fn fault_that_no_policy_sees_is_silent() {
    let report = run("workloads: [{name: node, watched: false}], events: [{fault: hung, endedBy: [restart]}],
        expect: repair, for: 10s");
    assert_eq!(report.outcome, Outcome::Silent);
    assert_eq!(broken_promises(&report), [Promise::RepairsWhatIsRepairable]);
}

#[test]
fn validator_whose_misses_no_source_shows_is_green_and_silent() {
    let report =
        run("network: {family: EthereumExecution, references: 1}, workloads: [{name: node, role: Validator}],
        events: [{fault: missesDuties}], expect: alert, causes: [Key], for: 6m");
    assert_eq!(broken_promises(&report), [Promise::NeverSilent, Promise::NeverGreenWhileDown], "{report:#?}");
}

#[test]
fn second_restart_after_one_that_changed_nothing_is_harm() {
    let report = run("workloads: [{name: nodes, pods: 3, service: false, policy: {
            rules: [{name: preset/stalled, signal: head, stalled: {}, for: 20s}],
            remediation: {restart: {attempts: 2, within: 1m, cooldown: 1m}}, guard: {warmUp: 10s}}}],
        events: [{fault: stalled}], expect: alert, causes: [Stalled], for: 4m");
    assert_eq!(
        (report.outcome, broken_promises(&report)),
        (Outcome::Harmed, vec![Promise::NoHarm]),
        "{report:#?}"
    );
}

/// Without Mainstay, by the kubelet and the controllers alone.
#[test]
fn faults_of_pods_end_when_their_time_is_over() {
    for (event, owner, seconds) in [
        ("fault: crash", "StatefulSet", 11),
        // Exits at 0, 3 and 15 s, and then a back-off of 20 s.
        ("fault: crashLoop, lasts: 20s", "StatefulSet", 45),
        ("fault: starting, lasts: 1m", "StatefulSet", 61),
        ("fault: initializing, lasts: 1m", "Operator", 72),
        ("fault: pending, lasts: 1m", "Deployment", 70),
        ("fault: terminating, lasts: 1m", "StatefulSet", 72),
        ("fault: scaledToZero, lasts: 1m", "StatefulSet", 72),
        ("fault: rollout", "Deployment", 12),
        ("fault: machineLost", "Deployment", 375),
        ("fault: syncing, lasts: 2m", "StatefulSet", 115),
    ] {
        let report = run(&format!(
            "workloads: [{{name: node, owner: {owner}, watched: false}}], events: [{{{event}}}], expect: wait, for: {}s",
            seconds + 15
        ));
        assert!(report.times.recovery.is_some_and(|time| time.abs_diff(seconds) <= 5), "{event}: {report:#?}");
    }
}

#[test]
fn drill_fails_unless_it_ends_as_expected() {
    let paged = "events: [{fault: {crashLoop: {message: no space left on device}}}], causes: [DiskFull]";
    let repaired = "events: [{fault: hung, endedBy: [restart]}], causes: [Hung]";
    for (events, expect, has_failed) in [
        (paged, "alert", false),
        (paged, "repair", true),
        (paged, "wait", true),
        (repaired, "alert", true),
        (repaired, "wait", true),
        (repaired, "alert, mayRepair: true", false),
    ] {
        let report = run(&format!("workloads: [{{name: node}}], {events}, expect: {expect}, for: 5m"));
        assert!(report.failed == has_failed && report.broken_promises.is_empty(), "{expect}: {report:#?}");
    }
}

#[test]
fn probe_alone_kills_a_hung_process_only_after_its_grace_period() {
    let lost = |fault: &str| {
        let text = format!(
            "{{name: test, about: test, workloads: [{{name: node, role: Relayer}}], expect: repair, for: 5m,
              events: [{{fault: {fault}, at: 0m, endedBy: [restart]}}]}}"
        );
        let drill = mainstay_demo::drill::parse("test", &text).unwrap()[0].with_comparison();
        mainstay_demo::drill::run(&drill, 1).unwrap().service.lost_with_probes_alone.unwrap()
    };
    assert_eq!(lost("hung"), lost("closed") + 30);
}

#[test]
fn references_of_a_known_family_count_although_the_network_names_a_client() {
    let report =
        run("network: {family: EthereumExecution, client: {name: avalanchego}, blocks: Regular, references: 2},
        workloads: [{name: node}], events: [{fault: stalled, endedBy: [restart]}], expect: repair, for: 6m");
    assert!(!report.failed, "{report:#?}");
}

#[test]
fn drill_waits_for_a_fault_that_a_rollout_brings_after_its_spare() {
    let text = "{name: test, about: test, network: {references: 2}, workloads: [{name: node}], expect: repair, for: 20m,
        events: [{fault: {rollout: {image: 'simulated:2.0'}}},
                 {fault: crashLoop, afterRestart: true, targets: [node], endedBy: [rollback]}], causes: [BadRelease]}";
    let drill = mainstay_demo::drill::parse("test", text).unwrap()[0].with_spare().with_repairs();
    assert_eq!(mainstay_demo::drill::run(&drill, 1).unwrap().outcome, Outcome::Repaired);
}

#[test]
fn halt_of_a_chain_with_blocks_on_demand_needs_a_page_too() {
    let report =
        run("network: {family: EthereumExecution, blocks: OnDemand, references: 1}, workloads: [{name: node,
        watched: false}], events: [{fault: chainHalt}], expect: alert, causes: [ChainHalted], for: 12m");
    assert_eq!(broken_promises(&report), [Promise::NeverSilent], "{report:#?}");
}

#[test]
fn restart_in_vain_is_no_waiting() {
    let report = run("network: {references: 2}, workloads: [{name: node}], events: [{fault: stalled, lasts: 5m}],
        expect: wait, causes: [Stalled], for: 7m");
    assert_eq!((report.outcome, report.restarts, report.failed), (Outcome::Waited, 1, true), "{report:#?}");
}
