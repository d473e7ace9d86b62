//! Mutations: without one part of the protocol something is signed twice, and the oracle detects it.

use super::{Play, run, setting::Flaw};
use crate::failover::mistakes::Mistake;

/// The number of runs in which it must happen.
const WITHIN: u64 = 5_000;

fn missed(flaw: Flaw) {
    let found = (0..WITHIN).find(|seed| run(*seed, Play::All(flaw), false).0.oracle.conflicts > 0);
    println!("{flaw:?}: seed {found:?} signs twice");
    assert!(found.is_some(), "in {WITHIN} runs nothing is signed twice because of {flaw:?}");
}

#[test]
fn mutation_simulated_floor_is_the_head() {
    missed(Flaw::Of(Mistake::FloorFromTheHead));
}

#[test]
fn mutation_simulated_no_ceiling() {
    missed(Flaw::Of(Mistake::NoCeiling));
}

#[test]
fn mutation_simulated_unconfirmed_ceiling() {
    missed(Flaw::Of(Mistake::SignsUnconfirmed));
}

// A01.
#[test]
fn mutation_simulated_raise_without_the_precondition() {
    missed(Flaw::Of(Mistake::RaisesBlindly));
}

#[test]
fn mutation_simulated_floor_is_fixed_while_raises_are_allowed() {
    missed(Flaw::Of(Mistake::FloorWithRevoking));
}

#[test]
#[ignore = "rare: make simulate-failover"]
fn mutation_simulated_raise_while_fenced() {
    missed(Flaw::Of(Mistake::RaisesWhileFenced));
}

// W10.
#[test]
fn mutation_simulated_lost_state_starts_at_the_floor() {
    missed(Flaw::Of(Mistake::StartsAtTheFloor));
}

#[test]
fn mutation_simulated_rolled_back_state_is_trusted() {
    missed(Flaw::Of(Mistake::TrustsTheDisk));
}

#[test]
fn mutation_simulated_no_boot_id() {
    missed(Flaw::Of(Mistake::NoBootId));
}

#[test]
fn mutation_simulated_seal_is_written_before_signing_stops() {
    missed(Flaw::Of(Mistake::SealsBeforeItIsSilent));
}

#[test]
fn mutation_simulated_seal_is_below_the_floor() {
    missed(Flaw::Of(Mistake::SealsBelowTheFloor));
}

#[test]
fn mutation_simulated_seal_is_below_the_start() {
    missed(Flaw::Of(Mistake::SealsBelowTheStart));
}

#[test]
fn mutation_simulated_seal_is_ignored() {
    missed(Flaw::Of(Mistake::IgnoresTheSeal));
}

#[test]
fn mutation_simulated_another_content() {
    missed(Flaw::Of(Mistake::SignsAnotherContent));
}

#[test]
#[ignore = "rare: make simulate-failover"]
fn mutation_simulated_ceiling_is_lowered_before_signing_stops() {
    missed(Flaw::Of(Mistake::LowersBeforeItIsSilent));
}

#[test]
#[ignore = "rare: make simulate-failover"]
fn mutation_simulated_ceiling_is_lowered_below_the_start() {
    missed(Flaw::Of(Mistake::LowersBelowItsStart));
}

#[test]
fn mutation_simulated_ceiling_is_lowered_without_the_precondition() {
    missed(Flaw::Of(Mistake::LowersBlindly));
}

// A16: safe only if an operator adopts the identity.
#[test]
fn mutation_simulated_restored_record_is_not_adopted() {
    missed(Flaw::NoAdoption);
}

#[test]
fn mutation_simulated_restored_record_is_adopted_at_the_head() {
    missed(Flaw::AdoptsAtTheHead);
}

// C06.
#[test]
fn mutation_simulated_clocks_count_as_exact() {
    missed(Flaw::ExactClocks);
}

#[test]
fn mutation_simulated_no_wait() {
    missed(Flaw::NeverWaits);
}

#[test]
#[ignore = "rare: make simulate-failover"]
fn mutation_simulated_hold_is_counted_from_the_reply() {
    missed(Flaw::CountsFromTheReply);
}

// W05.
#[test]
fn mutation_simulated_forced_deletion_counts_as_proof() {
    missed(Flaw::TakesForceDeleteForProof);
}

// W03.
#[test]
fn mutation_simulated_silence_counts_as_proof() {
    missed(Flaw::TakesSilenceForProof);
}

#[test]
fn mutation_simulated_signer_is_identified_by_its_member_only() {
    missed(Flaw::HolderByMember);
}

// A12, and why only quorum reads are used: an answer from a cache locks signing out, but nothing is signed twice.
#[test]
fn cached_read_locks_signing_out_and_signs_nothing_twice() {
    let mut shut = 0;
    for seed in 0..100 {
        let (run, _) = run(seed, Play::All(Flaw::ReadsFromACache), false);
        assert_eq!(run.oracle.conflicts, 0, "seed {seed}");
        assert!(run.oracle.wrong.iter().all(|wrong| wrong.contains("locked out")), "{:?}", run.oracle.wrong);
        shut += u64::from(!run.oracle.wrong.is_empty());
    }
    assert!(shut > 0, "no signer noticed");
}
