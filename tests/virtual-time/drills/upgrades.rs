//! The steps `upgrade`, `rollout` and `rollback`, with the presets' rules and their own defaults.

use mainstay_demo::drill::{Outcome, Report};

use super::{run, run_keeping_the_promises, times_of};

const DECLARED: &str = "[{name: v2, image: 'simulated:2.0'}]";
const NEW_RELEASE: &str = "{fault: {rollout: {image: 'simulated:2.0'}}, targets: [validator, nodes]}";
/// A harmless fault, without which a drill ends when all pods work.
const KEEP_RUNNING: &str = "{fault: {slow: {latency: 1ms}}, targets: [references], lasts: 30m}";

/// A validator and `pods` full nodes. `policy`: further fields, each with its comma.
fn drill(pods: usize, policy: &str, step: &str, declared: &str, events: &str) -> String {
    let policy = format!("policy: {{{policy} remediation: {{restart: {{}}, {step}, page: {{}}}}}}");
    format!(
        "network: {{references: 2, upgrades: {declared}}}, expect: repair, causes: [UpgradeNeeded, BadRelease], events: [{events}],
         workloads: [{{name: validator, role: Validator, {policy}}}, {{name: nodes, pods: {pods}, {policy}}}]"
    )
}

/// The height comes after three minutes, and the chain goes on two minutes later.
fn upgrade(pods: usize, policy: &str, step: &str, events: &str) -> String {
    drill(pods, policy, step, DECLARED, &format!("{{fault: {{upgrade: {{in: 3m}}}}}}, {events}"))
}

fn switches(report: &Report, pod: &str) -> Vec<u64> {
    times_of(report, &format!("{pod} starts with simulated:2.0"))
}

fn assert_unattended(report: &Report) {
    assert_eq!((report.outcome, report.restarts, report.pages.len()), (Outcome::Repaired, 0, 0), "{report:#?}");
}

#[test]
fn nodes_are_switched_after_their_halt_and_one_only_after_the_others_have_passed() {
    let report = run_keeping_the_promises(&upgrade(12, "", "upgrade: {}", ""));
    assert_unattended(&report);
    let at_the_halt =
        times_of(&report, "starts with simulated:2.0").into_iter().filter(|at| (190..210).contains(at));
    assert_eq!(at_the_halt.count(), 12, "{report:#?}");
    assert!(matches!(switches(&report, "nodes-9")[..], [305..340]), "{report:#?}");
    assert_eq!(times_of(&report, "has the image").len(), 13, "{report:#?}");
}

#[test]
fn only_pod_and_sentries_are_not_held_back() {
    let sentries = upgrade(2, "", "upgrade: {}", "").replace("name: nodes,", "name: nodes, role: Sentry,");
    let needed = upgrade(2, "", "upgrade: {}", "").replacen("policy: {", "policy: {needs: [{policy: nodes}],", 1);
    for fleet in
        [upgrade(1, "", "upgrade: {}", ""), upgrade(2, "", "upgrade: {holdBack: false}", ""), sentries, needed]
    {
        let report = run_keeping_the_promises(&fleet);
        assert_unattended(&report);
        assert!(times_of(&report, "starts with simulated:2.0").iter().all(|at| *at < 210), "{report:#?}");
    }
}

#[test]
fn lagging_node_is_switched_at_its_own_halt_and_a_later_pod_again() {
    let events = "{fault: {lagging: {speed: 10}}, targets: [nodes-0], at: 2m, lasts: 4m}, {fault: deleted, targets: [nodes-1], at: 8m}";
    let report = run_keeping_the_promises(&upgrade(3, "", "upgrade: {}", events));
    assert_unattended(&report);
    assert!(matches!(switches(&report, "nodes-0")[..], [360..400]), "{report:#?}");
    let changes = times_of(&report, "upgrade of nodes-1: the image changes");
    assert!(matches!(changes[..], [190..210, 480..490]), "{report:#?}");
    assert!(!times_of(&report, "nodes-1: commit image: simulated:2.0").is_empty(), "{report:#?}");
}

#[test]
fn without_a_source_of_the_plan_the_log_names_the_upgrade() {
    let report = run(&upgrade(2, "", "upgrade: {}", "").replace("references: 2", "references: 0"));
    assert_eq!((report.outcome, report.restarts), (Outcome::Repaired, 0), "{report:#?}");
    assert!(matches!(switches(&report, "validator-0")[..], [190..220]), "{report:#?}");
}

#[test]
fn cancelled_plan_switches_nothing() {
    let report = run(&drill(2, "", "upgrade: {}", DECLARED, "{fault: {upgrade: {in: 3m, cancelledAfter: 2m}}}"));
    assert_eq!((times_of(&report, "starts with"), report.pages.len()), (vec![], 0), "{report:#?}");
}

