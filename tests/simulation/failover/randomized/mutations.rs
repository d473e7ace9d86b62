//! Mutations: without one part of the protocol something is signed twice, and the oracle detects it.

use super::{Scenario, parameters::Flaw, run};
use crate::{failover::mutations::Mutation, seeds::starting_with};

/// The number of runs in which it must happen.
const WITHIN: u64 = 100_000;

fn assert_signs_twice(flaw: Flaw, known_seed: u64) {
    let found = starting_with(known_seed, WITHIN)
        .find(|seed| run(*seed, Scenario::All(flaw), false).0.oracle.conflicts > 0);
    println!("{flaw:?}: seed {found:?} signs twice");
    assert!(found.is_some(), "in {WITHIN} runs nothing is signed twice because of {flaw:?}");
}

#[test]
fn floor_is_the_head() {
    assert_signs_twice(Flaw::Of(Mutation::FloorFromTheHead), 8);
}

#[test]
fn no_ceiling() {
    assert_signs_twice(Flaw::Of(Mutation::NoCeiling), 13);
}

#[test]
fn unconfirmed_ceiling() {
    assert_signs_twice(Flaw::Of(Mutation::SignsUnconfirmed), 80);
}

#[test]
fn raise_without_the_precondition() {
    assert_signs_twice(Flaw::Of(Mutation::RaisesWithoutPrecondition), 395);
}

#[test]
fn floor_is_fixed_while_raises_are_allowed() {
    assert_signs_twice(Flaw::Of(Mutation::FloorWithRevoking), 39);
}

#[test]
fn raise_while_fenced() {
    assert_signs_twice(Flaw::Of(Mutation::RaisesWhileFenced), 130);
}

#[test]
fn lost_state_starts_at_the_floor() {
    assert_signs_twice(Flaw::Of(Mutation::StartsAtTheFloor), 41);
}

#[test]
fn rolled_back_state_is_trusted() {
    assert_signs_twice(Flaw::Of(Mutation::TrustsTheDisk), 51);
}

#[test]
fn no_boot_id() {
    assert_signs_twice(Flaw::Of(Mutation::NoBootId), 13);
}

#[test]
fn seal_is_written_before_signing_stops() {
    assert_signs_twice(Flaw::Of(Mutation::SealsBeforeItIsSilent), 6);
}

#[test]
fn seal_is_below_the_floor() {
    assert_signs_twice(Flaw::Of(Mutation::SealsBelowTheFloor), 101);
}

#[test]
fn seal_is_below_the_start() {
    assert_signs_twice(Flaw::Of(Mutation::SealsBelowTheStart), 274);
}

#[test]
fn seal_is_ignored() {
    assert_signs_twice(Flaw::Of(Mutation::IgnoresTheSeal), 250);
}

#[test]
fn another_content() {
    assert_signs_twice(Flaw::Of(Mutation::SignsAnotherContent), 0);
}

#[test]
fn ceiling_is_lowered_before_signing_stops() {
    assert_signs_twice(Flaw::Of(Mutation::LowersBeforeItIsSilent), 1245);
}

#[test]
#[ignore = "takes minutes"]
fn rare_ceiling_is_lowered_below_the_start() {
    assert_signs_twice(Flaw::Of(Mutation::LowersBelowItsStart), 0);
}

#[test]
fn ceiling_is_lowered_without_the_precondition() {
    assert_signs_twice(Flaw::Of(Mutation::LowersWithoutPrecondition), 502);
}

// Safe only if an operator adopts the identity.
#[test]
fn restored_record_is_not_adopted() {
    assert_signs_twice(Flaw::NoAdoption, 276);
}

#[test]
fn restored_record_is_adopted_at_the_head() {
    assert_signs_twice(Flaw::AdoptsAtTheHead, 67);
}

#[test]
fn clocks_count_as_exact() {
    assert_signs_twice(Flaw::ExactClocks, 528);
}

#[test]
fn no_wait() {
    assert_signs_twice(Flaw::NeverWaits, 3);
}

#[test]
#[ignore = "takes minutes"]
fn rare_hold_is_counted_from_the_reply() {
    assert_signs_twice(Flaw::CountsFromTheReply, 0);
}

#[test]
fn forced_deletion_counts_as_proof() {
    assert_signs_twice(Flaw::TakesForceDeleteForProof, 1);
}

#[test]
fn silence_counts_as_proof() {
    assert_signs_twice(Flaw::TakesSilenceForProof, 10);
}

#[test]
fn signer_is_identified_by_its_member_only() {
    assert_signs_twice(Flaw::HolderByMember, 0);
}

// Why only quorum reads are used: an answer from a cache locks signing out, but nothing is signed twice.
#[test]
fn cached_read_locks_signing_out_and_signs_nothing_twice() {
    let mut shut = 0;
    for seed in 0..100 {
        let (run, _) = run(seed, Scenario::All(Flaw::ReadsFromACache), false);
        assert_eq!(run.oracle.conflicts, 0, "seed {seed}");
        assert!(
            run.oracle.violations.iter().all(|violations| violations.contains("locked out")),
            "{:?}",
            run.oracle.violations
        );
        shut += u64::from(!run.oracle.violations.is_empty());
    }
    assert!(shut > 0, "no signer noticed");
}
