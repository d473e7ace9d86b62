//! A fault that returns: the limits of the presets count what did not help, and written ones count everything.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, run_keeping_the_promises, times_of};

const VALIDATOR: &str = "role: Validator";
const HANGS: &str = "fault: hung, endedBy: [restart]";

/// `workload`: its fields after the name.
fn describe(workload: &str, events: &str, length: &str) -> String {
    format!(
        "network: {{references: 2}}, workloads: [{{name: pod, {workload}}}], events: [{events}], expect: repair, causes: [Hung], for: {length}"
    )
}

fn hang_at(minutes: &[u64]) -> String {
    minutes.iter().map(|at| format!("{{{HANGS}, at: {at}m}}")).collect::<Vec<_>>().join(", ")
}

fn list_outages(report: &Report) -> Vec<u64> {
    let (faults, ends) = (times_of(report, "fault of pod-0"), times_of(report, "pod-0 works"));
    faults.iter().filter_map(|fault| Some(ends.iter().find(|end| *end > fault)? - fault)).collect()
}

#[test]
fn each_hang_ends_as_fast_as_the_first_with_one_alert_that_can_wait() {
    for role in ["Validator", "Relayer"] {
        let report =
            run_keeping_the_promises(&describe(&format!("role: {role}"), &hang_at(&[0, 11, 22, 33]), "40m"));
        let outages = list_outages(&report);
        assert!(outages.len() == 4 && outages.iter().all(|outage| *outage <= outages[0] + 10), "{report:#?}");
        assert_eq!((report.pages.len(), times_of(&report, "keeps returning").len()), (0, 1), "{report:#?}");
    }
}

#[test]
fn new_process_repairs_the_next_hang() {
    // It starts just before the hang, or during it.
    for down_at in ["21m", "1340s"] {
        let events = format!("{}, {{fault: operatorDown, at: {down_at}, lasts: 5s}}", hang_at(&[0, 11, 22]));
        assert_eq!(run(&describe(VALIDATOR, &events, "29m")).restarts, 3);
    }
}

#[test]
fn validator_that_no_restart_helps_for_long_is_paged() {
    let stalls = "fault: stalled, endedBy: [restart]";
    for (event, restarts) in [
        ("{fault: hung}".to_owned(), 1),
        (format!("{{{stalls}, returnsAfter: 2m}}"), 1),
        (format!("{{{stalls}, returnsAfter: 5m}}"), 2),
    ] {
        let report = run(&describe(VALIDATOR, &event, "40m"));
        assert_eq!((report.restarts, report.pages.len()), (restarts, 1), "{event}: {report:#?}");
    }
}

#[test]
fn process_that_has_worked_and_hangs_again_is_restarted_every_time_with_growing_pauses() {
    for (role, returns_after) in [("Validator", "90s"), ("Validator", "4m"), ("Relayer", "2m"), ("FullNode", "4m")]
    {
        let event = format!("{{{HANGS}, returnsAfter: {returns_after}}}");
        let report = run(&describe(&format!("role: {role}"), &event, "60m"));
        let restarts = times_of(&report, "Mainstay restarts");
        assert!(restarts.last() >= times_of(&report, "fault of").last(), "{role} {returns_after}: {report:#?}");
        let pauses: Vec<_> = restarts.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let longest = if role == "FullNode" { 600 } else { 340 };
        assert!(pauses.iter().all(|pause| *pause <= longest), "{role} {returns_after}: {pauses:?} {report:#?}");
        assert!(pauses[pauses.len() - 1] >= 300, "{role} {returns_after}: {pauses:?}");
        assert_eq!(times_of(&report, "keeps returning").len(), 1, "{report:#?}");
    }
}

#[test]
fn validator_that_hangs_again_without_having_signed_is_restarted_once() {
    let events = format!("{{{HANGS}, returnsAfter: 100s}}, {{fault: missesDuties}}");
    let report = run(&describe(VALIDATOR, &events, "30m"));
    assert_eq!((report.restarts, report.pages.len()), (1, 1), "{report:#?}");
}

#[test]
fn port_that_closes_soon_after_two_hangs_is_restarted() {
    let events = format!("{}, {{fault: closed, at: 6m, endedBy: [restart]}}", hang_at(&[0, 3]));
    let outages = list_outages(&run(&describe(VALIDATOR, &events, "15m")));
    assert!(outages.len() == 3 && outages.iter().all(|outage| *outage <= 240), "{outages:?}");
}

#[test]
fn pods_that_die_later_do_not_wait_for_the_restart_of_a_sibling_that_nothing_helps() {
    let events = format!("{{fault: hung, targets: [pod-0]}}, {{{HANGS}, targets: [pod-1, pod-2], at: 6m}}");
    let report = run(&describe("pods: 3", &events, "15m"));
    assert!(times_of(&report, "Mainstay restarts")[1] <= 360 + 200, "{report:#?}");
}

#[test]
fn validator_whose_new_pod_cannot_start_is_paged_within_two_minutes_of_the_restart() {
    for fault in ["{crashLoop: {exitCode: 1}}", "pending"] {
        let report =
            run(&describe(VALIDATOR, &format!("{{{HANGS}}}, {{fault: {fault}, afterRestart: true}}"), "15m"));
        let restarted_at = times_of(&report, "Mainstay restarts")[0];
        assert!(report.pages.len() == 1 && times_of(&report, "page")[0] <= restarted_at + 150, "{report:#?}");
    }
}