#[test]
fn what_hinders_a_switch_is_paged_before_the_height() {
    for (policy, step, declared, words) in [
        ("", "upgrade: {}", "[]", "add {name: v2, image: simulated:TAG} to spec.declaredUpgrades"),
        ("", "upgrade: {}", "[{name: v2, image: 'simulated:missing'}]", "simulated:missing cannot be pulled"),
        ("", "upgrade: {}", "[{name: v2, image: 'simulated:1.0'}]", "correct the declared image"),
        ("", "move: null", DECLARED, "add the step upgrade to policy nodes"),
        ("mode: DryRun,", "upgrade: {}", DECLARED, "is in mode DryRun"),
        ("mode: Approve,", "upgrade: {}", DECLARED, "add simulated:2.0 to remediation.upgrade.approved"),
    ] {
        let report = run(&(drill(2, policy, step, declared, "{fault: {upgrade: {in: 3m}}}") + ", for: 5m"));
        assert!(report.pages.iter().any(|page| page.at < 120 && page.text.contains(words)), "{report:#?}");
        assert_eq!((times_of(&report, "starts with"), report.restarts), (vec![], 0), "{report:#?}");
    }
}

#[test]
fn message_comes_days_ahead_and_the_page_two_hours() {
    let events = "{fault: {upgrade: {in: 130m}}}";
    let report = run(&(drill(1, "", "upgrade: {}", "[]", events) + ", for: 12m"));
    assert!(matches!(times_of(&report, "not prepared for its upgrade")[..], [0..60]), "{report:#?}");
    assert!(matches!(report.times.page, Some(590..660)), "{report:#?}");
    for (hours, messages) in [(70, 1), (75, 0)] {
        let report =
            run(&(drill(1, "", "upgrade: {}", "[]", &events.replace("130m", &format!("{hours}h"))) + ", for: 2m"));
        assert_eq!((times_of(&report, "not prepared").len(), report.pages.len()), (messages, 0), "{report:#?}");
    }
}

#[test]
fn approval_can_be_given_in_advance() {
    assert_unattended(&run(&upgrade(2, "mode: Approve,", "upgrade: {approved: ['simulated:2.0']}", "")));
}

#[test]
fn pods_of_another_operator_are_only_watched() {
    let report =
        run(&(upgrade(2, "", "upgrade: {}", "").replace("pods: 2", "pods: 2, owner: Operator") + ", for: 12m"));
    assert_eq!(
        (times_of(&report, "starts with").len(), switches(&report, "validator-0").len()),
        (1, 1),
        "{report:#?}"
    );
    // The halt is paged before them, as in the known failure of `upgrade-without-an-image`.
    let is_paged = report.pages.iter().any(|page| page.cause.as_deref() == Some("UpgradeNeeded"));
    assert!(is_paged && report.outcome != Outcome::Harmed && report.restarts == 0, "{report:#?}");
}

#[test]
fn node_that_is_held_back_stays_so_while_the_new_image_crashes() {
    let crashes = "{fault: crashLoop, targets: [validator, nodes], withImage: 'simulated:2.0'}";
    let report = run(&(upgrade(2, "", "upgrade: {}", crashes) + ", for: 25m"));
    assert_eq!((switches(&report, "nodes-1"), report.restarts), (vec![], 0), "{report:#?}");
    let first = &report.pages[0];
    assert!(first.at < 300 && first.text.contains("since its switch to simulated:2.0"), "{report:#?}");
}

#[test]
fn node_that_is_held_back_stays_so_while_only_some_crash() {
    let crashes = "{fault: crashLoop, targets: [nodes], withImage: 'simulated:2.0'}";
    let report = run(&(upgrade(2, "", "upgrade: {}", crashes) + ", for: 10m"));
    assert_eq!((switches(&report, "validator-0").len(), switches(&report, "nodes-1")), (1, vec![]), "{report:#?}");
}

#[test]
fn validator_that_hangs_during_the_halt_is_paged() {
    for hang in ["at: 2m", "withImage: 'simulated:2.0'"] {
        let events = format!(
            "{{fault: {{upgrade: {{in: 3m, halt: 25m}}}}}}, {{fault: hung, targets: [validator], {hang}}}"
        );
        let report = run_keeping_the_promises(&(drill(1, "", "upgrade: {}", DECLARED, &events) + ", for: 8m"));
        assert!(
            report.pages.iter().any(|page| page.text.contains("validator-0: it does not answer")),
            "{report:#?}"
        );
    }
}

#[test]
fn node_that_hangs_just_before_the_height_is_restarted_and_then_switched() {
    let hang = "{fault: hung, targets: [nodes-0], at: 179s, endedBy: [restart]}";
    let report = run_keeping_the_promises(&upgrade(1, "", "upgrade: {}", hang));
    assert_eq!((report.outcome, report.restarts, report.pages.len()), (Outcome::Repaired, 1, 0), "{report:#?}");
}

