//! The steps `grow`, `memory`, `move` and `resync`, with the presets' rules and their own defaults.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, run_keeping_the_promises, times_of};

const DAMAGED: &str = "fault: {crashLoop: {message: 'leveldb: manifest corrupted'}}, endedBy: [restore]";

/// A step, a fault of `nodes-1` that it repairs, and what the timeline says when the node gets that repair.
const REPAIRS: [(&str, &str, &str); 5] = [
    ("grow: {max: 1Ti}", "fault: {diskFills: {used: 85, perHour: 60}}, lasts: 3m", "the disk of nodes-1 has"),
    ("memory: {max: 64Gi}", "fault: {needsMemory: {size: 9Gi}}, lasts: 9m", "nodes-1 has enough memory"),
    ("move: {}", "fault: machineLost", "Mainstay removes the pod nodes-1"),
    ("resync: {from: [{prepare: reset}]}", DAMAGED, "the init container of nodes-1 does"),
    ("resync: {from: [{snapshot: {}}]}", DAMAGED, "nodes-1 starts on a volume"),
];

/// `workload` and `policy`: further fields, each with its comma.
fn drill(workload: &str, policy: &str, step: &str, events: &str, length: &str) -> String {
    format!(
        "network: {{references: 2}}, expect: repair, for: {length}, causes: [DiskFull, OutOfMemory, MachineLost, DataCorrupt],
         workloads: [{{name: nodes, pods: 2, {workload} policy: {{{policy} remediation: {{restart: {{}}, {step}, page: {{}}}}}}}}],
         events: [{{targets: [nodes-1], {events}}}]"
    )
}

fn has_page(report: &Report, words: &str) -> bool {
    report.pages.iter().any(|page| page.text.contains(words))
}

#[test]
fn each_step_repairs_once_without_a_page_while_the_manifests_are_applied_again() {
    for (step, fault, repaired) in REPAIRS {
        let events = format!("{fault}}}, {{fault: reapplied, every: 5s");
        let report = run_keeping_the_promises(&drill("", "", step, &events, "16m"));
        assert_eq!(
            (report.outcome, report.pages.len(), report.restarts),
            (Outcome::Repaired, 0, 0),
            "{report:#?}"
        );
        assert_eq!(times_of(&report, repaired).len(), 1, "{report:#?}");
    }
}

#[test]
fn dry_run_says_what_it_would_change_and_changes_nothing() {
    let changes = [
        "grows from 100Gi to 125Gi",
        "rises from 8Gi to 10Gi",
        "deleted from node",
        "starts without its data",
        "snapshot-of-nodes-1",
    ];
    for ((step, fault, repaired), change) in REPAIRS.into_iter().zip(changes) {
        let report = run(&drill("", "mode: DryRun,", step, fault, "5m"));
        let said = report
            .timeline
            .iter()
            .filter(|of| of.text.contains("DryRun: mode DryRun") && of.text.contains(change));
        assert_eq!((said.count(), times_of(&report, repaired).len()), (1, 0), "{report:#?}");
    }
}

#[test]
fn a_pod_that_has_shown_voting_power_is_neither_moved_nor_resynced() {
    for (step, fault, repaired) in &REPAIRS[2..] {
        // Mainstay has to remember it, because a node that is down shows nothing.
        let events = format!("{fault}, at: 40s}}, {{fault: operatorDown, at: 30s, lasts: 20s");
        let report = run(&drill("signs: true,", "", step, &events, "14m"));
        assert_eq!(
            (report.outcome, times_of(&report, repaired).len()),
            (Outcome::AlertedWithCause, 0),
            "{report:#?}"
        );
        assert!(has_page(&report, "has shown voting power"), "{report:#?}");
    }
}

#[test]
fn a_volume_at_its_largest_size_is_paged() {
    let report = run(&drill("", "", "grow: {max: 100Gi}", "fault: {diskFills: {used: 95, perHour: 60}}", "12m"));
    assert_eq!(times_of(&report, "cannot be raised").len(), 1, "{report:#?}");
    assert!(has_page(&report, "has reached grow.max (100Gi)"), "{report:#?}");
}

