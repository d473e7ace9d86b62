//! Model checking of the ledger protocol: two operators that both believe to be the leader use the functions of production.
//! Every order of their steps is tried, with crashes at every step, lost answers, and one request that arrives late.
//!
//! Every mutation must lead to a counterexample; otherwise the model would prove nothing.

mod system;

use mainstay_core::plan::Step;
use stateright::{Checker, Model};

use system::{Mutation, System};

/// Checks a system completely, and returns the names of the properties that it violates.
fn violated_properties(system: System) -> Vec<&'static str> {
    let (name, began) =
        (format!("{:?} {:?} {:?}", system.step, system.mutation, system.limits), std::time::Instant::now());
    let checker = system.checker().threads(2).spawn_bfs().join();
    println!(
        "{name}: {} states, {} of them unique, {:.1} s",
        checker.state_count(),
        checker.unique_state_count(),
        began.elapsed().as_secs_f64()
    );
    let mut found: Vec<_> = checker.discoveries().into_keys().collect();
    let healed = found.iter().position(|name| *name == system::HEALS).map(|index| found.remove(index));
    assert!(healed.is_some() || !found.is_empty(), "no target is ever repaired: the model makes no progress");
    found.sort_unstable();
    found
}

// Two operators that act, one that lost its lease before its write, and one that was suspended.
#[test]
fn two_operators_never_exceed_a_limit() {
    let mut systems = vec![System::one_at_a_time(), System::one_action(), System::two_on_one()];
    if std::env::var("MODEL").is_ok_and(|how| how == "wide") {
        let of_restarts = std::mem::take(&mut systems);
        for step in Step::ALL {
            systems.extend(of_restarts.iter().map(|system| system.clone().with_step(step)));
        }
        systems.push(System::wide());
    }
    for system in systems {
        assert_eq!(violated_properties(system), Vec::<&str>::new());
    }
}

#[test]
fn two_operators_keep_a_written_limit_after_a_trial() {
    for system in [System::one_at_a_time(), System::one_action()] {
        assert_eq!(violated_properties(system.after_a_trial()), Vec::<&str>::new());
    }
}

#[test]
fn mutation_a_written_limit_taken_for_that_of_the_preset() {
    for (system, property) in
        [(System::one_at_a_time(), system::CONCURRENCY), (System::one_action(), system::BUDGET)]
    {
        let mut system = system.after_a_trial();
        system.policy.written = mainstay_core::policy::Written::default();
        assert_violates(system, Mutation::None, property);
    }
}

#[test]
fn every_step_survives_crashes_and_the_emergency_stop_at_every_stage() {
    for step in Step::ALL {
        assert_eq!(violated_properties(System::alone().with_step(step)), Vec::<&str>::new(), "{step:?}");
    }
}

/// Checks that a mutation violates this property.
fn assert_violates(system: System, mutation: Mutation, property: &str) {
    let broken = violated_properties(System { mutation, ..system });
    assert!(broken.contains(&property), "{mutation:?} breaks {broken:?}");
}

#[test]
#[ignore = "takes half a minute"]
fn mutation_a_ledger_without_compare_and_swap() {
    assert_violates(System::one_at_a_time(), Mutation::WritesTheLedgerBlindly, system::CONCURRENCY);
    assert_violates(System::one_action(), Mutation::WritesTheLedgerBlindly, system::BUDGET);
}

#[test]
#[ignore = "takes seconds"]
fn mutation_a_journal_without_compare_and_swap() {
    assert_violates(System::two_on_one(), Mutation::WritesTheJournalBlindly, system::JOURNAL_IS_TRUE);
}

#[test]
#[ignore = "takes seconds"]
fn mutation_an_unknown_outcome_taken_for_a_refusal() {
    assert_violates(System::one_at_a_time(), Mutation::TakesUnknownForRefused, system::JOURNAL_IS_TRUE);
}

#[test]
#[ignore = "takes seconds"]
fn mutation_a_budget_given_back_after_the_act() {
    assert_violates(System::one_action(), Mutation::GivesTheBudgetBack, system::BUDGET);
}

#[test]
#[ignore = "takes half a minute"]
fn mutation_a_lock_released_on_its_deadline_alone() {
    assert_violates(System::one_at_a_time(), Mutation::ReclaimsOnTheDeadline, system::CONCURRENCY);
}

#[test]
fn mutation_no_lock_at_all() {
    assert_violates(System::one_at_a_time(), Mutation::TakesNoLock, system::CONCURRENCY);
}

#[test]
fn mutation_a_stage_forgotten_in_a_crash() {
    assert_violates(System::alone().with_step(Step::Standby), Mutation::ForgetsTheStage, system::WHOLE);
}