#[test]
fn service_whose_only_working_pod_cannot_return_is_paged() {
    let events = "{fault: hung, targets: [pod-0], lasts: 30s}, {fault: apiDown, at: 25s, lasts: 12m},
        {fault: hung, targets: [pod-1], at: 3m}";
    let report = run(&describe("pods: 2", events, "12m"));
    assert!(report.pages.len() == 1 && times_of(&report, "page")[0] <= 180 + 120, "{report:#?}");
}

#[test]
fn ceiling_ends_a_loop_of_restarts_that_help_unless_the_process_is_dead() {
    let report = run(&describe(VALIDATOR, "{fault: stalled, endedBy: [restart], returnsAfter: 8m}", "270m"));
    assert_eq!((report.restarts, report.pages.len()), (24, 1), "{:#?}", report.pages);
    assert!(report.pages[0].text.contains("the ceiling for this target is used up"), "{:#?}", report.pages);
    let report = run(&describe(VALIDATOR, &format!("{{{HANGS}, returnsAfter: 8m}}"), "270m"));
    assert!(report.restarts > 24 && report.pages.is_empty(), "{}: {:#?}", report.restarts, report.pages);
}

#[test]
fn validators_and_a_relayer_of_one_network_that_hang_together_are_not_slower() {
    let time_restarts = |events: &str| {
        let report = run_keeping_the_promises(&format!(
            "network: {{references: 2}}, expect: repair, causes: [Hung], for: 10m, events: [{events}], workloads: [
             {{name: one, role: Validator}}, {{name: two, role: Validator}}, {{name: relayer, role: Relayer}}]"
        ));
        ["one", "two", "relayer"].map(|pod| times_of(&report, &format!("restarts {pod}-0")).pop())
    };
    let alone = [
        time_restarts(&format!("{{{HANGS}, targets: [one]}}"))[0],
        time_restarts(&format!("{{{HANGS}, targets: [relayer]}}"))[2],
    ];
    let together =
        time_restarts(&format!("{{{HANGS}, targets: [one, two]}}, {{{HANGS}, targets: [relayer], at: 30s}}"));
    for (time, alone) in together.into_iter().zip([alone[0], alone[0], alone[1].map(|time| time + 30)]) {
        assert!(time.is_some() && time <= alone.map(|time| time + 10), "{together:?}, alone {alone:?}");
    }
}

#[test]
fn twenty_pods_of_one_policy_or_ten_of_as_many_that_only_look_dead_lose_one_restart() {
    let pods: Vec<_> = (0..10).map(|index| format!("{{name: pod{index}, role: Relayer}}")).collect();
    let names: Vec<_> = (0..10).map(|index| format!("pod{index}")).collect();
    for (workloads, targets) in
        [("{name: pods, role: Relayer, pods: 20}".into(), "pods".into()), (pods.join(", "), names.join(", "))]
    {
        let report = run(&format!(
            "network: {{references: 2}}, expect: alert, causes: [Hung], for: 9m, workloads: [{workloads}],
             events: [{{fault: hung, targets: [{targets}]}}]"
        ));
        assert_eq!(report.restarts, 1, "{report:#?}");
    }
}

#[test]
fn page_comes_in_every_mode_and_with_every_list_of_steps_unless_it_is_turned_off() {
    for (policy, pages) in [
        ("mode: Observe", 1),
        ("mode: DryRun", 1),
        ("remediation: {restart: {}}", 1),
        ("remediation: {}", 1),
        ("mode: Observe, remediation: {page: {enabled: false}}", 0),
    ] {
        let report = run(&describe(&format!("{VALIDATOR}, policy: {{{policy}}}"), "{fault: hung}", "30m"));
        assert_eq!(report.pages.len(), pages, "{policy}: {report:#?}");
    }
}

#[test]
fn written_limits_count_restarts_that_have_helped() {
    for limit in [
        "remediation: {restart: {attempts: 1}, page: {}}",
        "remediation: {restart: {cooldown: 30m}, page: {}}",
        "guard: {budget: [{actions: 1, per: 1h}]}",
        "guard: {budgetPerTarget: [{actions: 1, per: 1h}]}",
    ] {
        let report = run(&describe(&format!("{VALIDATOR}, policy: {{{limit}}}"), &hang_at(&[0, 14]), "19m"));
        assert_eq!((report.restarts, report.pages.len()), (1, 1), "{limit}: {report:#?}");
    }
}

#[test]
fn release_with_which_a_stall_keeps_returning_is_undone() {
    let workload =
        "policy: {remediation: {rollout: {soak: 1m, rollbackTo: ['simulated:1.0']}, restart: {}, page: {}}}";
    let events = "{fault: {rollout: {image: 'node:2'}}},
        {fault: stalled, at: 12m, endedBy: [restart, rollback], returnsAfter: 12m}";
    let report = run_keeping_the_promises(&describe(workload, events, "65m"));
    assert_eq!((report.outcome, report.restarts, report.pages.len()), (Outcome::Repaired, 2, 0), "{report:#?}");
    assert_eq!(times_of(&report, "starts with simulated:1.0").len(), 1, "{report:#?}");
}

#[test]
fn validator_client_is_repaired_each_time_although_its_attestations_are_seen_late() {
    for (event, restarts) in [("hung, returnsAfter: 11m", 7), ("missesDuties, returnsAfter: 20m", 3)] {
        let report = run(&format!(
            "network: {{family: EthereumConsensus, references: 2}}, expect: repair, for: 80m,
             workloads: [{{name: pod, role: Validator, client: lighthouse}}], events: [{{endedBy: [restart], fault: {event}}}]"
        ));
        assert_eq!(report.restarts, restarts, "{event}: {report:#?}");
    }
}
