//! What is tried when a restart has not helped, and what is not.

use mainstay_demo::drill::{self, Outcome};

use super::{run_keeping_the_promises as run, times_of};

const CHAIN: &str = "network: {references: 1}";
const WITH_RESYNC: &str = "workloads: [{name: nodes, pods: 3, policy: {remediation: {restart: {}, page: {},
    resync: {from: [{prepare: reset}], causes: [DataCorrupt, Stalled]}}}}]";

#[test]
fn unexplained_crash_loop_gets_new_data() {
    for message in ["", "panic: state (68) and store (0) height mismatch"] {
        let report = run(&format!(
            "{WITH_RESYNC}, events: [{{fault: {{crashLoop: {{message: '{message}'}}}}, endedBy: [restore]}}], expect: repair, for: 6m"
        ));
        assert_eq!((report.outcome, report.pages.len()), (Outcome::Repaired, 0), "{report:#?}");
    }
}

#[test]
fn guess_alone_costs_no_data() {
    let fleet = WITH_RESYNC.replace(", Stalled", "");
    let report = run(&format!(
        "{fleet}, events: [{{fault: {{crashLoop: {{message: 'Fatal: database is inconsistent'}}}}}}], expect: alert, causes: [DataCorrupt], for: 11m"
    ));
    assert!(
        times_of(&report, "init container").is_empty()
            && report.pages[0].title.contains("(probably damaged data)"),
        "{report:#?}"
    );
}

#[test]
fn old_data_return_if_new_ones_do_not_help_and_the_next_replica_keeps_its_own() {
    let report = run(&format!(
        "{WITH_RESYNC}, events: [{{fault: crashLoop, targets: [nodes-0, nodes-1]}}], expect: alert, causes: [Unknown], for: 11m"
    ));
    let counts = ["does the reset", "puts the old data back"].map(|words| times_of(&report, words).len());
    assert!(counts == [1, 1] && !report.failed, "{report:#?}");
}

#[test]
fn wrong_flag_is_paged_with_its_line_before_the_fourth_crash_and_costs_no_data() {
    let report = run(&format!(
        "{WITH_RESYNC}, events: [{{fault: {{crashLoop: {{message: 'unknown flag: --p2p.sedes'}}}}}}], expect: alert,
         causes: [Configuration], within: {{page: 40s}}, for: 7m"
    ));
    assert!(report.pages[0].text.contains("| unknown flag: --p2p.sedes") && !report.pages[0].guess, "{report:#?}");
    assert!(times_of(&report, "init container").is_empty() && !report.failed, "{report:#?}");
}

#[test]
fn node_is_restarted_once_for_its_idle_relayer_unless_another_client_works() {
    for (relayers, has_service, restarts) in [(1, false, 1), (2, false, 0), (1, true, 0)] {
        let report = run(&format!(
            "{CHAIN}, workloads: [{{name: relayer, role: Relayer, pods: {relayers}, policy: {{needs: [{{policy: node}}],
             remediation: {{restart: {{within: 6m}}, page: {{}}}}}}}}, {{name: node, service: {has_service}}}],
             events: [{{fault: stalled}}], expect: alert, causes: [Upstream], for: 16m"
        ));
        assert_eq!(times_of(&report, "restarts node-0").len(), restarts, "{report:#?}");
    }
}

#[test]
fn idle_relayer_gets_one_other_upstream_although_its_own_looks_well() {
    for (cure, outcome) in [("upstream", Outcome::Repaired), ("patch", Outcome::AlertedWithCause)] {
        let report = run(&format!(
            "{CHAIN}, workloads: [{{name: relayer, role: Relayer, uses: nodes, policy: {{needs: [{{policy: nodes, match: Serving}}]}}}},
             {{name: nodes, pods: 2, policy: {{remediation: {{switchUpstream: {{}}, restart: {{}}}}}}}}],
             events: [{{fault: stalled, at: 1m, endedBy: [{cure}]}}], expect: alert, causes: [Upstream], for: 30m"
        ));
        assert_eq!(
            (report.outcome, times_of(&report, "the upstream switches").len()),
            (outcome, 1),
            "{report:#?}"
        );
    }
}

