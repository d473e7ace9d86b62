//! Several policies on one pod.

use mainstay_resources::policy::Mode;

use crate::plan::{
    Guard,
    testing::{Given, SLOT, facts},
};

fn rivals(names: &[&str], tied: bool) -> Given {
    facts().with(|given| {
        given.target.rivals = names.iter().map(ToString::to_string).collect();
        given.target.contested = tied;
    })
}

#[test]
fn conflict_and_outranked_name_the_other_policy() {
    let tie = rivals(&["cosmos/other"], true).is_held_by(Guard::Conflict).why;
    assert!(tie.contains("policy cosmos/other acts on this pod with the same priority (0)"), "{tie}");
    assert!(tie.contains("higher spec.priority"), "{tie}");
    let lower = rivals(&["cosmos/other"], false).is_held_by(Guard::Outranked).why;
    assert_eq!(lower, "policy cosmos/other acts on this pod, with a higher priority than this policy's 0");
    let many = rivals(&["n/a", "n/b", "n/c", "n/d"], true).is_held_by(Guard::Conflict).why;
    assert!(many.starts_with("policies n/a, n/d and 2 more act on this pod"), "{many}");
}

#[test]
fn manual_requests_must_name_the_policy_that_acts() {
    for mode in [Mode::Observe, Mode::DryRun] {
        let why = rivals(&["cosmos/other"], false).mode(mode).by_hand().is_held_by(Guard::Conflict).why;
        assert!(why.contains("make the request for the policy that acts"), "{why}");
    }
}

#[test]
fn a_dry_run_ignores_locks_of_other_policies_on_its_pod() {
    facts().mode(Mode::DryRun).lock("cosmos", "another", SLOT).is_restarted();
    facts().lock("cosmos", "another", SLOT).is_held_by(Guard::MaxConcurrent);
    // A lock on another pod would block the real step too.
    facts().mode(Mode::DryRun).lock("cosmos", "another", "gaia-1").is_held_by(Guard::MaxConcurrent);
}
