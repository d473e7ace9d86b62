//! For how long a refusal may last. That only brings an alert forward: every outage has one at its deadline.

use mainstay_resources::reported::Cause;

use super::{Guard, Refusal};
use crate::{
    facts::{Blocked, TargetFacts},
    policy::Policy,
    signal::Mono,
};

/// What blocks a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// `None` if it may end at any moment.
    pub lasts_until: Option<Mono>,
    /// The time without work (milliseconds) after which the policy wants a page about it.
    pub pages_after: Option<u64>,
}

impl Refusal {
    pub fn to_obstacle(&self, policy: &Policy, target: &TargetFacts) -> Obstacle {
        let cause = target.outage.diagnosis.as_ref().map(|diagnosis| diagnosis.cause);
        // A pod that leaves its Services is not repaired by that, and the guards of its restart are not known yet.
        let is_of_a_repair =
            self.step.is_none_or(|step| !step.is_a_rotation() || self.guard == Guard::NeverTouched);
        let ends =
            self.results.iter().filter_map(|result| self.find_end(result.guard, result.held.as_ref()?, cause));
        Obstacle {
            lasts_until: ends.max().filter(|_| is_of_a_repair),
            pages_after: policy.patience().filter(|_| may_need_a_person(self, target)),
        }
    }

    fn find_end(&self, guard: Guard, blocked: &Blocked, cause: Option<Cause>) -> Option<Mono> {
        let never = Some(Mono(u64::MAX));
        match guard {
            Guard::OldSchema
            | Guard::Approval
            | Guard::NeverTouched
            | Guard::Cause
            | Guard::SigningKey
            | Guard::Precondition
            | Guard::Standby
            | Guard::Exhausted => never,
            // Behind another guard, such as that of a sync, the pod may need no step at all.
            Guard::EphemeralData if self.guard == guard => never,
            // A machine may come back, while a cordon stays.
            Guard::NodeUnfit if !matches!(cause, Some(Cause::MachineLost | Cause::Starting)) => never,
            Guard::Window | Guard::Cooldown | Guard::Budget | Guard::Storm => blocked.until.or(never),
            _ => None,
        }
    }
}

/// Whether the step may stay blocked until a person acts. That pages after the step's `within`, if a policy has made it
/// shorter than the patience of its role.
fn may_need_a_person(refusal: &Refusal, target: &TargetFacts) -> bool {
    use Guard::{
        Budget, Correlated, CrashLoop, CronJob, Failover, Growth, HeavyBlock, MinHealthy, NeverAnswered,
        NodeUnfit, Rollout, Starting, Storm, Unconfirmed, Upgrading,
    };
    target.stopped.is_some()
        || matches!(
            refusal.guard,
            Rollout
                | NodeUnfit
                | CrashLoop
                | CronJob
                | Correlated
                | Growth
                | Upgrading
                | Unconfirmed
                | NeverAnswered
                | Starting
                | HeavyBlock
                | Failover
                | Budget
                | Storm
                | MinHealthy
        )
}