#[test]
fn one_of_all_that_stand_is_restarted_on_request_and_the_others_only_if_that_helps() {
    for (is_wanted, cure, restarts) in [(false, "restart", 0), (true, "restart", 3), (true, "patch", 1)] {
        let report = run(&format!(
            "network: {{references: 2}}, workloads: [{{name: nodes, pods: 3, policy: {{remediation: {{page: {{}},
             restart: {{trialIfAllStand: {is_wanted}, within: 2m}}}}}}}}], expect: alert, causes: [Stalled], for: 8m,
             events: [{{fault: stalled, targets: [nodes], endedBy: [{cure}]}}]"
        ));
        assert_eq!(report.restarts, restarts, "{report:#?}");
        assert!(report.pages[0].text.contains("all failing pods stand at height"), "{report:#?}");
    }
}

#[test]
fn restart_that_did_not_help_is_not_repeated_on_a_pod_with_the_same_fault() {
    let report = run("network: {references: 2}, workloads: [{name: nodes, pods: 7, policy: {remediation: {restart: {within: 2m}, page: {}}}}],
        events: [{fault: stalled, targets: [nodes-0, nodes-1]}], expect: alert, causes: [Stalled], for: 7m");
    assert_eq!(report.restarts, 1, "{report:#?}");
}

#[test]
fn image_that_only_the_failing_pods_run_is_the_guess() {
    let report = run("workloads: [{name: nodes, pods: 3}], expect: alert, causes: [BadRelease], for: 5m, events: [
        {fault: {imagePatched: {image: 'node:2'}}, targets: [nodes-0, nodes-1]}, {fault: crashLoop, at: 2m, targets: [nodes-0, nodes-1]}]");
    assert!(
        !report.failed && report.pages[0].guess && report.pages[0].text.contains("all failing pods run node:2"),
        "{report:#?}"
    );
}

#[test]
fn pod_that_is_worse_after_its_soak_gets_the_former_image_from_a_new_process() {
    let report = run(&format!(
        "{CHAIN}, workloads: [{{name: node, policy: {{remediation: {{rollout: {{soak: 1m, rollbackTo: ['simulated:1.0']}}, page: {{}}}}}}}}],
         events: [{{fault: {{rollout: {{image: 'node:2'}}}}}}, {{fault: operatorDown, at: 5m, lasts: 20s}},
         {{fault: crashLoop, at: 8m, withImage: 'node:2'}}], expect: repair, for: 16m"
    ));
    assert_eq!(report.outcome, Outcome::Repaired, "{report:#?}");
}

#[test]
fn probes_end_a_hang_and_no_stall_and_a_spare_serves_meanwhile() {
    let measure = |fault: &str, change: fn(&drill::Drill) -> drill::Drill| {
        let text = format!(
            "{{name: test, about: test, {CHAIN}, workloads: [{{name: node}}], events: [{{fault: {fault}, endedBy: [restart]}}], expect: repair, for: 6m}}"
        );
        let service =
            drill::run(&change(&drill::parse("test", &text).unwrap()[0]).with_comparison(), 1).unwrap().service;
        [service.lost / 60, service.lost_with_probes_alone.unwrap() / 60]
    };
    assert_eq!(measure("hung", Clone::clone), [1, 1]);
    assert_eq!(measure("stalled", Clone::clone), [3, 6]);
    assert_eq!(measure("stalled", drill::Drill::with_spare), [0, 3]);
}

#[test]
fn old_volume_returns_if_a_snapshot_does_not_help() {
    let fleet = WITH_RESYNC.replace("prepare: reset", "snapshot: {}");
    let report =
        run(&format!("{fleet}, events: [{{fault: crashLoop}}], expect: alert, causes: [Unknown], for: 11m"));
    let counts = ["starts on a volume from", "starts on its old volume", "VolumesLeft"]
        .map(|words| times_of(&report, words).len());
    assert!(counts == [1, 1, 0] && !report.failed, "{report:#?}");
}

#[test]
fn source_of_data_that_has_failed_on_a_sibling_comes_last() {
    let fleet = WITH_RESYNC.replace("from: [", "from: [{prepare: rollback}, ");
    let damage = "fault: {crashLoop: {message: 'leveldb: manifest corrupted'}}, endedBy: [restore]";
    let report = run(&format!(
        "{fleet}, events: [{{{damage}}}, {{{damage}, at: 4m, targets: [nodes-1]}}], expect: repair, for: 7m"
    ));
    assert_eq!(
        (report.outcome, times_of(&report, "does the rollback").len()),
        (Outcome::Repaired, 1),
        "{report:#?}"
    );
}
