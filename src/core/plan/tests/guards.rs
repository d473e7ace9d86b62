//! Each guard blocks a step when it should, and only then, up to the exact limit.

use mainstay_resources::{
    HealthyShare,
    policy::{Mode, Severity},
};

use crate::{
    facts::{NodeFacts, PodFacts, Stop, WorkloadFacts},
    health::HealthState,
    plan::{Decision, Guard, Step, all, testing::*},
    policy::required_healthy,
    signal::Mono,
};

#[test]
fn an_unhealthy_node_among_healthy_ones_is_restarted() {
    facts().is_restarted();
}

#[test]
fn emergency_stop_blocks_every_action_and_mode_observe_every_step() {
    let stopped = facts().with(|given| given.live.stop = Stop::Stopped("maintenance".into()));
    for step in Step::ALL {
        assert_eq!(stopped.holding(step).contains(&Guard::EmergencyStop), step != Step::Page, "{step:?}");
        assert!(facts().mode(Mode::Observe).holding(step).contains(&Guard::Mode), "{step:?}");
    }
}

#[test]
fn a_target_that_is_not_unhealthy_gets_no_step() {
    for kind in [HealthState::Healthy, HealthState::Suspect, HealthState::Unknown] {
        let given = facts().health(kind);
        assert_eq!(given.decide(), Decision::Nothing);
        assert_eq!(given.held_by(), [Guard::Evidence]);
    }
    let warned = facts().with(|given| given.target.health.findings[0].severity = Severity::Warning);
    assert_eq!(warned.decide(), Decision::Nothing);
    let breaching = facts().with(|given| given.target.health.findings[0].firing = false);
    assert_eq!(breaching.decide(), Decision::Nothing);
}

#[test]
fn a_node_that_catches_up_is_not_restarted() {
    let held = facts()
        .with(|given| {
            given.target.syncing = true;
            given.target.head_risen_at = ago(5 * SECOND);
        })
        .is_held_by(Guard::Progress);
    assert_eq!(held.until, Some(ago(5 * SECOND).plus(20 * MINUTE)));
}

#[test]
fn a_syncing_node_without_progress_is_restarted() {
    let stuck = |since| {
        facts().with(|given| {
            given.target.syncing = true;
            given.target.head_risen_at = ago(since);
        })
    };
    stuck(20 * MINUTE - 1).is_held_by(Guard::Progress);
    stuck(20 * MINUTE).is_restarted();
}

#[test]
fn a_new_syncing_pod_has_time_to_make_progress() {
    let new = facts().with(|given| {
        given.target.syncing = true;
        given.target.head_risen_at = Mono(0);
        given.target.first_seen = ago(6 * MINUTE);
    });
    new.is_held_by(Guard::Progress);
}

#[test]
fn only_a_head_that_rose_since_the_breach_is_progress() {
    let risen = |millis| facts().with(|given| given.target.head_risen_at = ago(millis));
    risen(5 * MINUTE - 1).is_held_by(Guard::Progress);
    risen(5 * MINUTE).is_restarted();
}

#[test]
fn a_halted_chain_blocks_restarts() {
    let risen = |millis| facts().with(|given| given.chain.risen_at = ago(millis));
    // The head must rise after the breach, not at the same time.
    risen(5 * MINUTE).is_held_by(Guard::NetworkStalled);
    risen(11 * MINUTE).is_held_by(Guard::NetworkStalled);
    // The last blocks arrived after the first failed poll, and then the chain halted.
    risen(30 * SECOND + 1).is_held_by(Guard::NetworkStalled);
    risen(30 * SECOND).is_restarted();
    facts().with(|given| given.chain.known = false).is_held_by(Guard::NetworkStalled);
}

#[test]
fn the_chain_must_have_moved_since_the_oldest_breach() {
    let given = facts().with(|given| {
        let mut older = given.target.health.findings[0].clone();
        older.breach_since = ago(12 * MINUTE);
        given.target.health.findings.push(older);
        given.target.head_risen_at = ago(13 * MINUTE);
    });
    assert_eq!(given.as_facts().breach_since(), ago(12 * MINUTE));
    given.is_restarted();
}

#[test]
fn old_evidence_blocks_a_restart() {
    let seen = |millis| facts().with(|given| given.target.health.findings[0].observed_at = ago(millis));
    seen(30 * SECOND).is_restarted();
    seen(30 * SECOND + 1).is_held_by(Guard::Evidence);
}

