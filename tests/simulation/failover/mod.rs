//! Failover of a signer under a model checker: two members, and two operator processes without a leader, with the functions
//! that production runs. Every order of their steps is tried, with processes killed and paused at any moment, writes lost
//! and late, volumes lost and rolled back, orphaned processes, pods deleted by force, and false telemetry.
//!
//! Each mutation breaks one rule of the protocol and expects a counterexample. Without them, a model that detects nothing
//! would pass, too.

mod commits;
mod launcher;
mod mutations;
mod randomized;
mod recovery;
mod renewal;
mod sites;
mod standby_grants;
mod state;
mod system;
mod transitions;
mod watermarks;

use std::time::Instant;

use stateright::{Checker, HasDiscoveries, Model};

use mutations::Mutation;
use state::{Restores, Scope};
use system::System;

fn count_states<M: Model>(checker: &impl Checker<M>) -> String
where
    M::State: std::hash::Hash,
{
    format!("{} states, {} of them unique", checker.state_count(), checker.unique_state_count())
}

/// A breadth-first search finds the shortest counterexample, a depth-first one mostly finds any of them sooner.
#[derive(Clone, Copy)]
enum Search {
    BreadthFirst,
    DepthFirst,
}

/// Checks a system, and returns the names of the properties that it violates.
fn violated_properties(system: System, until: &HasDiscoveries, search: Search) -> Vec<&'static str> {
    let (name, began) = (system.to_string(), Instant::now());
    let reported = matches!(until, HasDiscoveries::All);
    let checker = system.checker().finish_when(until.clone());
    match search {
        Search::BreadthFirst => report_violations(&name, began, &checker.threads(2).spawn_bfs().join(), reported),
        Search::DepthFirst => report_violations(&name, began, &checker.spawn_dfs().join(), reported),
    }
}

/// The violated properties. `reported`: prints the steps to each of them.
fn report_violations(
    name: &str,
    began: Instant,
    checker: &impl Checker<System>,
    reported: bool,
) -> Vec<&'static str> {
    println!(
        "{name}: {}, {} deep, {:.1} s",
        count_states(checker),
        checker.max_depth(),
        began.elapsed().as_secs_f64()
    );
    if reported {
        for (name, path) in checker.discoveries().into_iter().filter(|(name, _)| *name != system::HANDS_OVER) {
            println!("{name} is violated by {:#?}", path.into_actions());
        }
    }
    let mut found: Vec<_> = checker.discoveries().into_keys().collect();
    let moved = found.iter().position(|name| *name == system::HANDS_OVER).map(|index| found.remove(index));
    assert!(moved.is_some() || !found.is_empty(), "no member ever takes over: the model makes no progress");
    found.sort_unstable();
    found
}

/// Every reachable state has all properties.
fn assert_safe(scope: Scope) {
    assert_no_violation(System::of(scope));
}

/// Signing also resumes from every reachable state.
fn assert_recovers(scope: Scope) {
    assert_no_violation(System { recovers: true, ..System::of(scope) });
}

fn assert_no_violation(system: System) {
    assert_eq!(violated_properties(system, &HasDiscoveries::All, Search::BreadthFirst), Vec::<&str>::new());
}

/// The mutation violates this property.
fn assert_violates(scope: Scope, mutation: Mutation, property: &'static str) {
    let broken = violated_properties(
        System { mutation, ..System::of(scope) },
        &HasDiscoveries::AllOf([property].into()),
        Search::DepthFirst,
    );
    assert!(broken.contains(&property), "{mutation:?} violates {broken:?}");
}

/// Writes may arrive late.
const LATE: Scope = Scope { writes: 1, ..Scope::SMALL };
/// Several processes run in one pod, one after the other.
const RESTARTS: Scope = Scope { boots: 3, ..Scope::SMALL };
/// The state volume survives, or is lost or rolled back.
const DISKS: Scope = Scope { disks: true, losses: 1, ..Scope::SMALL };
/// A process is stopped gracefully.
const STOPS: Scope = Scope { stops: 1, boots: 3, writes: 1, ..Scope::SMALL };
/// A signer sees a signature that it did not make.
const FOREIGN: Scope = Scope { foreign: 1, ..Scope::SMALL };

/// The record or a process is restored from a backup; signers remember what they saw.
const RESTORED: Scope = Scope { disks: true, memory: true, restores: Restores::RecordThatAllKnow, ..Scope::SMALL };

