//! Failover of a signer under a model checker: two members, and two operator processes without a leader, with the functions
//! that production runs. Every order of their steps is tried, with processes killed and paused at any moment, writes lost
//! and late, volumes lost and rolled back, orphaned processes, pods deleted by force, and false telemetry.
//!
//! Each mutation breaks one rule of the protocol and expects a counterexample. Without them, a model that detects nothing
//! would pass, too.

mod happens;
mod launcher;
mod mistakes;
mod recovery;
mod simulation;
mod system;
mod world;

use std::{
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Instant,
};

use stateright::{Checker, HasDiscoveries, Model};

use mistakes::Mistake;
use system::System;
use world::{Restores, Scope};

/// The number of states in all checks of this process so far: all states, and unique ones.
static STATES: [AtomicUsize; 2] = [AtomicUsize::new(0), AtomicUsize::new(0)];

/// The limit of unique states for the checks of every build, so that they take seconds. Wide checks set `MODEL=wide`.
const MOST: usize = 2_000_000;

/// Adds the states of one check, and returns a line with them and the sum.
fn count<M: Model>(checker: &impl Checker<M>) -> String
where
    M::State: std::hash::Hash,
{
    let (tried, unique) = (checker.state_count(), checker.unique_state_count());
    let all = STATES[0].fetch_add(tried, Relaxed) + tried;
    let all_unique = STATES[1].fetch_add(unique, Relaxed) + unique;
    let wide = std::env::var("MODEL").is_ok_and(|model| model == "wide");
    assert!(wide || all_unique < MOST, "{all_unique} different states, too many for every build");
    format!("{tried} states, {unique} of them unique (in all {all}, {all_unique} of them unique)")
}

/// A breadth-first search finds the shortest counterexample, a depth-first one mostly finds any of them sooner.
#[derive(Clone, Copy)]
enum Search {
    Wide,
    Deep,
}

/// Checks a system, and returns the names of the properties that it violates.
fn broken(system: System, until: &HasDiscoveries, search: Search) -> Vec<&'static str> {
    let (name, began) = (system.to_string(), Instant::now());
    let reported = matches!(until, HasDiscoveries::All);
    let checker = system.checker().finish_when(until.clone());
    match search {
        Search::Wide => found(&name, began, &checker.threads(2).spawn_bfs().join(), reported),
        Search::Deep => found(&name, began, &checker.spawn_dfs().join(), reported),
    }
}

/// The violated properties. `reported`: prints the steps to each of them.
fn found(name: &str, began: Instant, checker: &impl Checker<System>, reported: bool) -> Vec<&'static str> {
    println!("{name}: {}, {} deep, {:.1} s", count(checker), checker.max_depth(), began.elapsed().as_secs_f64());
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
fn holds(scope: Scope) {
    is_sound(System::of(scope));
}

/// Signing also resumes from every reachable state.
fn recovers(scope: Scope) {
    is_sound(System { recovers: true, ..System::of(scope) });
}

fn is_sound(system: System) {
    assert_eq!(broken(system, &HasDiscoveries::All, Search::Wide), Vec::<&str>::new());
}

/// The mistake violates this property.
fn breaks(scope: Scope, mistake: Mistake, promise: &'static str) {
    let broken =
        broken(System { mistake, ..System::of(scope) }, &HasDiscoveries::AllOf([promise].into()), Search::Deep);
    assert!(broken.contains(&promise), "{mistake:?} violates {broken:?}");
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

// C01 to C03, C05, W03 to W05, W09, W10, A01, A08: two operator processes that are killed, late or paused, whose writes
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
    scopes.into_iter().for_each(holds);
}

#[test]
#[ignore = "wide: make model-failover"]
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
    scopes.into_iter().for_each(holds);
}

