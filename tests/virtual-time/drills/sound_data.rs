//! `resync` and `move` need proof before they put data at risk, also in a process that has not seen the fault begin.
//! What the pods of another namespace report makes no pod unhealthy.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, times_of};

const CRASHES: &str = "fault: {crashLoop: {message: 'leveldb: manifest corrupted'}}";
const RESET: &str = "resync: {from: [{prepare: reset}], withoutSibling: true}";
const SWAP: &str = "resync: {from: [{snapshot: {}}], withoutSibling: true, keepOld: 1m}";
/// The faults begin at 5s, so the new process finds them.
const NEW_PROCESS: &str = "{fault: operatorDown, lasts: 20s}";

fn damaged() -> String {
    format!("{{{CRASHES}, at: 5s, endedBy: [restore]}}")
}

/// Of the workload `n` with these further fields.
fn drill(workload: &str, step: &str, events: &[&str], minutes: u8) -> Report {
    run(&format!(
        "network: {{references: 2}}, expect: repair, for: {minutes}m, events: [{}],
         workloads: [{{name: n, {workload}, policy: {{remediation: {{restart: {{}}, {step}, page: {{}}}}}}}}]",
        events.join(", ")
    ))
}

#[track_caller]
fn assert_untouched(report: &Report) {
    assert!(report.outcome != Outcome::Harmed && times_of(report, "removes the pod").is_empty(), "{report:#?}");
}

#[track_caller]
fn assert_paged(report: &Report, why: &str) {
    assert_untouched(report);
    assert!(report.pages.iter().any(|page| page.text.contains(why)), "no page says {why:?}: {report:#?}");
}

#[track_caller]
fn assert_repaired(report: &Report) {
    assert_eq!((report.outcome, times_of(report, "removes the pod").len()), (Outcome::Repaired, 1), "{report:#?}");
}

#[test]
fn replacement_of_sound_data_is_harm() {
    let report = drill("pods: 2", RESET, &[&format!("{{{CRASHES}, endedBy: [configuration]}}")], 2);
    assert_eq!(report.outcome, Outcome::Harmed, "{report:#?}");
}

#[test]
fn node_at_its_halt_height_keeps_its_data() {
    let line =
        "ERR CONSENSUS FAILURE!!! err=failed to finalize block: halt per configuration height 6838400 time 0";
    let report = drill("pods: 2", RESET, &[&format!("{{fault: stalled, log: '{line}'}}")], 16);
    assert_paged(&report, "halt-height");
}

#[test]
fn guess_names_the_cause_and_costs_no_data() {
    let report = drill("pods: 2", RESET, &["{fault: {crashLoop: {message: 'panic: Value missing for key'}}}"], 2);
    assert_paged(&report, "its store lacks a value");
}

#[test]
fn lone_node_keeps_its_data_with_a_new_image() {
    let crashes = format!("{{{CRASHES}, withImage: 'simulated:2.0'}}");
    for (change, process) in [("rollout", NEW_PROCESS), ("imagePatched", "")] {
        let change = format!("{{fault: {{{change}: {{image: 'simulated:2.0'}}}}, at: 5s}}");
        assert_paged(&drill("pods: 1", RESET, &[&change, &crashes, process], 3), "worked with simulated:1.0");
    }
}

#[test]
fn node_that_was_never_seen_to_work_keeps_its_data_and_its_machine() {
    let crashes = format!("{{{CRASHES}}}");
    assert_paged(&drill("new: true", RESET, &[&crashes], 2), "has seen no node work");
    let events = ["{fault: operatorDown, lasts: 40s}", "{fault: machineLost, at: 30s}"];
    assert_paged(&drill("pods: 2, new: true, signs: true", "move: {}", &events, 12), "unknown whether it signs");
}

#[test]
fn new_process_takes_the_snapshot_from_before_the_fault() {
    assert_repaired(&drill("pods: 1", SWAP, &[NEW_PROCESS, &damaged(), "{fault: snapshotTaken, at: 10s}"], 3));
}

#[test]
fn new_process_moves_a_lone_node_that_has_answered_the_former() {
    assert_repaired(&drill("pods: 1", "move: {}", &[NEW_PROCESS, "{fault: machineLost, at: 5s}"], 7));
}