#[test]
fn an_old_cache_blocks_a_restart() {
    facts().with(|given| given.own.cache_age = 60 * SECOND).is_restarted();
    facts().with(|given| given.own.cache_age = 60 * SECOND + 1).is_held_by(Guard::StaleCache);
}

#[test]
fn a_new_pod_is_not_restarted_during_warm_up() {
    let held = facts().pod(|pod| pod.age = 5 * MINUTE - 1).is_held_by(Guard::WarmUp);
    assert_eq!(held.until, Some(Mono(NOW + 1)));
    facts().pod(|pod| pod.age = 5 * MINUTE).is_restarted();
}

#[test]
fn a_target_whose_newest_sample_is_good_is_not_restarted() {
    let recovers = |clearing| facts().with(|given| given.target.health.findings[0].clearing = clearing);
    let held = recovers(true).is_held_by(Guard::Evidence);
    assert_eq!(held.why, "the target recovers: its newest sample is good");
    recovers(false).is_restarted();
}

/// After an outage of all targets, one is seen to recover before the others are observed again.
#[test]
fn evidence_from_an_outage_of_all_targets_does_not_count_after_it() {
    let others_healthy_since = |at| facts().with(|given| given.fleet.healthy_since = Some(at));
    others_healthy_since(ago(SECOND)).is_held_by(Guard::Evidence);
    others_healthy_since(ago(SECOND + 1)).is_restarted();
}

#[test]
/// All targets are unhealthy at once.
fn an_outage_of_all_targets_blocks_restarts() {
    let broken = |targets, unhealthy, unknown| {
        facts()
            .min_healthy(HealthyShare::Count(0))
            .of(targets)
            .unhealthy(unhealthy)
            .unknown(unknown)
            .healthy_others(0)
    };
    broken(3, 3, 0).is_held_by(Guard::TelemetryLost);
    broken(3, 2, 0).is_restarted();
    // An unknown target counts towards the outage.
    broken(3, 2, 1).is_held_by(Guard::TelemetryLost);
    // And so does a suspect one.
    broken(3, 2, 0).suspect(1).is_held_by(Guard::TelemetryLost);
    broken(3, 1, 0).suspect(1).is_restarted();
    // More than half are unknown.
    broken(5, 1, 3).is_held_by(Guard::TelemetryLost);
    // A recorded decision may contain any number.
    broken(3, 1, u32::MAX).suspect(1).is_held_by(Guard::TelemetryLost);
    broken(4, 1, 2).is_restarted();
    // Two targets are too few for a conclusion.
    broken(2, 2, 0).is_restarted();
    broken(1, 1, 0).is_restarted();
}

#[test]
fn min_healthy_51_percent_of_three_blocks_with_two_unhealthy() {
    facts().unhealthy(2).healthy_others(1).is_held_by(Guard::MinHealthy);
}

#[test]
fn min_healthy_one_of_three_restarts_one_at_a_time() {
    let two = facts().min_healthy(HealthyShare::Count(1)).unhealthy(2).healthy_others(1);
    two.is_restarted();
    let held = two.lock("cosmos", "policy-1", "gaia-1").is_held_by(Guard::MaxConcurrent);
    assert!(held.why.contains("gaia-1"), "{}", held.why);
}

// Percentages of small sets.
#[test]
fn one_target_of_a_small_set_can_always_be_restarted() {
    let required: Vec<_> = (1..=7).map(|n| required_healthy(HealthyShare::Percent(51), n)).collect();
    assert_eq!(required, [0, 1, 2, 3, 3, 4, 4]);
    for targets in 1..=7 {
        for percent in 0..=100 {
            let given =
                facts().of(targets).healthy_others(targets - 1).min_healthy(HealthyShare::Percent(percent));
            given.is_restarted();
        }
        // One fewer than required blocks the step.
        let required = required_healthy(HealthyShare::Percent(51), targets);
        if required > 0 {
            facts().of(targets).healthy_others(required).is_restarted();
            facts().of(targets).healthy_others(required - 1).is_held_by(Guard::MinHealthy);
        }
    }
    // An absolute number is not rounded.
    facts().min_healthy(HealthyShare::Count(3)).is_held_by(Guard::MinHealthy);
}

// A budget of 0 allows no action; it is not unlimited.
#[test]
fn an_empty_budget_means_no_automatic_action() {
    for budget in [&[(0, HOUR)][..], &[], &[(3, HOUR), (0, MINUTE)]] {
        let held = facts().budget(budget).is_held_by(Guard::Budget);
        assert_eq!(held.until, None);
    }
    let none_at_once = facts().with(|given| given.policy.limits.max_concurrent = 0);
    none_at_once.is_held_by(Guard::MaxConcurrent);
    let none_on_the_network = facts().with(|given| given.network.max_concurrent = 0);
    none_on_the_network.is_held_by(Guard::MaxConcurrent);
}

