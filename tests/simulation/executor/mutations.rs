//! Mutation tests: the checks of `crashes` must find every mutation.

use super::{
    crashes::{every_crash, every_order, random_orders},
    performer::Mutation,
};

#[test]
fn every_mutation_is_detected() {
    let mutations = [
        Mutation::SkipsTheJournal,
        Mutation::IgnoresPreconditions,
        Mutation::SkipsTheLastCheck,
        Mutation::RetriesWithoutACheck,
        Mutation::TakesASecondLock,
        Mutation::KeepsTheLock,
        Mutation::RefundsAnAction,
        Mutation::NeverRefunds,
        Mutation::WritesWithoutPrecondition,
        Mutation::TrustsTheJournal,
        Mutation::TakesADryRunForALock,
        Mutation::InfersTheActionFromItsTime,
        Mutation::IgnoresTheMode,
        Mutation::AssumesApproval,
        Mutation::ForgetsTheStage,
        Mutation::SkipsAStoppedStage,
    ];
    let mut missed = Vec::new();
    for mutation in mutations {
        // The quickest search comes first.
        let caught = random_orders(mutation, 0..3_000).and_then(|_| every_crash(mutation));
        let caught = caught
            .and_then(|_| every_order(mutation, 12))
            .and_then(|_| random_orders(mutation, 3_000..60_000))
            .err();
        match caught {
            Some(how) => println!("{mutation:?}: {how}\n"),
            None => missed.push(mutation),
        }
    }
    assert!(missed.is_empty(), "not detected: {missed:?}");
}
