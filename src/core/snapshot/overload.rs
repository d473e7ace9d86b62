//! Whether the pods of a policy have more requests than they can serve. In one pod alone, that looks like a hang.

use super::{PodFacts, PolicySnapshot, TargetSnapshot};
use crate::{health::HealthState, health::PAUSE, health::RECOVERY, pod::Place, signal::Mono};

impl PolicySnapshot {
    /// Load is spread over the pods that serve, so hardly any is spared, and a pod without load recovers.
    pub fn is_overloaded(&self, now: Mono) -> bool {
        let keeps_failing = |target: &&TargetSnapshot| {
            let health = &target.facts.health;
            health.is_intermittent() && (target.is_unreliable || now.since(health.since) >= RECOVERY / 2)
        };
        let failing = || self.targets.iter().filter(keeps_failing);
        let fails_without_load = |target: &&TargetSnapshot| matches!(&target.live.pod, PodFacts::Present(pod) if pod.rotation.place == Place::Out && pod.rotation.since >= RECOVERY);
        // A few may have larger machines.
        let bears_load = |target: &&TargetSnapshot| {
            let health = &target.facts.health;
            target.live.pod.place() != Place::Out
                && health.kind == HealthState::Healthy
                && now.since(health.since) >= RECOVERY
        };
        let has_returned =
            |target: &TargetSnapshot| target.pod.rotated_at.is_some() && target.live.pod.place() == Place::In;
        let times_out = |target: &TargetSnapshot| target.timed_out_at.is_some_and(|at| now.since(at) < RECOVERY);
        // Under a heavy load, a pod may give no answer for minutes.
        let first = failing().map(|target| target.facts.health.since).min();
        let is_silent_too = |target: &TargetSnapshot| {
            let health = &target.facts.health;
            health.kind == HealthState::Suspect
                && times_out(target)
                && first.is_some_and(|first| first.0.abs_diff(health.since.0) <= PAUSE / 2)
        };
        self.policy.serves_clients()
            && self.targets.iter().filter(|target| keeps_failing(target) || is_silent_too(target)).count()
                >= self.targets.len().div_ceil(2).max(2)
            && failing().any(|target| has_returned(target) || times_out(target))
            && failing().filter(fails_without_load).count() * 10 < self.targets.len()
            && self.targets.iter().filter(bears_load).count() * 4 < self.targets.len()
    }
}
