//! PURE. A policy and its targets at one instant, so that a reconcile needs no lock of the fleet. `plan/gather.rs` takes it.

use std::{collections::BTreeSet, sync::Arc};

use derive_more::Deref;

use crate::{
    facts::{
        ChainFacts, GroupView, JoinedFacts, Live, PodFacts, Recurrence, Results, Rollout, TargetFacts,
        UpgradeFacts,
    },
    health::{HealthState, PAUSE, RECOVERY},
    pod::{Place, PodView},
    policy::{NetworkPlan, Policy},
    replica::Replica,
    signal::Mono,
};

#[derive(Clone, Debug)]
pub struct PolicySnapshot {
    pub policy: Arc<Policy>,
    pub network: Arc<NetworkPlan>,
    /// Sorted by name.
    pub targets: Vec<Target>,
    /// How many more targets there are than a while ago.
    pub new_targets: u32,
    pub results: Results,
    /// The policies (uids) on its network whose written limits depend on the ledger. Only while it has a step to take.
    pub limited_policies: BTreeSet<String>,
    /// Its failover group, if it fails over first.
    pub group: Option<GroupView>,
    /// For the step `standby`: what shows that something else sets the replicas.
    pub replicas_reset: Option<String>,
    pub rollout: Option<Rollout>,
    /// A pod that the step `rollout` cannot guard.
    pub unguarded_pod: Option<String>,
    /// For the step `dialPeers`: the policy that has the peers, and its healthy pods.
    pub peers: Option<(Arc<Policy>, Vec<Arc<PodView>>)>,
}

/// A replica, and what a decision about it records.
#[derive(Clone, Debug, Deref)]
pub struct Target {
    #[deref]
    pub replica: Arc<Replica>,
    pub facts: TargetFacts,
    /// The state of its pod according to the cache.
    pub live: Live,
    /// The chain according to the other voters, and the other networks that the policy depends on.
    pub chain: ChainFacts,
    pub joined: Vec<JoinedFacts>,
    /// What only the journal or the other pods show of its releases and its repairs.
    pub upgrade: UpgradeFacts,
    pub recurrence: Option<Recurrence>,
    pub under_way: UnderWay,
}

/// The remediations of a replica that have not ended.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnderWay {
    pub has_any: bool,
    /// Other steps go on beside a resize, and beside no other.
    pub holds_replica: bool,
    pub awaits_approval: bool,
}

impl PolicySnapshot {
    /// Whether its pods have more requests than they can serve. In one pod alone, that looks like a hang.
    ///
    /// Load is spread over the pods that serve, so hardly any is spared, and a pod without load recovers.
    pub fn is_overloaded(&self, now: Mono) -> bool {
        let keeps_failing = |target: &&Target| {
            let health = &target.facts.health;
            health.is_intermittent() && (target.past.is_unreliable() || now.since(health.since) >= RECOVERY / 2)
        };
        let failing = || self.targets.iter().filter(keeps_failing);
        let fails_without_load = |target: &&Target| matches!(&target.live.pod, PodFacts::Present(pod) if pod.rotation.place == Place::Out && pod.rotation.since >= RECOVERY);
        // A few may have larger machines.
        let bears_load = |target: &&Target| {
            let health = &target.facts.health;
            target.live.pod.place() != Place::Out
                && health.kind == HealthState::Healthy
                && now.since(health.since) >= RECOVERY
        };
        let has_returned =
            |target: &Target| target.pod.rotated_at.is_some() && target.live.pod.place() == Place::In;
        let times_out = |target: &Target| target.answers.timed_out_at.is_some_and(|at| now.since(at) < RECOVERY);
        // Under a heavy load, a pod may give no answer for minutes.
        let first = failing().map(|target| target.facts.health.since).min();
        let is_silent_too = |target: &Target| {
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