#[test]
fn crash_without_a_known_line_leads_to_a_resync_only_if_the_policy_says_so() {
    for (causes, outcome) in [("[]", Outcome::AlertedWithoutCause), ("[Stalled]", Outcome::Repaired)] {
        let step = format!("resync: {{from: [{{prepare: reset}}], causes: {causes}}}");
        let events = "fault: stalled, endedBy: [restore]}, {targets: [nodes-1], fault: crashLoop, afterRestart: true, endedBy: [restore]";
        let report = run(&drill("", "", &step, events, "18m"));
        assert_eq!(
            (report.outcome, report.pages.is_empty()),
            (outcome, outcome == Outcome::Repaired),
            "{report:#?}"
        );
    }
}

#[test]
fn line_of_the_policy_names_a_cause_that_mainstay_does_not_know() {
    let (lines, step) = ("logLines: [{contains: INDEX IS BEYOND HOPE, cause: DataCorrupt}],", REPAIRS[3].0);
    for event in [
        "fault: stalled, log: the index is beyond hope",
        "fault: {crashLoop: {message: the index is beyond hope}}",
    ] {
        let report = run(&drill("", lines, step, &format!("{event}, endedBy: [restore]"), "10m"));
        assert_eq!(
            (report.outcome, report.restarts, report.pages.len()),
            (Outcome::Repaired, 0, 0),
            "{report:#?}"
        );
    }
}

#[test]
fn forked_node_is_resynced_only_if_it_is_alone() {
    for (references, forked, resyncs) in [(1, "n-0", 1), (1, "n-0, n-1, n-2", 0), (2, "n-0, n-1, n-2", 0)] {
        let report = run(&format!(
            "network: {{references: {references}}}, expect: alert, mayRepair: true, causes: [WrongState], for: 10m,
             workloads: [{{name: n, pods: 4, policy: {{remediation: {{{}, page: {{}}}}}}}}],
             events: [{{fault: forked, targets: [{forked}], endedBy: [restore]}}]",
            REPAIRS[3].0
        ));
        // With one reference, the forked nodes are the majority, and the pages blame the wrong one.
        assert!(report.is_expected && times_of(&report, "init container of").len() == resyncs, "{report:#?}");
    }
}

#[test]
fn fault_during_a_resync_is_repaired_or_paged() {
    for (fault, length, pages) in [
        ("machineLost, at: 25s", "14m", false),
        ("hung, at: 25s", "14m", true),
        ("{stalled: {syncing: true, atGenesis: true}}, afterRestart: true", "63m", true),
    ] {
        let events = format!("{DAMAGED}}}, {{targets: [nodes-1], fault: {fault}");
        let report = run(&drill("", "", &format!("move: {{}}, {}", REPAIRS[3].0), &events, length));
        assert_eq!(
            (!report.pages.is_empty(), report.outcome == Outcome::Repaired),
            (pages, !pages),
            "{report:#?}"
        );
    }
}

#[test]
fn condition_says_what_to_commit() {
    for ((step, fault, _), words) in REPAIRS.into_iter().zip(["storage: 125Gi", "resources.limits.memory: 10Gi"]) {
        let report = run(&drill("", "", step, fault, "4m"));
        assert_eq!(
            times_of(&report, &format!("AheadOfTemplate: nodes-1: commit {words}")).len(),
            1,
            "{report:#?}"
        );
    }
}

fn kill_at_every_write((step, fault, repaired): (&str, &str, &str)) {
    for write in 1.. {
        for after in [false, true] {
            let events = format!("{fault}}}, {{fault: {{operatorKilled: {{atWrite: {write}, after: {after}}}}}");
            let report = run_keeping_the_promises(&drill("", "", step, &events, "20m"));
            let Some(kill) = report.timeline.iter().find(|entry| entry.text.contains("Mainstay is killed")) else {
                return assert!(write > 6, "{report:#?}");
            };
            println!("{write} {after}: {}: {}", kill.text, report.describe_outcome());
            assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 0), "{report:#?}");
            assert_eq!(times_of(&report, repaired).len(), 1, "{report:#?}");
            assert!(times_of(&report, "Mainstay removes the pod").len() <= 1, "{report:#?}");
        }
    }
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_grow() {
    kill_at_every_write(REPAIRS[0]);
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_memory() {
    kill_at_every_write(REPAIRS[1]);
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_move() {
    kill_at_every_write(REPAIRS[2]);
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_a_resync_in_place() {
    kill_at_every_write(REPAIRS[3]);
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_a_swap_of_volumes() {
    kill_at_every_write(REPAIRS[4]);
}
