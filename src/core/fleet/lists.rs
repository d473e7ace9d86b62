//! Queries on the fleet state.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::policy::{FormerImage, Role};

use super::{Fleet, TargetKey, view};
use crate::{
    health::HealthState,
    health::PAUSE,
    policy::{Key, NetworkPlan, Policy, SourceKind},
    signal::{Mono, Now, PeerObservation, Reading, Signal, Unknown},
};

impl Fleet {
    pub fn policy(&self, uid: &str) -> Option<Arc<Policy>> {
        self.policies.values().map(|entry| &entry.policy).find(|policy| policy.id.uid == uid).cloned()
    }

    pub fn policies(&self) -> Vec<Key> {
        self.policies.keys().cloned().collect()
    }

    /// The policies that are evaluated.
    pub fn evaluated(&self) -> Vec<Arc<Policy>> {
        self.policies.values().map(|entry| Arc::clone(&entry.policy)).collect()
    }

    /// The number of pods that policies select.
    pub fn size(&self) -> usize {
        self.selecting.len()
    }

    /// The number of targets per health state, over all policies.
    pub fn health_states(&self) -> BTreeMap<HealthState, u32> {
        let mut counts = BTreeMap::new();
        for target in self.policies.values().flat_map(|entry| entry.targets.values()) {
            *counts.entry(target.health.kind).or_default() += 1;
        }
        counts
    }

    /// The current reading of a signal of a target.
    pub fn read(&self, key: &TargetKey, signal: Signal, now: Mono) -> Reading {
        let entry = self.policies.get(&key.policy);
        let target = entry.and_then(|entry| Some((entry, entry.targets.get(&key.uid)?)));
        target.map_or(Reading::Unknown(Unknown::NotYet), |(entry, target)| {
            target.read(signal, &view(&self.networks, &entry.policy, &target.membership.voter, now), now)
        })
    }

    /// When a node of this network last reported that the chain has barred its key from signing for ever. Anyone who may
    /// write a policy can point most sources anywhere, so only the chain's own answer through a validator's node is trusted.
    pub fn punished(&self, network: &str, key: &TargetKey, now: Mono) -> Option<Mono> {
        let entry = self.policies.get(&key.policy)?;
        let (policy, target) = (&entry.policy, entry.targets.get(&key.uid)?);
        if policy.role != Role::Validator || policy.network != network {
            return None;
        }
        let chains = policy
            .sources
            .iter()
            .filter(|source| matches!(source.kind, SourceKind::CometBft { rest: Some(_), .. }));
        let ranks = chains.filter_map(|source| policy.rank(&source.name));
        let reported = ranks.filter_map(|rank| target.values.reported_by(Signal::Tombstoned, rank, now));
        reported.filter(|reported| reported.value.micros() > Some(0)).map(|reported| reported.observed_at).max()
    }

    /// This process's observation of a pod (uid) under a policy (uid), for replicas that observe it from elsewhere.
    pub fn peer_observation(&self, policy: &str, pod: &str, now: Mono) -> PeerObservation {
        let known = self.policies.iter().find(|(_, entry)| entry.policy.id.uid == policy);
        let Some((key, entry)) = known.filter(|(_, entry)| entry.targets.contains_key(pod)) else {
            return PeerObservation::Unknown { why: "this replica does not watch the pod".into() };
        };
        // Two replicas rarely have a failed poll of such a pod at the same moment.
        if let Some(fault) = entry.targets[pod].past.fault(Signal::Reachable)
            && fault.is_unreliable
            && fault.is_proven
            && now.since(fault.observed_at) < PAUSE
        {
            return PeerObservation::Silent { age: now.since(fault.observed_at) };
        }
        let target = TargetKey { policy: key.clone(), uid: pod.to_owned() };
        PeerObservation::of(&self.read(&target, Signal::Reachable, now), now)
    }

    /// The names and uids of a policy's pods.
    pub fn pods_of(&self, policy: &Key) -> Vec<(String, String)> {
        let targets = self.policies.get(policy).into_iter().flat_map(|entry| entry.targets.values());
        targets.map(|target| (target.pod.name.clone(), target.pod.uid.clone())).collect()
    }

    /// Whether a policy has a pod, or one that is being replaced.
    pub fn has_replicas(&self, policy: &Key) -> bool {
        self.policies.get(policy).is_some_and(|entry| !entry.targets.is_empty() || !entry.between_pods.is_empty())
    }

    pub fn networks(&self) -> Vec<Arc<NetworkPlan>> {
        self.networks.values().map(|entry| Arc::clone(&entry.plan)).collect()
    }
}

