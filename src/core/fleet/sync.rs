//! Brings the fleet state in line with the objects of the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    Fleet, Key, Liveness, MANY_NODES, NetworkEntry, PolicyAnswers, PolicyEntry, Selected, Signatures, Sizes,
    Touched, Wanted, probes,
};
use crate::{
    chain::Chain,
    pod::PodView,
    policy::{NetworkPlan, POD_STALE_AFTER, Policy},
    replica::roles::ExpectedDuties,
    signal::Mono,
};

/// Among [`MANY_NODES`], the state of a healthy pod that has not changed is confirmed this often (milliseconds).
const CONFIRM_EVERY: u64 = POD_STALE_AFTER / 3;

/// For how long the past of a replica without a pod is kept (milliseconds).
const KEPT_WITHOUT_POD: u64 = 600_000;

impl Fleet {
    /// Takes over the state of the caches. Returns the probes that should be running, of the policies for which they may have changed.
    pub fn sync(
        &mut self,
        networks: Vec<NetworkPlan>,
        policies: Vec<Policy>,
        pods: &[Arc<PodView>],
        seen_at: Mono,
        now: Mono,
    ) -> BTreeMap<Key, Vec<Wanted>> {
        let are_networks_new = self.sync_networks(networks);
        let selected = self.admit(policies, pods);
        let changed = self.list_changed_policies(&selected, are_networks_new);
        self.sync_policies(&selected, now);
        let (regrouped, others): (Vec<_>, Vec<_>) = selected.into_iter().partition(|of| changed.contains(&of.key));
        if !changed.is_empty() {
            self.sync_members(&regrouped, now);
        }
        for of in regrouped.iter().chain(&others) {
            self.sync_pods(of, changed.contains(&of.key), seen_at, now);
        }
        self.note_pairs();
        self.note_labelled_workloads();
        self.note_proxies(pods);
        self.note_followers();

        changed.into_iter().map(|key| (key.clone(), self.list_probes(&key))).collect()
    }

    /// The policies that cannot wait for their next regular evaluation, although no health has changed in a sync: their
    /// upstream may have changed, or a new pod may have the wrong image.
    pub fn take_urgent_policies(&mut self) -> Touched {
        Touched { policies: std::mem::take(&mut self.urgent_policies), ..Touched::default() }
    }

    /// Returns whether any has changed.
    fn sync_networks(&mut self, networks: Vec<NetworkPlan>) -> bool {
        let is_known =
            |plan: &NetworkPlan| self.networks.get(&plan.name).is_some_and(|known| *known.plan == *plan);
        let has_changed = networks.len() != self.networks.len() || !networks.iter().all(is_known);
        let names: BTreeSet<_> = networks.iter().map(|plan| plan.name.clone()).collect();
        self.networks.retain(|name, _| names.contains(name));
        for plan in networks {
            match self.networks.get_mut(&plan.name) {
                // Earlier observations do not apply to another chain or to a recreated Network.
                Some(entry) if entry.plan.uid == plan.uid && entry.plan.chain_id == plan.chain_id => {
                    entry.chain.adopt(&plan);
                    entry.plan = Arc::new(plan);
                }
                _ => {
                    let chain = Chain::new(&plan);
                    self.networks
                        .insert(plan.name.clone(), NetworkEntry { plan: Arc::new(plan), chain, own_halt: None });
                }
            }
        }
        has_changed
    }