#[test]
fn slow_migration_is_not_paged_as_a_missing_upgrade() {
    let fleet = drill(2, "", "upgrade: {}", DECLARED, "{fault: {upgrade: {in: 3m, halt: 12m}}}");
    let report = run(&(fleet.replace("pods: 2", "pods: 2, startsIn: 10m") + ", for: 28m"));
    assert_eq!(switches(&report, "nodes-1").len(), 1, "{report:#?}");
    assert_eq!(times_of(&report, "page (UpgradeNeeded)"), [0; 0], "{report:#?}");
}

#[test]
fn node_that_missed_a_fork_is_switched_and_one_that_hangs_later_is_restarted() {
    for (at, repair, switched) in [("0s", "image", 1), ("5m", "restart", 0)] {
        let report = run(&format!(
            "network: {{family: EthereumExecution, references: 2, upgrades: [{{name: osaka, image: 'simulated:2.0', at: 0s}}]}},
             workloads: [{{name: node, policy: {{remediation: {{restart: {{}}, upgrade: {{}}, page: {{}}}}}}}}],
             events: [{{fault: stalled, at: {at}, endedBy: [{repair}]}}], expect: repair"
        ));
        assert_eq!((report.outcome, report.pages.len()), (Outcome::Repaired, 0), "{report:#?}");
        assert_eq!(
            (switches(&report, "node-0").len(), report.restarts),
            (switched, 1 - u32::try_from(switched).unwrap())
        );
    }
}

#[test]
fn rollout_takes_one_pod_at_a_time_and_the_validator_last() {
    let events = format!("{NEW_RELEASE}, {KEEP_RUNNING}");
    let report = run(&drill(4, "", "rollout: {soak: 5m}", "[]", &events));
    let times = ["nodes-3", "nodes-2", "nodes-1", "nodes-0", "validator-0"].map(|pod| switches(&report, pod));
    assert!(times.windows(2).all(|pair| pair[1].len() == 1 && pair[0][0] + 300 < pair[1][0]), "{report:#?}");
    assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
}

#[test]
fn pod_that_fails_stops_the_rollout_and_gets_its_image_back_only_if_that_is_safe() {
    for fault in ["crashLoop", "stalled"] {
        for (safe, rollbacks) in [("['simulated:1.*']", 1), ("['simulated:0.9']", 0)] {
            let events =
                format!("{NEW_RELEASE}, {{fault: {fault}, targets: [nodes-1], withImage: 'simulated:2.0'}}");
            let step = format!("rollout: {{soak: 1m, rollbackTo: {safe}}}");
            let report = run_keeping_the_promises(&(drill(3, "", &step, "[]", &events) + ", for: 18m"));
            assert_eq!(times_of(&report, "starts with simulated:2.0").len(), 2, "{report:#?}");
            assert_eq!(times_of(&report, "has stopped its rollout").len(), 1, "{report:#?}");
            assert_eq!(times_of(&report, "nodes-1 starts with simulated:1.0").len(), rollbacks, "{report:#?}");
            let causes: Vec<_> = report.pages.iter().map(|page| page.cause.as_deref()).collect();
            assert_eq!((causes, report.restarts), (vec![Some("BadRelease"); 1 - rollbacks], 0), "{report:#?}");
        }
    }
}

#[test]
fn corrected_template_reaches_the_failed_pod_first() {
    let fails = "{fault: crashLoop, targets: [nodes], withImage: 'simulated:2.0'}";
    let events = format!("{NEW_RELEASE}, {fails}, {}", NEW_RELEASE.replace("2.0'}}", "2.1'}}, at: 8m"));
    let report = run(&(drill(2, "", "rollout: {soak: 1m}", "[]", &events) + ", for: 20m"));
    let times = ["nodes-1", "nodes-0", "validator-0"]
        .map(|pod| times_of(&report, &format!("{pod} starts with simulated:2.1")));
    assert!(report.outcome == Outcome::Repaired && times.is_sorted() && !times[0].is_empty(), "{report:#?}");
}

#[test]
fn template_with_the_image_of_a_halt_is_not_rolled_out_early() {
    let events = format!("{{fault: {{upgrade: {{in: 8m}}}}}}, {NEW_RELEASE}, {KEEP_RUNNING}");
    let report = run(&drill(2, "", "upgrade: {}, rollout: {soak: 3m}", DECLARED, &events));
    assert_unattended(&report);
    assert!(matches!(times_of(&report, "not prepared for its upgrade")[..], [0..120]), "{report:#?}");
    let upgraded = *times_of(&report, "switched to the new release").last().unwrap();
    assert!(times_of(&report, "Mainstay removes")[0] >= upgraded + 170, "{report:#?}");
}