// Two operator processes that are killed, late or paused, whose writes
// conflict or are accepted without an answer; a pod deleted by force; a lagging standby. Lost volumes and a third process
// are in the wide test.
#[test]
fn nothing_is_signed_twice() {
    let scopes = [
        Scope::SMALL,
        Scope { writes: 2, slow_operators: true, shares: true, ..Scope::SMALL },
        Scope { twins: 1, ..Scope::SMALL },
        Scope { steps: 2, ..Scope::SMALL },
        Scope { memory: true, ..Scope::SMALL },
        Scope { slashes: true, ..Scope::SMALL },
        Scope { disks: true, ..Scope::SMALL },
        Scope { stops: 1, ..Scope::SMALL },
    ];
    scopes.into_iter().for_each(assert_safe);
}

#[test]
#[ignore = "takes minutes"]
fn wide_nothing_is_signed_twice() {
    let scopes = [
        DISKS,
        STOPS,
        Scope { slashes: true, foreign: 1, stops: 1, ..Scope::SMALL },
        Scope { epochs: 3, boots: 3, ..Scope::SMALL },
        Scope { boots: 3, writes: 2, slow_operators: true, ..Scope::SMALL },
        Scope { epochs: 3, heights: 3, boots: 3, ..Scope::SMALL },
        Scope { epochs: 3, boots: 3, twins: 1, stops: 1, ..Scope::SMALL },
        Scope { heights: 3, window: 2, boots: 3, ..Scope::SMALL },
        Scope { heights: 4, window: 2, boots: 3, ..Scope::SMALL },
    ];
    scopes.into_iter().for_each(assert_safe);
}

#[test]
fn nothing_is_signed_twice_with_partial_views() {
    let sites = Scope { sites: true, ..Scope::SMALL };
    assert_recovers(sites);
    assert_safe(Scope { writes: 2, slow_operators: true, ..sites });
}

#[test]
fn signing_resumes_from_every_state() {
    let scopes = [
        FOREIGN,
        Scope { stops: 1, ..Scope::SMALL },
        Scope { shares: true, ..Scope::SMALL },
        Scope { slashes: true, ..Scope::SMALL },
    ];
    scopes.into_iter().for_each(assert_recovers);
}

#[test]
#[ignore = "takes minutes"]
fn wide_signing_resumes_from_every_state() {
    [DISKS, LATE, RESTARTS, Scope { twins: 1, ..Scope::SMALL }].into_iter().for_each(assert_recovers);
}

// Only a signer that has seen a newer record notices that one was restored.
#[test]
fn known_limit_restored_record_is_unnoticed_by_a_new_signer() {
    let scope = Scope { restores: Restores::Record, ..RESTORED };
    assert_violates(scope, Mutation::None, system::SIGNED_ONCE);
}

#[test]
#[ignore = "takes minutes"]
fn wide_restored_record_locks_out_signers_that_saw_a_newer_one() {
    assert_safe(RESTORED);
}

#[test]
fn mutation_signing_is_never_locked_out() {
    assert_violates(RESTORED, Mutation::NeverLocksOut, system::SIGNED_ONCE);
}

// A process cannot detect that it is a copy.
#[test]
fn known_limit_process_restored_with_its_memory_signs_twice() {
    assert_violates(Scope { restores: Restores::Process, ..RESTORED }, Mutation::None, system::SIGNED_ONCE);
}

/// An operator adopts the restored record before any process reads it.
const ADOPTED: Scope = Scope { epochs: 3, restores: Restores::RecordThenAdopted, ..Scope::SMALL };

#[test]
#[ignore = "takes minutes"]
fn wide_restored_record_is_safe_if_adopted_above_all_reserved_heights() {
    assert_safe(ADOPTED);
}

#[test]
fn mutation_restored_record_is_adopted_at_the_head() {
    let system = System { mutation: Mutation::AdoptsAtTheHead, ..System::of(ADOPTED) };
    // A breadth-first search is faster here.
    assert!(
        violated_properties(system, &HasDiscoveries::AllOf([system::SIGNED_ONCE].into()), Search::BreadthFirst)
            .contains(&system::SIGNED_ONCE)
    );
}

#[test]
#[ignore = "takes minutes"]
fn wide_mutation_restored_record_is_adopted_a_window_above_the_head() {
    let system = System { mutation: Mutation::AdoptsAWindowAboveTheHead, ..System::of(ADOPTED) };
    assert!(
        violated_properties(system, &HasDiscoveries::AllOf([system::SIGNED_ONCE].into()), Search::BreadthFirst)
            .contains(&system::SIGNED_ONCE)
    );
}

/// The chain needs the key, and an operator adopts it after the signer's pod has stopped.
const STOPPED_POD: Scope = Scope { epochs: 3, boots: 3, adopts_after_stop: true, ..Scope::SMALL };

