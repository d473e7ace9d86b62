//! Launchers, which keep signers apart by time and proof.

mod machine;
mod system;

use stateright::{Checker, HasDiscoveries, Model};

use system::{EXACT, Launchers, Mutation, NO_OVERLAP, TAKES_OVER};

fn never_overlap(system: Launchers) -> bool {
    let checker = system.checker();
    if system.mutation == Mutation::None {
        report_overlap(system, &checker.threads(2).spawn_bfs().join())
    } else {
        // Any counterexample will do.
        report_overlap(system, &checker.finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join())
    }
}

fn report_overlap(system: Launchers, checker: &impl Checker<Launchers>) -> bool {
    println!("{system:?}: {}", crate::failover::count_states(checker));
    let found = checker.discovery(NO_OVERLAP);
    let alone = found.is_none();
    if let Some(path) = found.filter(|_| system.mutation == Mutation::None) {
        println!("{NO_OVERLAP} is violated by {:#?}", path.into_actions());
    }
    assert!(!alone || checker.discovery(TAKES_OVER).is_some(), "no member ever takes over");
    alone
}

const TWO: Launchers =
    Launchers { mutation: Mutation::None, drift: 0, pace: EXACT, processes: 2, operators: 1, taints: None };

// A restarted operator process starts its wait again, and there may be two of them.
#[test]
fn two_commands_never_run_at_once() {
    assert!(never_overlap(TWO));
}

#[test]
#[ignore = "takes minutes"]
fn wide_two_commands_never_run_at_once() {
    assert!(never_overlap(Launchers { operators: 2, ..TWO }));
    assert!(never_overlap(Launchers { drift: 1, ..TWO }));
    assert!(never_overlap(Launchers { processes: 3, ..TWO }));
}

// The clocks of launchers and operator processes are too slow or too fast.
#[test]
#[ignore = "takes minutes"]
fn wide_two_commands_never_run_at_once_with_inexact_clocks() {
    for pace in [[2, 4], [4, 2], [2, 2], [4, 4]] {
        assert!(never_overlap(Launchers { pace, ..TWO }));
    }
}

fn assert_violates(system: Launchers, mutation: Mutation) {
    assert!(!never_overlap(Launchers { mutation, ..system }), "{mutation:?} violates nothing");
}

#[test]
fn mutation_wait_is_shorter_than_the_hold() {
    assert_violates(TWO, Mutation::WaitsOneLess);
}

#[test]
#[ignore = "takes seconds"]
fn mutation_wait_is_shorter_than_the_hold_and_the_drift() {
    assert_violates(Launchers { drift: 1, ..TWO }, Mutation::WaitsOneLess);
}

#[test]
#[ignore = "takes minutes"]
fn wide_mutation_wait_is_too_short_for_inexact_clocks() {
    assert_violates(Launchers { pace: [2, 4], ..TWO }, Mutation::WaitsOneLess);
}

#[test]
fn mutation_hold_is_counted_from_the_reply() {
    assert_violates(TWO, Mutation::CountsFromTheReply);
}

#[test]
fn mutation_forced_deletion_counts_as_proof() {
    assert_violates(TWO, Mutation::TakesForceDeleteForProof);
}

#[test]
fn mutation_seal_is_written_before_the_command_has_ended() {
    assert_violates(TWO, Mutation::SealsBeforeTheEnd);
}

#[test]
fn mutation_launcher_runs_again_after_its_seal() {
    assert_violates(TWO, Mutation::ComesBackAfterItsSeal);
}

#[test]
fn mutation_signer_is_identified_by_its_member_only() {
    assert_violates(Launchers { processes: 3, ..TWO }, Mutation::HolderByMember);
}

/// Two launchers, of which the first one's machine may be switched off. `tainted`: it is marked as off from the beginning.
const fn of_a_machine(tainted: bool) -> Launchers {
    Launchers { taints: Some(tainted), ..TWO }
}

#[test]
fn old_taint_never_leads_to_two_commands() {
    assert!(never_overlap(of_a_machine(true)));
}

#[test]
#[ignore = "takes minutes"]
fn wide_new_taint_never_leads_to_two_commands() {
    assert!(never_overlap(of_a_machine(false)));
}

#[test]
#[ignore = "takes minutes"]
fn wide_mutation_taint_counts_despite_a_renewed_lease() {
    assert_violates(of_a_machine(false), Mutation::IgnoresTheLease);
}

#[test]
#[ignore = "takes seconds"]
fn mutation_taint_counts_although_it_is_old() {
    assert_violates(of_a_machine(true), Mutation::TrustsAnOldTaint);
}

/// The API server shows no difference between the two.
#[test]
#[ignore = "takes minutes"]
fn wide_known_limit_paused_machine_is_marked_as_off() {
    assert_violates(of_a_machine(false), Mutation::TaintedWhileItStands);
}
