//! Accounts for every guard: whether the simulation fails without it, or which test covers it instead.

use std::{fs, path::Path};

use mainstay_core::{
    plan::{Guard, testing::facts},
    policy::{Policy, StormLimit},
};
use mainstay_resources::HealthyShare;

use super::{
    cluster::FAULTS_END,
    faults::{FaultPlan, Span},
    run_with,
};
use crate::{policies::MINUTE, seeds::starting_with};

enum Coverage {
    /// Without the guard, the run of this seed violates the policy.
    Seed(u64),
    /// The name of its test. Either the simulation lacks its cause, or something else backs it up: preconditions of the API
    /// server (`Moved`), that a dry run changes nothing (`Mode`), that an action follows its decision quickly (`Evidence`).
    Test(&'static str),
}

/// Has no default, so that a new guard does not compile without an entry.
#[allow(clippy::match_same_arms, reason = "each guard has a seed of its own")]
const fn coverage(guard: Guard) -> Coverage {
    use Coverage::{Seed, Test};
    match guard {
        Guard::EmergencyStop => Seed(10),
        Guard::Paused => Seed(22),
        Guard::NeverTouched => Seed(7),
        Guard::Rollout => Seed(0),
        Guard::NodeUnfit => Seed(0),
        Guard::Window => Seed(0),
        Guard::TelemetryLost => Seed(38),
        Guard::Correlated => Seed(15),
        Guard::NetworkStalled => Seed(0),
        Guard::Unconfirmed => Seed(13),
        Guard::StaleCache => Seed(0),
        Guard::WarmUp => Seed(0),
        Guard::Progress => Seed(0),
        Guard::Exhausted => Seed(1),
        Guard::Cooldown => Seed(0),
        Guard::Budget => Seed(22),
        Guard::Storm => Seed(7),
        Guard::MinHealthy => Seed(32),
        Guard::MaxConcurrent => Seed(0),
        Guard::OldSchema => Test("fields_of_a_later_version_stay_and_let_no_action_begin"),
        Guard::Conflict => Test("a_second_installation_on_a_network_is_a_conflict"),
        Guard::Outranked => Test("conflict_and_outranked_name_the_other_policy"),
        Guard::Mode => Test("manual_requests_bypass_the_mode_and_the_cooldown_of_a_preset"),
        Guard::Approval => Test("mode_approve_blocks_steps_without_admission_control"),
        Guard::Moved => Test("a_deleted_terminating_or_replaced_pod_is_not_the_target"),
        Guard::CrashLoop => Test("rollouts_bad_nodes_crash_loops_and_pauses_block_restarts"),
        Guard::Cause => Test("causes_beyond_a_restart_block_it"),
        Guard::CronJob => Test("an_alert_is_sent_when_the_job_cannot_run"),
        Guard::Growth => Test("sudden_growth_of_the_selection_blocks_restarts"),
        Guard::Dependency => Test("a_relayer_waits_while_its_node_is_remediated"),
        Guard::Upgrading => Test("chain_upgrade_blocks_a_restart"),
        Guard::Diverged => Test("chain_split_blocks_a_restart"),
        Guard::Evidence => Test("old_evidence_blocks_a_restart"),
        Guard::HeavyBlock => Test("heavy_block_delays_the_restart"),
        Guard::Duty => Test("restart_of_a_needed_node_waits_for_the_proposal_of_a_validator_that_signs"),
        Guard::NeverAnswered => Test("pod_whose_port_has_never_answered_is_not_restarted"),
        Guard::Starting => Test("node_that_has_not_opened_its_port_since_its_start_is_not_restarted"),
        Guard::Rerouted => Test("a_re_routed_target_has_time_to_recover_before_a_restart"),
        Guard::Rotation => Test("the_last_pod_of_a_service_is_restarted_instead"),
        Guard::SigningKey => Test("a_pod_that_has_shown_voting_power_is_neither_moved_nor_resynced"),
        Guard::EphemeralData => Test("pod_with_data_on_an_empty_dir_is_paged_and_removed_only_with_consent"),
        Guard::Quorum => Test("member_that_takes_part_is_restarted_only_if_the_threshold_holds_without_it"),
        Guard::Precondition => Test("a_volume_at_its_largest_size_is_paged"),
        Guard::Failover => Test("an_alert_is_sent_once_when_a_failover_cannot_help"),
        Guard::Standby => Test("manifests_that_are_applied_again_stop_the_failover_and_are_paged"),
        Guard::LedgerFull => Test("a_full_ledger_refuses_steps_until_its_records_expire"),
        Guard::DisruptionBudget => Test("every_scenario_ends_in_the_expected_phase"),
        Guard::Withdrawn => Test("rejected_restart_is_not_proposed_again_for_an_hour"),
        Guard::Request => Test("manual_request_bypasses_the_mode_and_no_other_guard"),
    }
}

/// Makes a rare cause of the guard last, or tightens a limit that other guards nearly always hide.
fn provoke(guard: Guard, policy: &mut Policy, plan: &mut FaultPlan) {
    let long = Span(MINUTE, FAULTS_END);
    match (guard, &mut policy.escalation.restart) {
        (Guard::Rollout, _) => plan.rollout = long,
        (Guard::NodeUnfit, _) => plan.cordon = long,
        (Guard::NetworkStalled, _) => (plan.halt, policy.limits.min_healthy) = (long, HealthyShare::Count(0)),
        (Guard::Window, _) => plan.closed = long,
        (Guard::StaleCache, _) => plan.stale_cache = long,
        (Guard::WarmUp, _) => policy.limits.warm_up = 2 * MINUTE,
        (Guard::Cooldown, Some(restart)) => restart.cooldown = 2 * MINUTE,
        (Guard::Storm, _) => {
            policy.limits.storm = Some(StormLimit { targets: 1, per: MINUTE, cooldown: 2 * MINUTE });
        }
        _ => {}
    }
}

#[test]
#[ignore = "takes seconds"]
fn each_simulated_guard_prevents_a_violation() {
    let mut unnecessary = Vec::new();
    for &guard in Guard::ALL {
        let Coverage::Seed(known) = coverage(guard) else { continue };
        let violations = |seed, without| run_with(seed, without, |policy, plan| provoke(guard, policy, plan)).1;
        let found =
            starting_with(known, 1_000).find_map(|seed| Some((seed, violations(seed, Some(guard)).pop()?)));
        let Some((seed, violation)) = found else {
            unnecessary.push(guard);
            continue;
        };
        println!("without {}: seed {seed}: {violation}", guard.name());
        assert_eq!(violations(seed, None), [""; 0], "seed {seed} fails with {} too", guard.name());
    }
    assert!(unnecessary.is_empty(), "no run fails without {unnecessary:?}");
}

#[test]
fn tests_that_cover_the_other_guards_exist() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let sources = rust_sources(&repository.join("src")) + &rust_sources(&repository.join("tests"));
    let missing = Guard::ALL.iter().filter(|guard| match coverage(**guard) {
        Coverage::Test(name) => !sources.contains(&format!("fn {name}()")),
        Coverage::Seed(_) => false,
    });
    let missing: Vec<_> = missing.collect();
    assert!(
        missing.is_empty(),
        "the tests of {missing:?} were renamed or deleted: update `coverage` in {}",
        file!()
    );
}

/// The text of all Rust files at or below this path.
fn rust_sources(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| rust_sources(&entry.unwrap().path())).collect(),
        Err(_) if path.extension().is_some_and(|extension| extension == "rs") => fs::read_to_string(path).unwrap(),
        Err(_) => String::new(),
    }
}

#[test]
fn chain_upgrade_blocks_a_restart() {
    let upgrading = facts().with(|given| given.chain.upgrade = Some(("v20".into(), 9_000)));
    assert!(upgrading.is_held_by(Guard::Upgrading).why.contains("v20 at height 9000"));
}

#[test]
fn chain_split_blocks_a_restart() {
    let split = facts().with(|given| given.chain.split = true);
    assert!(split.is_held_by(Guard::Diverged).why.contains("different chains"));
}