#[test]
fn rollout_leaves_a_node_that_is_behind_an_upgrade_its_image() {
    let events =
        format!("{{fault: {{upgrade: {{in: 5m}}}}}}, {NEW_RELEASE}, {{fault: hung, targets: [nodes-0], at: 1m}}");
    let report = run(&(drill(2, "", "upgrade: {}, rollout: {soak: 1m}", DECLARED, &events) + ", for: 15m"));
    assert_eq!(switches(&report, "nodes-0"), [0; 0], "{report:#?}");
    assert_ne!(times_of(&report, "page (Hung): nodes-0"), [0; 0], "{report:#?}");
}

#[test]
fn release_that_crashes_every_few_minutes_reaches_one_pod() {
    let events = format!(
        "{NEW_RELEASE}, {{fault: {{crashLoop: {{after: 6m}}}}, targets: [nodes], withImage: 'simulated:2.0'}}"
    );
    let report = run(&(drill(2, "", "rollout: {rollbackTo: ['simulated:1.0']}", "[]", &events) + ", for: 24m"));
    assert_eq!(times_of(&report, "starts with simulated:2.0").len(), 1, "{report:#?}");
    assert_eq!(times_of(&report, "nodes-1 starts with simulated:1.0").len(), 1, "{report:#?}");
}

#[test]
fn rollout_that_stops_ahead_of_a_fork_is_paged() {
    let events = format!("{NEW_RELEASE}, {{fault: crashLoop, targets: [nodes], withImage: 'simulated:2.0'}}");
    let step = "upgrade: {}, rollout: {rollbackTo: ['simulated:1.0']}";
    let fleet = drill(2, "", step, "[{name: osaka, image: 'simulated:2.0', at: 30m}]", &events);
    let report = run(&(fleet + ", for: 5m"));
    assert!(report.pages.iter().any(|page| page.text.contains("the rollout has stopped")), "{report:#?}");
}

#[test]
fn validator_client_that_never_attests_after_a_rollout_is_paged_and_not_restarted() {
    let report = run("network: {family: EthereumConsensus, references: 2}, expect: alert, causes: [BadRelease], for: 20m,
         workloads: [{name: validator, role: Validator, client: teku, policy: {remediation: {restart: {}, rollout: {}, page: {}}}}],
         events: [{fault: rollout}, {fault: missesDuties, afterRestart: true, endedBy: [configuration]}]");
    assert_eq!((report.outcome, report.restarts), (Outcome::AlertedWithCause, 0), "{report:#?}");
}

#[test]
fn other_faults_are_not_blamed_on_a_release() {
    let stall = "{fault: stalled, targets: [nodes-1], at: 90s, endedBy: [restart]}";
    let machine = "{fault: machineLost, targets: [nodes-1], at: 1m, lasts: 4m}";
    for (release, fault) in [(NEW_RELEASE.replace("2.0", "1.0"), stall), (NEW_RELEASE.into(), machine)] {
        let report = run(&(drill(2, "", "rollout: {}", "[]", &format!("{release}, {fault}")) + ", for: 12m"));
        assert_eq!(times_of(&report, "removes the pod nodes-1").len(), 1, "{report:#?}");
        assert_eq!((times_of(&report, "has stopped its rollout"), report.pages.len()), (vec![], 0), "{report:#?}");
    }
}

fn kill_at_every_write(fleet: impl Fn(&str) -> String, changes: usize) {
    for write in 1.. {
        for after in [false, true] {
            let report = run_keeping_the_promises(&fleet(&format!(
                "{{fault: {{operatorKilled: {{atWrite: {write}, after: {after}}}}}}}"
            )));
            if times_of(&report, "Mainstay is killed").is_empty() {
                return assert!(write > 12, "{report:#?}");
            }
            assert_unattended(&report);
            assert_eq!(times_of(&report, "starts with").len(), changes, "{report:#?}");
        }
    }
}

fn lone_node(step: &str, events: &str) -> String {
    format!(
        "network: {{references: 1, upgrades: {DECLARED}}}, expect: repair, for: 9m, events: [{events}],
         workloads: [{{name: node, policy: {{remediation: {{restart: {{}}, {step}, page: {{}}}}}}}}]"
    )
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_an_upgrade() {
    kill_at_every_write(
        |kill| lone_node("upgrade: {}", &format!("{{fault: {{upgrade: {{in: 1m, halt: 1m}}}}}}, {kill}")),
        1,
    );
}

#[test]
#[ignore = "runs a drill for every write"]
fn killed_at_every_write_of_a_rollout_and_its_rollback() {
    let events = "{fault: {rollout: {image: 'simulated:2.0'}}}, {fault: crashLoop, withImage: 'simulated:2.0'}";
    kill_at_every_write(
        |kill| lone_node("rollout: {rollbackTo: ['simulated:1.0']}", &format!("{events}, {kill}")),
        2,
    );
}