#[test]
fn a_budget_is_free_when_its_oldest_action_leaves_the_window() {
    let spent = |oldest| facts().budget(&[(2, HOUR)]).acted(oldest, false).acted(MINUTE, false);
    let held = spent(HOUR - SECOND).is_held_by(Guard::Budget);
    assert_eq!(held.until, Some(Mono(NOW + SECOND)));
    spent(HOUR).is_restarted();
    // Every window counts, and enough actions must leave it for one more to fit.
    let day = facts()
        .budget(&[(3, HOUR), (2, 24 * HOUR)])
        .acted(9 * HOUR, false)
        .acted(8 * HOUR, false)
        .acted(7 * HOUR, false);
    assert_eq!(day.is_held_by(Guard::Budget).until, Some(Mono(NOW + 16 * HOUR)));
}

#[test]
fn dry_runs_and_other_policies_have_budgets_of_their_own() {
    let mut given = facts().budget(&[(1, HOUR)]).acted(MINUTE, true);
    given.is_restarted();
    given.ledger.actions[0].simulated = false;
    given.ledger.actions[0].policy = "policy-2".into();
    given.is_restarted();
}

#[test]
fn a_dry_run_counts_only_dry_runs() {
    let dry = facts().mode(Mode::DryRun).budget(&[(2, HOUR)]);
    dry.is_restarted();
    dry.clone().acted(MINUTE, false).acted(MINUTE, false).is_restarted();
    dry.clone().acted(MINUTE, true).acted(MINUTE, true).is_held_by(Guard::Budget);
    let rested = dry.restarted(1, MINUTE);
    rested.is_held_by(Guard::Cooldown);
    rested.mode(Mode::Enforce).is_restarted();
}

/// Dry runs are used to evaluate a policy: no alert may be recorded before the last restart could have helped.
#[test]
fn a_dry_run_step_gets_the_time_of_a_real_one() {
    let within = facts().policy.escalation.restart.unwrap().within;
    let tried = |mode: Mode, ago: u64| {
        let attempts = facts().policy.escalation.restart.unwrap().attempts;
        facts().mode(mode).restarted(i32::try_from(attempts).unwrap(), ago)
    };
    let pages =
        |given: Given| matches!(given.decide(), Decision::Proposed(proposal) if proposal.step == Step::Page);
    assert_eq!(tried(Mode::DryRun, within - 1).refusal().guard, Guard::Cooldown);
    assert!(pages(tried(Mode::DryRun, within)));
    assert!(pages(tried(Mode::Enforce, 1)), "a real restart had its time before its lock was released");
}

#[test]
fn manual_requests_bypass_the_mode_and_the_cooldown_of_a_preset() {
    facts().mode(Mode::Observe).is_held_by(Guard::Mode);
    for mode in [Mode::Observe, Mode::DryRun] {
        let asked = facts().mode(mode).by_hand();
        assert!(!asked.as_facts().simulated());
        asked.is_restarted();
        asked.clone().budget(&[(0, HOUR)]).is_held_by(Guard::Budget);
        asked.clone().unhealthy(2).healthy_others(1).is_held_by(Guard::MinHealthy);
        asked.clone().pod(|pod| pod.ignored = true).is_held_by(Guard::NeverTouched);
        asked
            .clone()
            .with(|given| given.live.stop = Stop::Stopped("audit".into()))
            .is_held_by(Guard::EmergencyStop);
        asked.restarted(1, MINUTE).is_restarted();
    }
}

#[test]
fn protected_and_bare_pods_are_never_touched() {
    facts().pod(|pod| pod.ignored = true).is_held_by(Guard::NeverTouched);
    facts().pod(|pod| pod.controlled = false).is_held_by(Guard::NeverTouched);
    facts().pod(|pod| pod.protected = true).is_held_by(Guard::NeverTouched);
    facts().pod(|pod| pod.host_network = true).is_held_by(Guard::NeverTouched);
}

// Another pod has the name, maybe on another Kubernetes node.
#[test]
fn a_deleted_terminating_or_replaced_pod_is_not_the_target() {
    facts().with(|given| given.live.pod = PodFacts::Gone).is_held_by(Guard::Moved);
    facts().pod(|pod| pod.terminating = true).is_held_by(Guard::Moved);
    facts().pod(|pod| pod.uid = "pod-uid-2".into()).is_held_by(Guard::Moved);
}