    fn sync_policies(&mut self, selected: &[Selected<'_>], now: Mono) {
        let keys: BTreeSet<_> = selected.iter().map(|of| &of.key).collect();
        self.policies.retain(|key, _| keys.contains(key));
        for Selected { key, policy, .. } in selected {
            match self.policies.get_mut(key) {
                Some(entry) if entry.policy.id == policy.id => {
                    if *entry.policy != *policy {
                        // Latest values are stored by the position of their source, which may have changed.
                        let moved = entry.policy.sources != policy.sources || entry.policy.role != policy.role;
                        for target in entry.targets.values_mut() {
                            if moved {
                                target.forget_sources(policy);
                            }
                            target.membership.need_fails &= entry.policy.needs == policy.needs && !moved;
                            target.adopt(policy, now);
                            target.membership.due = now;
                        }
                        let ports =
                            |policy: &Policy| policy.sources.iter().map(|of| of.kind.clone()).collect::<Vec<_>>();
                        if ports(&entry.policy) != ports(policy) {
                            (entry.answers, entry.polled_sources) = Default::default();
                        }
                        (entry.policy, entry.voting) = (Arc::new(policy.clone()), policy.voting_rank());
                    }
                }
                _ => {
                    self.policies.insert(
                        key.clone(),
                        PolicyEntry {
                            policy: Arc::new(policy.clone()),
                            voting: policy.voting_rank(),
                            only_follows: false,
                            head: None,
                            since: now,
                            watched_since: now,
                            unwatched_since: now,
                            late_packet: None,
                            is_resumed: false,
                            answers: PolicyAnswers::default(),
                            polled_sources: super::PolledSources::default(),
                            targets: BTreeMap::new(),
                            pods: Vec::new(),
                            confirmed_at: now,
                            sizes: Sizes::default(),

                            signatures: Signatures::default(),
                            liveness: Liveness::default(),
                            expected_duties: ExpectedDuties::default(),

                            between_pods: BTreeMap::new(),
                            voting_powers: super::halts::VotingPowers::new(),
                            proposals: None,
                            signers: BTreeSet::new(),

                            records: BTreeMap::new(),
                            templates: super::rollouts::Templates::default(),
                        },
                    );
                }
            }
        }
    }

    /// Gives the targets of a policy the current state of their pods.
    fn sync_pods(
        &mut self,
        Selected { key, pods: mine, .. }: &Selected<'_>,
        is_regrouped: bool,
        seen_at: Mono,
        now: Mono,
    ) {
        let Some(entry) = self.policies.get_mut(key) else { return };
        entry.between_pods.retain(|_, (_, ended_at)| now.since(entry.since.max(*ended_at)) < KEPT_WITHOUT_POD);

        entry.sizes.note(u32::try_from(mine.len()).unwrap_or(u32::MAX), now);
        let are_all_due =
            is_regrouped || mine.len() < MANY_NODES || now.since(entry.confirmed_at) >= CONFIRM_EVERY;
        if are_all_due {
            entry.confirmed_at = now;
        }
        let policy = &entry.policy;
        for pod in mine {
            let Some(target) = entry.targets.get_mut(&pod.uid) else { continue };
            if !are_all_due && Arc::ptr_eq(&target.pod, pod) && target.is_calm() {
                continue;
            }
            let serving = |pod: &PodView| (pod.is_serving(), pod.ready, pod.terminating);
            let sets_images = policy.escalation.upgrade.is_some() || policy.escalation.rollout.is_some();
            if (policy.escalation.switch_upstream.is_some() && serving(&target.pod) != serving(pod))
                || (sets_images && target.first_seen == now)
            {
                self.urgent_policies.insert(key.clone());
            }

            if mine.len() < MANY_NODES || !Arc::ptr_eq(&target.pod, pod) {
                target.membership.due = now;
            }
            target.follow_pod(policy, pod, seen_at, now);
            let network = self.networks.get(&policy.network);
            if let Some(why) = network.and_then(|network| probes::why_not_polled(pod, &network.plan)) {
                // What was polled before the consent was withdrawn must not hide the reason.
                for (rank, source) in (1..u8::MAX).zip(&policy.sources) {
                    if !source.kind.is_a_query() {
                        target.values.forget(rank);
                    }
                }
                // After all sources: a query knows such pods, too.
                target.values.file(&probes::not_polled(policy, why, now), u8::MAX, POD_STALE_AFTER);
            } else if pod.host_network {
                target.values.forget(u8::MAX);
            }
        }
        entry.pods = mine.iter().copied().cloned().collect();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::{
            TargetKey,
            testing::{network, pod, policy},
        },
        policy::Key,
        signal::{Poll, Server, Signal, Value},
    };
    use mainstay_resources::Family;

    #[test]
    fn unready_pod_is_judged_by_a_source_that_is_added_later() {
        let key = Key { namespace: "n".into(), name: "p".into() };
        let (mut fleet, now) = (Fleet::default(), Mono(1_000));
        let mut unknown_with = |more: &serde_json::Value| {
            let policies = vec![policy("p", Family::Other, more)];
            fleet.sync(vec![network("net", "Other", &["n"])], policies, &[pod("n", "u", "x")], now, now);
            fleet.tick(now);
            fleet.snapshot(&key, now, Server(0)).unwrap().targets[0].facts.health.unknown.clone()
        };
        assert!(unknown_with(&json!({})).contains("not ready"));
        let unknown = unknown_with(&json!({"telemetry": [{"name": "rpc", "cometbft": {"port": 26657}}]}));
        assert!(!unknown.contains("not ready"), "{unknown}");
    }

    #[test]
    fn period_of_health_stays_with_its_slot_while_pods_change() {
        let key = Key { namespace: "n".into(), name: "p".into() };
        let mut fleet = Fleet::default();
        let sync = |fleet: &mut Fleet, pods: &[(&str, &str)], second: u64| {
            let named = |(name, uid): &(&str, &str)| {
                Arc::new(PodView { name: (*name).into(), ready: true, ..(*pod("n", uid, "x")).clone() })
            };
            let (pods, now): (Vec<_>, _) = (pods.iter().map(named).collect(), Mono(second * 1_000));
            let policy = policy("p", Family::CometBFT, &json!({}));
            fleet.sync(vec![network("net", "CometBFT", &["n"])], vec![policy], &pods, now, now);
            let targets = fleet.snapshot(&key, now, Server(0)).unwrap().targets;
            targets.iter().map(|target| target.facts.health_before > 0).collect::<Vec<_>>()
        };
        sync(&mut fleet, &[("b", "1"), ("c", "2")], 0);
        for second in 1..=10 {
            let now = Mono(second * 1_000);
            let values =
                [(Signal::Reachable, 1), (Signal::Head, second), (Signal::Syncing, 0), (Signal::Peers, 9)];
            let values = values.map(|(signal, value)| (signal, Ok(Value::Whole(value)))).into();
            let poll = Poll { asked_at: now, observed_at: now, values, ..Poll::default() };
            for uid in ["1", "2"] {
                fleet.file(&TargetKey { policy: key.clone(), uid: uid.into() }, "rpc", &poll, now);
            }
        }
        assert_eq!(sync(&mut fleet, &[("a", "3"), ("b", "4")], 11), [false, true], "b has a new pod");
        assert_eq!(
            sync(&mut fleet, &[("a", "3"), ("b", "4"), ("c", "5")], 12),
            [false, true, true],
            "c had none for a moment"
        );
    }
}
