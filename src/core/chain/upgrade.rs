//! The planned upgrade according to most of the voters that report on upgrades.

use std::collections::BTreeMap;

use super::{Voter, quorum::ENOUGH_REFERENCES, vote::Vote};
use crate::signal::{Mono, Upgrade};

/// Height and name, or that there is none.
type Plan<'a> = Option<(u64, &'a str)>;

/// As for the head, a policy has one vote, and none beside enough references.
pub(super) fn planned<'a>(
    references: impl Iterator<Item = &'a Vote>,
    own: impl Iterator<Item = (&'a Voter, &'a Vote)>,
    now: Mono,
) -> Option<Upgrade> {
    let mut plans = BTreeMap::<Plan<'_>, usize>::new();
    for plan in references.filter_map(|vote| plan(vote, now)) {
        *plans.entry(plan).or_default() += 1;
    }
    if plans.values().sum::<usize>() < ENOUGH_REFERENCES {
        let mut policies = BTreeMap::<&str, BTreeMap<Plan<'_>, usize>>::new();
        for (voter, plan) in own.filter_map(|(voter, vote)| Some((voter, plan(vote, now)?))) {
            *policies.entry(&voter.policy).or_default().entry(plan).or_default() += 1;
        }
        for plan in policies.into_values().filter_map(most) {
            *plans.entry(plan).or_default() += 1;
        }
    }
    most(plans)?.map(|(height, name)| Upgrade { name: name.to_owned(), height })
}

fn plan(vote: &Vote, now: Mono) -> Option<Plan<'_>> {
    vote.upgrade(now).map(|plan| plan.as_ref().map(|plan| (plan.height, plan.name.as_str())))
}

/// On a tie a planned upgrade counts, because it blocks actions.
fn most(plans: BTreeMap<Plan<'_>, usize>) -> Option<Plan<'_>> {
    plans.into_iter().max_by_key(|(plan, votes)| (*votes, plan.is_some())).map(|(plan, _)| plan)
}
