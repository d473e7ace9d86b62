//! Launchers, which keep signers apart by time and proof.

mod machine;
mod system;

use stateright::{Checker, HasDiscoveries, Model};

use system::{ALONE, EXACT, Launchers, Mistake, TAKES_OVER};

fn check(system: Launchers) -> bool {
    let checker = system.checker();
    if system.mistake == Mistake::None {
        alone(system, &checker.threads(2).spawn_bfs().join())
    } else {
        // Any counterexample will do.
        alone(system, &checker.finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join())
    }
}

fn alone(system: Launchers, checker: &impl Checker<Launchers>) -> bool {
    println!("{system:?}: {}", crate::failover::count(checker));
    let found = checker.discovery(ALONE);
    let alone = found.is_none();
    if let Some(path) = found.filter(|_| system.mistake == Mistake::None) {
        println!("{ALONE} is violated by {:#?}", path.into_actions());
    }
    assert!(!alone || checker.discovery(TAKES_OVER).is_some(), "no member ever takes over");
    alone
}

const TWO: Launchers =
    Launchers { mistake: Mistake::None, drift: 0, pace: EXACT, processes: 2, operators: 1, taints: None };

// C01, C03, C04: a restarted operator process starts its wait again, and there may be two of them.
#[test]
fn two_commands_never_run_at_once() {
    assert!(check(TWO));
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_two_commands_never_run_at_once() {
    assert!(check(Launchers { operators: 2, ..TWO }));
    assert!(check(Launchers { drift: 1, ..TWO }));
    assert!(check(Launchers { processes: 3, ..TWO }));
}

// C06: the clocks of launchers and operator processes are too slow or too fast.
#[test]
#[ignore = "wide: make model-failover"]
fn wide_two_commands_never_run_at_once_with_inexact_clocks() {
    for pace in [[2, 4], [4, 2], [2, 2], [4, 4]] {
        assert!(check(Launchers { pace, ..TWO }));
    }
}

fn breaks(system: Launchers, mistake: Mistake) {
    assert!(!check(Launchers { mistake, ..system }), "{mistake:?} violates nothing");
}

#[test]
fn mutation_wait_is_shorter_than_the_hold() {
    breaks(TWO, Mistake::WaitsOneLess);
}

// C06.
#[test]
fn mutation_wait_is_shorter_than_the_hold_and_the_drift() {
    breaks(Launchers { drift: 1, ..TWO }, Mistake::WaitsOneLess);
}

// C06.
#[test]
#[ignore = "wide: make model-failover"]
fn wide_mutation_wait_is_too_short_for_inexact_clocks() {
    breaks(Launchers { pace: [2, 4], ..TWO }, Mistake::WaitsOneLess);
}

#[test]
fn mutation_hold_is_counted_from_the_reply() {
    breaks(TWO, Mistake::CountsFromTheReply);
}

// W05.
#[test]
fn mutation_forced_deletion_counts_as_proof() {
    breaks(TWO, Mistake::TakesForceDeleteForProof);
}

#[test]
fn mutation_seal_is_written_before_the_command_has_ended() {
    breaks(TWO, Mistake::SealsBeforeTheEnd);
}

#[test]
fn mutation_launcher_runs_again_after_its_seal() {
    breaks(TWO, Mistake::ComesBackAfterItsSeal);
}

#[test]
fn mutation_signer_is_identified_by_its_member_only() {
    breaks(Launchers { processes: 3, ..TWO }, Mistake::HolderByMember);
}

/// Two launchers, of which the first one's machine may be switched off. `tainted`: it is marked as off from the beginning.
const fn of_a_machine(tainted: bool) -> Launchers {
    Launchers { taints: Some(tainted), ..TWO }
}

#[test]
fn old_taint_never_leads_to_two_commands() {
    assert!(check(of_a_machine(true)));
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_new_taint_never_leads_to_two_commands() {
    assert!(check(of_a_machine(false)));
}

#[test]
#[ignore = "wide: make model-failover"]
fn wide_mutation_taint_counts_despite_a_renewed_lease() {
    breaks(of_a_machine(false), Mistake::IgnoresTheLease);
}

#[test]
fn mutation_taint_counts_although_it_is_old() {
    breaks(of_a_machine(true), Mistake::TrustsAnOldTaint);
}

/// The API server shows no difference between the two.
#[test]
#[ignore = "wide: make model-failover"]
fn wide_known_limit_paused_machine_is_marked_as_off() {
    breaks(of_a_machine(false), Mistake::TaintedWhileItStands);
}