#[test]
fn signing_resumes_from_every_state() {
    let scopes = [
        FOREIGN,
        Scope { stops: 1, ..Scope::SMALL },
        Scope { shares: true, ..Scope::SMALL },
        Scope { slashes: true, ..Scope::SMALL },
    ];
    scopes.into_iter().for_each(recovers);
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_signing_resumes_from_every_state() {
    [DISKS, LATE, RESTARTS, Scope { twins: 1, ..Scope::SMALL }].into_iter().for_each(recovers);
}

// A16: a known limit. Only a signer that has seen a newer record notices that one was restored.
#[test]
fn known_limit_restored_record_is_unnoticed_by_a_new_signer() {
    let scope = Scope { restores: Restores::Record, ..RESTORED };
    breaks(scope, Mistake::None, system::ONCE);
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_restored_record_locks_out_signers_that_saw_a_newer_one() {
    holds(RESTORED);
}

#[test]
fn mutation_signing_is_never_locked_out() {
    breaks(RESTORED, Mistake::NeverLatches, system::ONCE);
}

// A process cannot detect that it is a copy.
#[test]
fn known_limit_process_restored_with_its_memory_signs_twice() {
    breaks(Scope { restores: Restores::Process, ..RESTORED }, Mistake::None, system::ONCE);
}

/// An operator adopts the restored record before any process reads it.
const ADOPTED: Scope = Scope { epochs: 3, restores: Restores::RecordThenAdopted, ..Scope::SMALL };

#[test]
#[ignore = "wide: make model-failover"]
fn wide_restored_record_is_safe_if_adopted_above_all_reserved_heights() {
    holds(ADOPTED);
}

#[test]
fn mutation_restored_record_is_adopted_at_the_head() {
    let system = System { mistake: Mistake::AdoptsAtTheHead, ..System::of(ADOPTED) };
    // A breadth-first search is faster here.
    assert!(broken(system, &HasDiscoveries::AllOf([system::ONCE].into()), Search::Wide).contains(&system::ONCE));
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_mutation_restored_record_is_adopted_a_window_above_the_head() {
    let system = System { mistake: Mistake::AdoptsAWindowAboveTheHead, ..System::of(ADOPTED) };
    assert!(broken(system, &HasDiscoveries::AllOf([system::ONCE].into()), Search::Wide).contains(&system::ONCE));
}

/// The chain needs the key, and an operator adopts it after the signer's pod has stopped.
const BURIED: Scope = Scope { epochs: 3, boots: 3, buries: true, ..Scope::SMALL };

#[test]
fn adoption_after_a_stopped_pod_signs_nothing_twice() {
    holds(Scope { boots: 2, ..BURIED });
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_adoption_after_a_stopped_pod_signs_nothing_twice() {
    [BURIED, Scope { writes: 1, slow_operators: true, disks: true, ..BURIED }].into_iter().for_each(holds);
}

#[test]
fn mutation_adoption_after_a_running_pod() {
    breaks(BURIED, Mistake::AdoptsAfterAPodThatRuns, system::ONCE);
}

#[test]
fn mutation_adoption_after_another_pod() {
    breaks(BURIED, Mistake::AdoptsAfterAnyPod, system::ONCE);
}

#[test]
fn mutation_floor_is_the_head_of_the_chain() {
    breaks(Scope::SMALL, Mistake::FloorFromTheHead, system::ONCE);
}

#[test]
fn mutation_signing_up_to_an_unconfirmed_ceiling() {
    breaks(LATE, Mistake::SignsUnconfirmed, system::ONCE);
}

#[test]
fn mutation_no_ceiling() {
    breaks(Scope::SMALL, Mistake::NoCeiling, system::ONCE);
}

#[test]
fn mutation_raise_without_the_precondition() {
    breaks(LATE, Mistake::RaisesBlindly, system::ONCE);
}

#[test]
fn mutation_floor_is_fixed_while_raises_are_allowed() {
    breaks(Scope::SMALL, Mistake::FloorWithRevoking, system::ONCE);
}

#[test]
fn mutation_raise_while_fenced() {
    breaks(Scope::SMALL, Mistake::RaisesWhileFenced, system::ONCE);
}

#[test]
fn mutation_lost_state_starts_at_the_floor() {
    breaks(Scope::SMALL, Mistake::StartsAtTheFloor, system::ONCE);
}

#[test]
fn mutation_rolled_back_state_is_trusted() {
    breaks(DISKS, Mistake::TrustsTheDisk, system::ONCE);
}

#[test]
fn mutation_no_boot_id() {
    breaks(Scope::SMALL, Mistake::NoBootId, system::ONCE);
}

#[test]
fn mutation_seal_is_written_before_signing_stops() {
    breaks(LATE, Mistake::SealsBeforeItIsSilent, system::ONCE);
}

#[test]
fn mutation_seal_is_below_the_floor() {
    breaks(RESTARTS, Mistake::SealsBelowTheFloor, system::ONCE);
    breaks(RESTARTS, Mistake::SealsBelowTheStart, system::ONCE);
}

#[test]
fn mutation_seal_is_ignored_after_lost_state() {
    breaks(FOREIGN, Mistake::IgnoresTheSeal, system::ONCE);
}

#[test]
fn mutation_foreign_signature_locks_out_one_signer_only() {
    breaks(FOREIGN, Mistake::ShutsOneGate, system::SHUT);
}

#[test]
fn mutation_another_content_at_the_same_height() {
    breaks(Scope::SMALL, Mistake::SignsAnotherContent, system::ONCE);
}

#[test]
fn mutation_ceiling_is_lowered_before_signing_stops() {
    breaks(STOPS, Mistake::LowersBeforeItIsSilent, system::ONCE);
}

#[test]
fn mutation_ceiling_is_lowered_below_the_start() {
    breaks(STOPS, Mistake::LowersBelowItsStart, system::ONCE);
}

#[test]
fn mutation_ceiling_is_lowered_without_the_precondition() {
    breaks(STOPS, Mistake::LowersBlindly, system::ONCE);
}

/// In memory the signer has stopped signing. The disk makes no difference: with a boot id of its own, no other process
/// relies on it.
#[test]
fn seal_that_never_reaches_the_disk_breaks_nothing() {
    let scope = Scope { disks: true, writes: 1, ..Scope::SMALL };
    let system = System { mistake: Mistake::SealsBeforeItIsDurable, ..System::of(scope) };
    assert_eq!(broken(system, &HasDiscoveries::All, Search::Wide), Vec::<&str>::new());
}