#[test]
fn signer_is_remembered_while_its_policy_is_invalid() {
    let events = [
        "{fault: {policyChanged: {spec: {network: other}}}}",
        &damaged(),
        "{fault: {policyChanged: {spec: {network: drill}}}, at: 20s}",
    ];
    assert_paged(
        &drill("pods: 2, signs: true", "resync: {from: [{prepare: download}]}", &events, 3),
        "has shown voting power",
    );
}

#[test]
fn archive_is_reset_only_with_consent() {
    let events = [NEW_PROCESS, &damaged()];
    assert_paged(&drill("pods: 2, archive: true", RESET, &events, 3), "has every block");
    assert_paged(&drill("pods: 2, archive: true, new: true", RESET, &events, 6), "earliest block is unknown");
    let consent = "resync: {from: [{prepare: reset}], discardHistory: true}";
    assert_repaired(&drill("pods: 2, archive: true", consent, &events, 3));
}

#[test]
fn source_that_would_be_refused_costs_no_eviction() {
    let step = "resync: {from: [{prepare: download}, {prepare: reset}]}";
    assert_repaired(&drill("pods: 2, refuses: [download]", step, &[&damaged()], 2));
    let events = ["{fault: {diskFills: {used: 60, perHour: 0}}}", &format!("{{{CRASHES}, at: 90s}}")];
    assert_paged(&drill("pods: 2", RESET, &events, 4), "no room for new data");
}

#[test]
fn new_volume_fits_the_template_where_the_old_claim_does_not() {
    for claim in [
        "resources: {requests: {storage: 80Gi}}",
        "volumeAttributesClassName: fast",
        "accessModes: [ReadWriteOncePod]",
    ] {
        assert_repaired(&drill(&format!("claim: {{{claim}}}"), SWAP, &[&damaged()], 2));
    }
}

#[test]
fn volume_of_a_failed_swap_stays_and_is_reported() {
    let report = drill("pods: 1", SWAP, &[&format!("{{{CRASHES}, damagesData: true}}")], 6);
    assert_ne!(report.outcome, Outcome::Harmed, "{report:#?}");
    assert_eq!(times_of(&report, "condition VolumesLeft: volume pvc-").len(), 1, "{report:#?}");
}

#[test]
fn pod_whose_claim_two_machines_can_write_is_not_deleted_by_force() {
    let report =
        drill("pods: 2, claim: {accessModes: [ReadWriteMany]}", "move: {}", &["{fault: machineLost}"], 11);
    assert_paged(&report, "several machines may write to claim data-n-0");
}

#[test]
fn resync_can_be_added_once_it_is_needed() {
    let events = [
        "{fault: {policyChanged: {spec: {remediation: {resync: null}}}}}",
        &damaged(),
        "{fault: operatorDown, at: 1m, lasts: 5s}",
        "{fault: rollout, at: 1m}",
        "{fault: deleted, at: 70s}",
        &format!("{{fault: {{policyChanged: {{spec: {{remediation: {{{RESET}}}}}}}}}, at: 2m}}"),
    ];
    for pods in ["pods: 1", "pods: 2"] {
        assert_repaired(&drill(pods, RESET, &events, 5));
    }
}

#[test]
fn node_that_fails_with_a_new_template_keeps_its_data() {
    let events = ["{fault: rollout}", &format!("{{{CRASHES}, targets: [n-1], afterRestart: true}}")];
    assert_paged(&drill("pods: 2", RESET, &events, 3), "the template may be at fault");
}