#[test]
fn adoption_after_a_stopped_pod_signs_nothing_twice() {
    assert_safe(Scope { boots: 2, ..STOPPED_POD });
}

#[test]
#[ignore = "takes minutes"]
fn wide_adoption_after_a_stopped_pod_signs_nothing_twice() {
    [STOPPED_POD, Scope { writes: 1, slow_operators: true, disks: true, ..STOPPED_POD }]
        .into_iter()
        .for_each(assert_safe);
}

#[test]
fn mutation_adoption_after_a_running_pod() {
    assert_violates(STOPPED_POD, Mutation::AdoptsAfterAPodThatRuns, system::SIGNED_ONCE);
}

#[test]
fn mutation_adoption_after_another_pod() {
    assert_violates(STOPPED_POD, Mutation::AdoptsAfterAnyPod, system::SIGNED_ONCE);
}

#[test]
fn mutation_floor_is_the_head_of_the_chain() {
    assert_violates(Scope::SMALL, Mutation::FloorFromTheHead, system::SIGNED_ONCE);
}

#[test]
fn mutation_signing_up_to_an_unconfirmed_ceiling() {
    assert_violates(LATE, Mutation::SignsUnconfirmed, system::SIGNED_ONCE);
}

#[test]
fn mutation_no_ceiling() {
    assert_violates(Scope::SMALL, Mutation::NoCeiling, system::SIGNED_ONCE);
}

#[test]
fn mutation_raise_without_the_precondition() {
    assert_violates(LATE, Mutation::RaisesWithoutPrecondition, system::SIGNED_ONCE);
}

#[test]
fn mutation_floor_is_fixed_while_raises_are_allowed() {
    assert_violates(Scope::SMALL, Mutation::FloorWithRevoking, system::SIGNED_ONCE);
}

#[test]
fn mutation_raise_while_fenced() {
    assert_violates(Scope::SMALL, Mutation::RaisesWhileFenced, system::SIGNED_ONCE);
}

#[test]
fn mutation_lost_state_starts_at_the_floor() {
    assert_violates(Scope::SMALL, Mutation::StartsAtTheFloor, system::SIGNED_ONCE);
}

#[test]
fn mutation_rolled_back_state_is_trusted() {
    assert_violates(DISKS, Mutation::TrustsTheDisk, system::SIGNED_ONCE);
}

#[test]
fn mutation_no_boot_id() {
    assert_violates(Scope::SMALL, Mutation::NoBootId, system::SIGNED_ONCE);
}

#[test]
fn mutation_seal_is_written_before_signing_stops() {
    assert_violates(LATE, Mutation::SealsBeforeItIsSilent, system::SIGNED_ONCE);
}

#[test]
fn mutation_seal_is_below_the_floor() {
    assert_violates(RESTARTS, Mutation::SealsBelowTheFloor, system::SIGNED_ONCE);
    assert_violates(RESTARTS, Mutation::SealsBelowTheStart, system::SIGNED_ONCE);
}

#[test]
fn mutation_seal_is_ignored_after_lost_state() {
    assert_violates(FOREIGN, Mutation::IgnoresTheSeal, system::SIGNED_ONCE);
}

#[test]
fn mutation_foreign_signature_locks_out_one_signer_only() {
    assert_violates(FOREIGN, Mutation::LocksOutOneSignerOnly, system::DISABLED_KEY_IS_UNUSED);
}

#[test]
fn mutation_another_content_at_the_same_height() {
    assert_violates(Scope::SMALL, Mutation::SignsAnotherContent, system::SIGNED_ONCE);
}

#[test]
fn mutation_ceiling_is_lowered_before_signing_stops() {
    assert_violates(STOPS, Mutation::LowersBeforeItIsSilent, system::SIGNED_ONCE);
}

#[test]
fn mutation_ceiling_is_lowered_below_the_start() {
    assert_violates(STOPS, Mutation::LowersBelowItsStart, system::SIGNED_ONCE);
}

#[test]
fn mutation_ceiling_is_lowered_without_the_precondition() {
    assert_violates(STOPS, Mutation::LowersWithoutPrecondition, system::SIGNED_ONCE);
}

/// In memory the signer has stopped signing. The disk makes no difference: with a boot id of its own, no other process
/// relies on it.
#[test]
fn seal_that_never_reaches_the_disk_breaks_nothing() {
    let scope = Scope { disks: true, writes: 1, ..Scope::SMALL };
    let system = System { mutation: Mutation::SealsBeforeItIsDurable, ..System::of(scope) };
    assert_eq!(violated_properties(system, &HasDiscoveries::All, Search::BreadthFirst), Vec::<&str>::new());
}
