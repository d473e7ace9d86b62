//! Pods of a large policy leave or rejoin their Services together, under the remediation and the lock of one of them. One by
//! one, each would take a second and ten writes.

use mainstay_resources::policy::Mode;

use super::{
    DecisionContext, Step,
    escalation::{is_to_rejoin, next_steps},
    guards::all,
};
use crate::{
    facts::{Live, PodFacts},
    pod::Services,
    policy::RerouteStep,
    snapshot::Target,
};

/// The fewest targets of a large policy.
pub const LARGE_POLICY: u32 = 10;
/// As in the schema of `status.otherPods`.
pub const LARGEST_BATCH: u32 = 256;

impl DecisionContext<'_> {
    /// How many other pods may share the step of a target, whose Services `live` has.
    pub fn limit_batch(&self, step: Step, first: &Target, live: &Live) -> usize {
        let (facts, PodFacts::Present(pod)) = (self.facts(first, live), &live.pod) else { return 0 };
        let Services::Read(services) = &pod.rotation.services else { return 0 };
        // The ledger counts the attempts of the first pod only.
        let is_unlimited =
            facts.policy.escalation.reroute.is_some_and(|reroute| reroute.attempts == RerouteStep::UNLIMITED);
        if facts.fleet.targets < LARGE_POLICY
            || facts.policy.mode != Mode::Enforce
            || first.facts.by_hand
            || !is_unlimited
        {
            return 0;
        }
        let room = match step {
            // Half of the ready pods stay, so that no Service is emptied even if its endpoints lag behind.
            Step::Reroute => services.iter().map(|service| service.others / 2).min().unwrap_or(0),
            Step::Rejoin => LARGEST_BATCH,
            _ => 0,
        };
        room.min(LARGEST_BATCH).try_into().unwrap_or(0)
    }

    /// Whether the step is due for this target too, and none of its guards blocks it after that of the first.
    pub fn may_join_batch(&self, step: Step, target: &Target, live: &Live) -> bool {
        if !target.may_need_a_step() {
            return false;
        }
        let mut facts = self.facts(target, live);
        let is_due = if step == Step::Rejoin {
            is_to_rejoin(&facts)
        } else {
            facts.fleet.just_left += 1;
            next_steps(&facts).contains(&step)
        };
        is_due && all(&facts, step).iter().all(|result| result.held.is_none())
    }
}
