//! The next upgrade by height, and the last: from the plan that most voters report, and from the Network.

use std::collections::BTreeMap;

use super::{Voter, quorum::ENOUGH_REFERENCES, vote::Vote};
use crate::{
    policy::{NetworkPlan, upgrade::Activation},
    signal::{Mono, Upgrade},
};

/// A plan that no voter reports on any more, or that an earlier process knew, is in doubt after this long (milliseconds).
const UNCONFIRMED_FOR: u64 = 60_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Upgrades {
    declared: Vec<Upgrade>,
    /// The chain's plan, and when voters last had it.
    reported: Option<(Upgrade, Mono)>,
    pub next: Option<Upgrade>,
    /// The last plan that the chain has reached.
    pub passed: Option<Upgrade>,
    is_restored: bool,
}

/// What the voters say about the chain's plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PlanVote<'a> {
    Unknown,
    NoPlan,
    Planned(&'a Upgrade),
}

impl Upgrades {
    pub fn adopt(&mut self, plan: &NetworkPlan) {
        let by_height = plan.scheduled().filter_map(|of| match of.activation {
            Activation::Height(height) => Some(Upgrade { name: of.name, height, halts: of.halts }),
            Activation::Time(_) => None,
        });
        self.declared = by_height.collect();
    }

    /// Whether the next one is only declared, and no plan of the chain.
    pub fn is_next_unplanned(&self) -> bool {
        let planned = self.reported.as_ref().map(|(plan, _)| plan.height);
        self.next.as_ref().is_some_and(|next| planned != Some(next.height))
    }

    /// Whether the next one is a plan that no voter can be asked about. It may have been changed or cancelled.
    pub fn is_next_unconfirmed(&self, now: Mono) -> bool {
        self.reported
            .as_ref()
            .is_some_and(|(plan, at)| self.next.as_ref() == Some(plan) && now.since(*at) > UNCONFIRMED_FOR)
    }

    /// Takes over what an earlier process knew, once.
    pub fn restore(&mut self, next: Option<Upgrade>, passed: Option<Upgrade>, now: Mono) {
        if !std::mem::replace(&mut self.is_restored, true) {
            let next = next.filter(|next| !self.declared.contains(next));
            self.reported = self.reported.take().or(next.map(|next| (next, now)));
            self.passed = self.passed.take().or(passed);
        }
    }

    /// `head`: by the quorum. `highest`: of any voter.
    pub fn note(&mut self, vote: PlanVote<'_>, head: Option<u64>, highest: Option<u64>, now: Mono) {
        if let PlanVote::Planned(plan) = vote {
            self.reported = Some((plan.clone(), now));
        }
        let is_over = |(plan, _): &mut (Upgrade, Mono)| match vote {
            _ if head > Some(plan.height) => true,
            // A missing answer cancels no plan.
            PlanVote::Planned(_) | PlanVote::Unknown => false,
            // A node drops the plan when it executes that block, and the next one may be long in coming.
            PlanVote::NoPlan => highest < Some(plan.height),
        };
        // One that ends below its height was cancelled.
        if let Some((plan, _)) = self.reported.take_if(is_over).filter(|(plan, _)| highest >= Some(plan.height))
            && self.passed.as_ref().is_none_or(|passed| passed.height < plan.height)
        {
            self.passed = Some(plan);
        }
        let reported = self.reported.as_ref().map(|(plan, _)| plan);
        let is_ahead = |of: &&Upgrade| head.map_or(self.next.as_ref() == Some(*of), |head| head <= of.height);
        let declared = self.declared.iter().filter(is_ahead);
        let declared = declared.filter(|of| reported.is_none_or(|plan| !plan.name.eq_ignore_ascii_case(&of.name)));
        self.next = reported.into_iter().chain(declared).min_by_key(|of| of.height).cloned();
    }
}

