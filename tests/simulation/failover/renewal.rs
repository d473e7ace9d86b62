//! Commits that renew a signer's heights. A commit may leave out any signature, and is shown to a process at any later time or
//! never. A node may request any height. What it cannot do is forge a commit: the two mutations that let it show why.

use super::{
    assert_recovers, assert_safe, assert_violates, mutations::Mutation, state::Scope, system::SIGNED_ONCE,
};

const RENEWED: Scope = Scope { heights: 3, renewal: 1, ..Scope::SMALL };
/// A running term gets its renewal, and is offered another one.
const INTRODUCED: Scope = Scope { offers: 2, ..RENEWED };
/// A person adopts the identity at the lowest floor, while its signer runs.
const ADOPTED: Scope = Scope { epochs: 3, adopts_at_once: true, ..RENEWED };
const RESTARTED: Scope = Scope { boots: 3, ..RENEWED };

#[test]
fn nothing_is_signed_twice() {
    [RENEWED, INTRODUCED, Scope { writes: 1, ..RENEWED }].into_iter().for_each(assert_safe);
}

#[test]
fn signing_resumes_from_every_state() {
    assert_recovers(RENEWED);
}

#[test]
#[ignore = "takes minutes"]
fn wide_nothing_is_signed_twice() {
    let scopes = [
        ADOPTED,
        RESTARTED,
        Scope { releases: true, stops: 1, ..RENEWED },
        Scope { heights: 4, renewal: 2, ..RENEWED },
        Scope { writes: 1, slow_operators: true, ..RESTARTED },
        Scope { disks: true, twins: 1, ..RENEWED },
    ];
    scopes.into_iter().for_each(assert_safe);
}

#[test]
fn mutation_signer_believes_its_node_about_a_commit() {
    assert_violates(RENEWED, Mutation::BelievesAnyCommit, SIGNED_ONCE);
}

#[test]
fn mutation_node_is_believed_about_an_absence() {
    assert_violates(RENEWED, Mutation::BelievesAnyAbsence, SIGNED_ONCE);
}

#[test]
fn mutation_signature_of_another_process_renews() {
    assert_violates(Scope { heights: 4, ..RENEWED }, Mutation::RenewsByAnySignature, SIGNED_ONCE);
}

#[test]
fn mutation_commits_renew_before_the_record_says_so() {
    assert_violates(INTRODUCED, Mutation::RenewsUnrecorded, SIGNED_ONCE);
}

#[test]
fn mutation_renewal_is_shortened_within_a_term() {
    assert_violates(INTRODUCED, Mutation::ShortensTheRenewal, SIGNED_ONCE);
}

#[test]
fn mutation_absence_is_one_commit_too_short() {
    assert_violates(Scope { renewal: 2, ..RENEWED }, Mutation::AcceptsAShortAbsence, SIGNED_ONCE);
}

#[test]
fn mutation_absence_ends_below_the_ceiling() {
    assert_violates(RENEWED, Mutation::EndsTheTermBelowTheCeiling, SIGNED_ONCE);
    assert_violates(RENEWED, Mutation::RestartsBelowTheCeiling, SIGNED_ONCE);
}

#[test]
fn mutation_frozen_ceiling_ends_a_renewal() {
    assert_violates(RENEWED, Mutation::IgnoresTheRenewal, SIGNED_ONCE);
}

#[test]
fn mutation_restarted_signer_begins_at_the_ceiling() {
    assert_violates(RENEWED, Mutation::RestartsWithoutAbsence, SIGNED_ONCE);
}

#[test]
fn mutation_restarted_signer_seals_before_the_absence() {
    assert_violates(RESTARTED, Mutation::SealsWithoutAbsence, SIGNED_ONCE);
}

#[test]
fn mutation_release_ends_a_renewal() {
    assert_violates(Scope { releases: true, ..RENEWED }, Mutation::ReleasesARenewal, SIGNED_ONCE);
}

#[test]
fn mutation_adoption_ends_a_renewal() {
    assert_violates(ADOPTED, Mutation::AdoptsWithoutAbsence, SIGNED_ONCE);
}
