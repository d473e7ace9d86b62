//! Whether the pods of a policy have more requests than they can serve. In one pod alone, that looks like a hang.

use super::{PodFacts, PolicySnapshot, TargetSnapshot};
use crate::{health::HealthState, pod::Place, signal::Mono, work::RECOVERY};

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
        self.policy.serves_clients()
            && failing().count() >= self.targets.len().div_ceil(2).max(2)
            && failing().any(|target| {
                has_returned(target) || target.timed_out_at.is_some_and(|at| now.since(at) < RECOVERY)
            })
            && failing().filter(fails_without_load).count() * 10 < self.targets.len()
            && self.targets.iter().filter(bears_load).count() * 4 < self.targets.len()
    }
}
