//! Which pods are the targets of which policies. Only the policies whose pods have come or gone are worked on.

use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    Fleet, Key, Replica,
    admission::Selected,
    claims::{Claims, OtherPolicies},
    votes::voters,
};
use crate::{chain::Voter, pod::PodView, signal::Mono, snapshot::PolicySnapshot};

/// A new process may list the policies before the pods, which are not new because of that (milliseconds).
const PODS_LISTED_WITHIN: u64 = 30_000;

/// Whether a pod is the same target as before, with the same probes.
fn is_same_member(before: &Arc<PodView>, pod: &Arc<PodView>) -> bool {
    Arc::ptr_eq(before, pod)
        || ((&before.uid, &before.ip, &before.ports, before.finished)
            == (&pod.uid, &pod.ip, &pod.ports, pod.finished)
            && before.replica_name() == pod.replica_name()
            && pod.details.setup.ephemeral_volumes.is_empty())
}

impl Fleet {
    /// Policies that select the same pod share its probes and its vote. So all count as changed if such a one has, or any spec.
    pub(super) fn list_changed_policies(
        &self,
        selected: &[Selected<'_>],
        are_networks_new: bool,
    ) -> BTreeSet<Key> {
        let list_all = || self.policies.keys().chain(selected.iter().map(|of| &of.key)).cloned().collect();
        if are_networks_new || selected.len() != self.policies.len() {
            return list_all();
        }
        let mut changed = BTreeSet::new();
        for Selected { key, policy, pods } in selected {
            let Some(entry) = self.policies.get(key).filter(|entry| *entry.policy == *policy) else {
                return list_all();
            };
            if entry.pods.len() == pods.len()
                && entry.pods.iter().zip(pods).all(|(before, pod)| is_same_member(before, pod))
            {
                continue;
            }
            let concerned = entry.pods.iter().chain(pods.iter().copied());
            if concerned.filter_map(|pod| self.selecting.get(&pod.uid)).flatten().any(|other| other != key) {
                return list_all();
            }
            changed.insert(key.clone());
        }
        changed
    }

    /// The other policies of its namespace that watch the same network, or some of the same pods.
    pub fn list_related_policies(&self, snapshot: &PolicySnapshot) -> BTreeSet<Key> {
        let own = &snapshot.policy;
        let of_network = self
            .in_namespace(&own.id.namespace)
            .filter(|(_, other)| other.policy.network == own.network)
            .map(|(key, _)| key);
        let of_pods = snapshot.targets.iter().filter_map(|target| self.selecting.get(&target.facts.uid)).flatten();
        of_network.chain(of_pods).filter(|key| key.name != own.id.name).cloned().collect()
    }

    /// Adds and removes the targets of these policies, which share no pod with the others.
    pub(super) fn sync_members(&mut self, selected: &[Selected<'_>], now: Mono) {
        let is_whole = selected.len() == self.policies.len();
        if is_whole {
            self.selecting.clear();
        }
        for pod in selected.iter().filter_map(|of| self.policies.get(&of.key)).flat_map(|entry| &entry.pods) {
            self.selecting.remove(&pod.uid);
        }
        for Selected { key, pods, .. } in selected {
            for pod in pods {
                let keys = self.selecting.entry(pod.uid.clone()).or_insert_with(|| Vec::with_capacity(1));
                keys.insert(keys.partition_point(|known| known < key), key.clone());
            }
        }
        self.sync_targets(selected, now);
        let changed: BTreeSet<_> = selected.iter().map(|of| &of.policy.network).collect();
        let mut voters: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for entry in self.policies.values().filter(|entry| changed.contains(&entry.policy.network)) {
            let own = entry.targets.values().map(|target| target.membership.voter.clone());
            voters.entry(&entry.policy.network).or_default().extend(own);
        }
        for (name, network) in self.networks.iter_mut().filter(|(name, _)| is_whole || changed.contains(name)) {
            network.chain.retain(&voters.remove(name).unwrap_or_default());
        }
    }

    fn sync_targets(&mut self, selected: &[Selected<'_>], now: Mono) {
        let (claims, voters) = (Claims::of(selected), voters(selected));
        for Selected { key, pods: mine, .. } in selected {
            let Some(entry) = self.policies.get_mut(key) else { continue };
            let (policy, uids) =
                (&entry.policy, mine.iter().map(|pod| (pod.uid.as_str(), pod)).collect::<BTreeMap<_, _>>());
            // A container that Mainstay has restarted has to show by itself that it works, as a new pod does.
            let find_restart = |pod: &PodView| policy.node_container(pod)?.restarted_by.clone();
            let stays = |target: &Replica| {
                uids.get(target.uid.as_str()).is_some_and(|pod| {
                    pod.details.setup.ephemeral_volumes.is_empty()
                        || find_restart(pod).is_none_or(|by| find_restart(&target.pod) == Some(by))
                })
            };
            // The past of a replica goes from a pod that leaves, or is joined by its successor, to the next.
            let (staying, new): (Vec<&Arc<PodView>>, Vec<_>) =
                mine.iter().partition(|pod| entry.targets.get(&pod.uid).is_some_and(|of| stays(of)));
            let [staying, new] =
                [staying, new].map(|pods| pods.into_iter().map(|pod| pod.replica_name()).collect::<BTreeSet<_>>());
            let mut leaving: Vec<_> = entry
                .targets
                .values()
                .filter(|of| new.contains(&*of.name) || !(stays(of) || staying.contains(&*of.name)))
                .collect();
            leaving.sort_by_key(|target| target.first_seen);
            entry
                .between_pods
                .extend(leaving.into_iter().map(|of| (of.name.clone(), (of.interrupt(policy, now).past, now))));
            entry.targets.retain(|_, target| stays(target));
            let (namespace, blank) =
                (Arc::from(key.namespace.as_str()), LazyCell::new(|| Replica::new(policy, now)));
            for pod in mine {
                let shared = voters.get(&(policy.network.as_str(), pod.uid.as_str()));
                let votes_for = shared.map_or_else(|| policy.id.uid.as_str().into(), Arc::clone);
                let target = entry.targets.entry(pod.uid.clone()).or_insert_with(|| {
                    let mut target = blank.with_pod(pod, now.since(entry.since) > PODS_LISTED_WITHIN);
                    if let Some((past, ended_at)) = entry.between_pods.remove(&target.name) {
                        target.follow(past, policy, ended_at);
                    }
                    target.membership.voter =
                        Voter::new(Arc::clone(&votes_for), &pod.uid).in_namespace(Arc::clone(&namespace));
                    Box::new(target)
                });
                let (of, OtherPolicies { acting, ahead, tied }) =
                    (&mut target.membership, claims.rivals(&pod.uid, key, policy));
                (of.voter.policy, of.claimed_by, of.rivals, of.is_contested) = (votes_for, acting, ahead, tied);
            }
        }
    }
}