/// As for the head, a policy has one vote, and none beside enough references. A voter whose head is below `least` says
/// nothing about the present.
pub(super) fn count_plans<'a>(
    references: impl Iterator<Item = &'a Vote>,
    own: impl Iterator<Item = (&'a Voter, &'a Vote)>,
    least: Option<u64>,
    now: Mono,
) -> PlanVote<'a> {
    let plan = |vote: &'a Vote| vote.upgrade(now).filter(|_| vote.last_head() >= least).map(Option::as_ref);
    let mut plans = BTreeMap::new();
    for plan in references.filter_map(plan) {
        *plans.entry(plan).or_default() += 1;
    }
    if plans.values().sum::<usize>() < ENOUGH_REFERENCES {
        let mut policies = BTreeMap::<&str, BTreeMap<_, usize>>::new();
        for (voter, plan) in own.filter_map(|(voter, vote)| Some((voter, plan(vote)?))) {
            *policies.entry(&voter.policy).or_default().entry(plan).or_default() += 1;
        }
        for vote in policies.into_values().map(most) {
            let plan = if let PlanVote::Planned(plan) = vote { Some(plan) } else { None };
            *plans.entry(plan).or_default() += 1;
        }
    }
    most(plans)
}

/// On a tie a planned upgrade counts, because it blocks actions.
fn most(plans: BTreeMap<Option<&Upgrade>, usize>) -> PlanVote<'_> {
    let most = plans.into_iter().max_by_key(|(plan, votes)| (*votes, plan.is_some()));
    most.map_or(PlanVote::Unknown, |(plan, _)| plan.map_or(PlanVote::NoPlan, PlanVote::Planned))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn v2() -> Upgrade {
        Upgrade { name: "v2".into(), height: 100, halts: true }
    }

    /// The next and the last upgrade after a plan for height 100, and then this vote an hour later.
    fn after(vote: PlanVote<'_>, head: Option<u64>) -> (bool, bool) {
        let mut upgrades = Upgrades::default();
        upgrades.note(PlanVote::Planned(&v2()), Some(50), Some(50), Mono(0));
        upgrades.note(vote, head, head, Mono(3_600_000));
        (upgrades.next.is_some(), upgrades.passed.is_some())
    }

    #[test]
    fn plan_ends_when_it_is_passed_or_cancelled() {
        assert_eq!(after(PlanVote::Planned(&v2()), Some(100)), (true, false));
        assert_eq!(after(PlanVote::Planned(&v2()), Some(101)), (false, true), "a stale source");
        assert_eq!(after(PlanVote::NoPlan, Some(100)), (true, false), "the chain still stands");
        assert_eq!(after(PlanVote::NoPlan, Some(101)), (false, true));
        assert_eq!(after(PlanVote::NoPlan, Some(80)), (false, false), "cancelled");
    }

    #[test]
    fn plan_that_cannot_be_read_stays_as_unconfirmed() {
        let mut upgrades = Upgrades::default();
        upgrades.note(PlanVote::Planned(&v2()), Some(50), Some(50), Mono(0));
        assert!(!upgrades.is_next_unconfirmed(Mono(UNCONFIRMED_FOR)));
        upgrades.note(PlanVote::Unknown, Some(80), Some(80), Mono(3_600_000));
        assert!(upgrades.is_next_unconfirmed(Mono(3_600_000)));
    }

    #[test]
    fn plan_outlasts_its_sources_at_the_height_and_the_process() {
        assert_eq!(after(PlanVote::Unknown, Some(100)), (true, false));
        assert_eq!(after(PlanVote::Unknown, None), (true, false));
        let mut upgrades = Upgrades::default();
        upgrades.restore(Some(v2()), None, Mono(0));
        upgrades.note(PlanVote::Unknown, Some(120), Some(120), Mono(1));
        upgrades.restore(Some(v2()), None, Mono(2));
        assert_eq!((upgrades.reported, upgrades.passed), (None, Some(v2())));
    }
}