// A crash loop.
#[test]
fn rollouts_bad_nodes_crash_loops_and_pauses_block_restarts() {
    facts()
        .with(|given| given.live.workload = WorkloadFacts::RollingOut("revision 4".into()))
        .is_held_by(Guard::Rollout);
    facts().with(|given| given.live.node = NodeFacts::Unfit("cordoned".into())).is_held_by(Guard::NodeUnfit);
    facts().pod(|pod| pod.crash_loop = true).is_held_by(Guard::CrashLoop);
    let paused = facts().with(|given| given.policy.limits.pause = vec!["audit".into(), "move".into()]);
    assert_eq!(paused.is_held_by(Guard::Paused).why, "paused: audit; move");
    facts().with(|given| given.own.schema_current = false).is_held_by(Guard::OldSchema);
}

#[test]
fn a_second_installation_on_a_network_is_a_conflict() {
    facts().with(|given| given.ledger.installation = "other/mainstay".into()).is_held_by(Guard::Conflict);
    facts().with(|given| given.ledger.installation = US.into()).is_restarted();
    facts().with(|given| given.network.allowed_namespaces = vec!["other".into()]).is_held_by(Guard::Conflict);
}

#[test]
fn max_concurrent_counts_per_policy_and_per_network() {
    let two = facts().with(|given| given.policy.limits.max_concurrent = 2);
    two.clone().lock("cosmos", "policy-1", "gaia-1").is_held_by(Guard::MaxConcurrent);
    let wide = two.with(|given| given.network.max_concurrent = 3);
    let one = wide.lock("cosmos", "policy-1", "gaia-1").lock("other", "policy-2", "gaia-2");
    one.is_restarted();
    one.lock("cosmos", "policy-1", "gaia-3").is_held_by(Guard::MaxConcurrent);
}

#[test]
fn a_slot_is_locked_for_all_policies_of_its_namespace() {
    let wide = facts().with(|given| {
        given.policy.limits.max_concurrent = 9;
        given.network.max_concurrent = 9;
    });
    wide.clone().lock("cosmos", "policy-2", SLOT).is_held_by(Guard::MaxConcurrent);
    wide.lock("other", "policy-3", SLOT).is_restarted();
}

#[test]
fn the_first_guard_is_the_refusal_and_all_are_listed() {
    let everything = facts()
        .mode(Mode::Observe)
        .budget(&[(0, HOUR)])
        .unhealthy(3)
        .healthy_others(0)
        .pod(|pod| {
            pod.ignored = true;
            pod.age = 0;
        })
        .with(|given| given.live.stop = Stop::Stopped("audit".into()));
    let refusal = everything.refusal();
    assert_eq!(refusal.guard, Guard::EmergencyStop);
    let held: Vec<_> =
        refusal.results.iter().filter(|result| result.held.is_some()).map(|result| result.guard).collect();
    assert_eq!(
        held,
        [
            Guard::EmergencyStop,
            Guard::Mode,
            Guard::NeverTouched,
            Guard::TelemetryLost,
            Guard::WarmUp,
            Guard::Budget,
            Guard::MinHealthy
        ]
    );
    assert!(refusal.results.is_sorted_by_key(|result| result.guard), "evaluated in the order of declaration");
}

#[test]
fn a_record_is_always_valid_json() {
    for (findings, length) in [(1, 80), (64, 400), (64, 40_000), (1, 200_000)] {
        let given = facts().with(|given| {
            let mut finding = given.target.health.findings[0].clone();
            finding.evidence = "é".repeat(length);
            let warning = |index| {
                let mut warning = finding.clone();
                warning.rule = format!("warning-{index}");
                warning.severity = Severity::Warning;
                warning
            };
            let warnings: Vec<_> = (1..findings).map(warning).collect();
            given.target.health.findings = vec![finding.clone()];
            given.target.health.findings.extend(warnings);
        });
        let Decision::Proposed(proposal) = given.decide() else { panic!("a restart is due") };
        assert!(proposal.record.len() <= 16_000 && proposal.evidence.len() <= 1024);
        let record: serde_json::Value = serde_json::from_str(&proposal.record).expect("whole JSON");
        assert_eq!(record["target"]["verdict"]["findings"][0]["rule"], "preset/stalled");
        let asked = all(&given.as_facts(), Step::Restart).len();
        assert_eq!(record["guards"].as_array().map(Vec::len), Some(asked));
    }
}