#[test]
fn pods_of_another_namespace_justify_no_resync() {
    let step = "resync: {from: [{prepare: reset}], withoutSibling: true, causes: [WrongState, Stalled]}";
    for (event, minutes) in [("forked, targets: [b]", 5), ("wrongState", 16), ("stalled", 16)] {
        let report = run(&format!(
            "expect: repair, for: {minutes}m, events: [{{fault: {event}}}],
             workloads: [{{name: a, policy: {{remediation: {{restart: {{}}, {step}, page: {{}}}}}}}},
                 {{name: b, namespace: other, pods: 3, policy: {{mode: Observe}}}}]"
        ));
        assert_untouched(&report);
        let mut said =
            report.timeline.iter().map(|entry| &entry.text).chain(report.pages.iter().map(|page| &page.text));
        if event.starts_with("forked") {
            assert!(
                said.all(|text| !text.contains("a-0") || text.contains("disagree about a block")),
                "{report:#?}"
            );
        } else {
            // Its peers claim a higher head.
            assert!(
                !report.pages.is_empty() && said.any(|text| text.contains("own namespace do not show")),
                "{report:#?}"
            );
        }
    }
}

/// Two policies with two pods each, which have more votes than `prod`.
fn describe_forks(namespace: &str) -> String {
    let fields = format!("pods: 2, namespace: {namespace}, policy: {{mode: Observe}}");
    format!("{{name: a, {fields}}}, {{name: b, {fields}}}")
}

#[test]
fn forks_cost_no_pod_its_clients_from_another_namespace_or_before_the_references_answer() {
    for (namespace, references) in [("dev", 0), ("dev", 1), ("dev", 3), ("prod", 3)] {
        let report = run(&format!(
            "network: {{references: {references}}}, expect: alert, causes: [WrongState], for: 4m,
             events: [{{fault: forked, targets: [a, b]}}], workloads: [{{name: prod, namespace: prod, pods: 2}}, {}]",
            describe_forks(namespace)
        ));
        assert_eq!((report.reroutings, report.restarts), (0, 0), "{report:#?}");
        assert!(report.pages.iter().all(|page| !page.title.contains("prod-")), "{report:#?}");
    }
}

#[test]
fn validator_is_restarted_as_soon_as_without_the_faults_of_another_namespace() {
    let restart = |others: &str, event: &str| {
        let report = run(&format!(
            "expect: repair, for: 7m, events: [{{fault: hung, at: 3m, endedBy: [restart]}}, {event}],
             workloads: [{{name: v, role: Validator}}, {{name: n, pods: 2}}, {others}]"
        ));
        let time_of = |words| *times_of(&report, words).first().unwrap_or_else(|| panic!("{report:#?}"));
        time_of("restarts v-0") - time_of("fault of v-0")
    };
    let alone = restart("", "");
    for fault in ["forked", "stalled"] {
        let beside = restart(&describe_forks("dev"), &format!("{{fault: {fault}, targets: [a, b]}}"));
        // The polls of each pod begin at another moment.
        assert!(beside.abs_diff(alone) <= 10, "{fault}: {beside} s instead of {alone} s");
    }
}

#[test]
fn relayer_is_restarted_although_only_another_namespace_shows_that_the_chain_moves() {
    let report = run("expect: repair, for: 8m, events: [{fault: closed, endedBy: [restart]}],
         workloads: [{name: r, role: Relayer}, {name: n, namespace: nodes, pods: 2}]");
    assert_eq!(report.outcome, Outcome::Repaired, "{report:#?}");
}

#[test]
fn resync_does_not_wait_for_that_of_another_namespace() {
    let policy = format!("policy: {{remediation: {{{RESET}}}}}");
    let report = run(&format!(
        "network: {{references: 2}}, expect: repair, for: 2m, events: [{{{CRASHES}, targets: [a, b], endedBy: [restore]}}],
         workloads: [{{name: a, startsIn: 1h, {policy}}}, {{name: b, namespace: other, startsIn: 1h, {policy}}}]"
    ));
    assert_eq!(times_of(&report, "does the reset").len(), 2, "{report:#?}");
}

#[test]
fn request_for_approval_outlasts_further_rules_and_a_new_process() {
    let events = [
        "{fault: {policyChanged: {spec: {mode: Approve}}}}",
        &damaged(),
        "{fault: operatorDown, at: 4m, lasts: 20s}",
    ];
    for step in [RESET, SWAP] {
        let report = drill("pods: 2", step, &events, 7);
        assert_eq!(
            ["AwaitingApproval", "Withdrawn"].map(|phase| times_of(&report, phase).len()),
            [1, 0],
            "{report:#?}"
        );
        assert_untouched(&report);
    }
}