impl Fleet {
    /// For the status of a policy with the step `rollout`.
    pub fn list_former_images(&self, key: &Key, known: &[FormerImage], now: Now) -> Vec<FormerImage> {
        let entry = self.policies.get(key).filter(|entry| entry.policy.escalation.rollout.is_some());
        let images = entry.into_iter().flat_map(|entry| {
            entry.targets.values().filter_map(|of| Some((&of.name, of.find_good_image(&entry.policy, now.mono)?)))
        });
        let describe = |(replica, (image, at)): (&String, (&String, Mono))| {
            let listed = known.iter().find(|of| (&of.replica, &of.image) == (replica, image)).cloned();
            listed.unwrap_or_else(|| FormerImage {
                replica: replica.clone(),
                image: image.clone(),
                until: now.wall_of(at).to_time(),
            })
        };
        images.take(256).map(describe).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{
        super::{
            PodView,
            testing::{self, pod},
        },
        *,
    };
    use crate::signal::{Poll, Value};
    use mainstay_resources::Family;

    /// Two nodes, `u1` and `u2`, of the policy `p`.
    fn fleet(now: Mono) -> Fleet {
        let every = json!({"name": "rpc", "cometbft": {"port": "rpc"}, "every": "2s", "timeout": "1s"});
        let policy = testing::policy("p", Family::CometBFT, &json!({"telemetry": [every]}));
        let (network, pods) =
            (testing::network("net", "CometBFT", &["n"]), ["u1", "u2"].map(|uid| pod("n", uid, "x")));
        let mut fleet = Fleet::default();
        fleet.sync(vec![network], vec![policy], &pods, now, now);
        fleet
    }

    fn polled(fleet: &mut Fleet, uid: &str, reachable: u64, now: Mono) {
        let key = TargetKey { policy: Key { namespace: "n".into(), name: "p".into() }, uid: uid.into() };
        let values = vec![(Signal::Reachable, Ok(Value::Whole(reachable)))];
        fleet.file(&key, "rpc", &Poll { asked_at: now, observed_at: now, values, ..Poll::default() }, now);
    }

    #[test]
    fn silent_pod_is_reported_only_with_fresh_evidence() {
        let start = Mono(86_400_000);
        let mut fleet = fleet(start);
        let unknown = |said: PeerObservation, why: &str| {
            assert!(
                matches!(&said, PeerObservation::Unknown { why: said } if said.contains(why)),
                "{said:?}, not {why}"
            );
        };
        unknown(fleet.peer_observation("p", "u1", start), "not observed yet");
        polled(&mut fleet, "u1", 0, start);
        unknown(fleet.peer_observation("p", "u1", start), "no other probe");
        polled(&mut fleet, "u2", 1, start);
        polled(&mut fleet, "u1", 0, start.plus(2_000));
        assert_eq!(fleet.peer_observation("p", "u1", start.plus(2_500)), PeerObservation::Silent { age: 500 });
        assert_eq!(fleet.peer_observation("p", "u2", start.plus(2_500)), PeerObservation::Reaches { age: 2_500 });
        unknown(fleet.peer_observation("p", "u1", start.plus(9_000)), "last observed");
        for (policy, pod) in [("p", "u3"), ("q", "u1"), ("", "")] {
            unknown(fleet.peer_observation(policy, pod, start), "does not watch");
        }
    }

    #[test]
    fn ten_thousand_policies_each_have_their_own_targets() {
        const NAMESPACES: usize = 100;
        const EACH: usize = 100;
        let namespaces: Vec<_> = (0..NAMESPACES).map(|namespace| format!("n-{namespace}")).collect();
        let namespaces: Vec<_> = namespaces.iter().map(String::as_str).collect();
        let network = testing::network("net", "Other", &namespaces);
        let (mut policies, mut pods) = (Vec::new(), Vec::<Arc<PodView>>::new());
        for (namespace, index) in
            (0..NAMESPACES).flat_map(|namespace| (0..EACH).map(move |index| (namespace, index)))
        {
            let namespace = format!("n-{namespace}");
            let (app, uid) = (format!("app-{index}"), format!("{namespace}/{index}"));
            let selector = json!({"selector": {"matchLabels": {"app": app}}});
            let mut policy = testing::policy(&app, Family::Other, &selector);
            (policy.id.namespace, policy.id.uid) = (namespace.clone(), uid.clone());
            policies.push(policy);
            pods.push(pod(&namespace, &uid, &app));
        }
        let mut fleet = Fleet::default();
        for second in 0..3 {
            let now = Mono(second * 1000);
            fleet.sync(vec![network.clone()], policies.clone(), &pods, now, now);
        }
        let key = Key { namespace: "n-7".into(), name: "app-42".into() };
        let snapshot = fleet.snapshot(&key, Mono(3000), crate::signal::Server(0)).unwrap();
        let targets: Vec<&str> = snapshot.targets.iter().map(|target| target.facts.uid.as_str()).collect();
        assert_eq!(targets, ["n-7/42"]);
        assert!(!snapshot.targets[0].facts.contested);
    }
}
