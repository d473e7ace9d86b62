//! Which pods are the targets of which policies. Only the policies whose pods have come or gone are worked on.

use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    Answers, Fleet, Key, PolicyEntry, TargetEntry,
    admission::Selected,
    claims::{Claims, OtherPolicies},
    slot_of,
    votes::voters,
};
use crate::{
    chain::Voter,
    health::TargetState,
    pod::PodView,
    signal::Mono,
    snapshot::PolicySnapshot,
    work::{ResumedAges, optimism::Optimism},
};

/// A new process may list the policies before the pods, which are not new because of that (milliseconds).
const PODS_LISTED_WITHIN: u64 = 30_000;

/// Whether a pod is the same target as before, with the same probes.
fn is_same_member(before: &Arc<PodView>, pod: &Arc<PodView>) -> bool {
    Arc::ptr_eq(before, pod)
        || ((&before.uid, &before.ip, &before.ports, before.finished)
            == (&pod.uid, &pod.ip, &pod.ports, pod.finished)
            && slot_of(before) == slot_of(pod)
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
            let own = entry.targets.values().map(|target| target.voter.clone());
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
            let uids: BTreeSet<_> = mine.iter().map(|pod| pod.uid.as_str()).collect();
            entry.keep_pasts(mine, &uids, now);
            let slots = entry.number_slots(mine);
            let PolicyEntry { policy, targets, former_releases, .. } = entry;
            for (_, gone) in targets.iter().filter(|(uid, _)| !uids.contains(uid.as_str())) {
                former_releases.note(policy, gone, now);
            }
            targets.retain(|uid, _| uids.contains(uid.as_str()));
            // The new process has to show by itself that it works, as that of a new pod does.
            for pod in mine.iter().filter(|pod| !pod.details.setup.ephemeral_volumes.is_empty()) {
                let find_restart = |pod: &PodView| policy.node_container(pod)?.restarted_by.clone();
                if let Some(restart) = find_restart(pod)
                    && targets.get(&pod.uid).is_some_and(|known| find_restart(&known.pod) != Some(restart))
                {
                    targets.remove(&pod.uid);
                }
            }
            former_releases.forget_old(now);

            let namespace = Arc::from(key.namespace.as_str());
            // Its copies share the rules.
            let new = LazyCell::new(|| TargetState::new(&entry.policy, now));
            for (pod, slot) in mine.iter().zip(slots) {
                let policy = &entry.policy;
                let shared = voters.get(&(policy.network.as_str(), pod.uid.as_str()));
                let votes_for = shared.map_or_else(|| policy.id.uid.as_str().into(), Arc::clone);
                let target = entry.targets.entry(pod.uid.clone()).or_insert_with(|| {
                    let mut state = TargetState::clone(&new);
                    if let Some(past) = entry.between_pods.remove(&*slot_of(pod)) {
                        state.work.history = past.begin_pod(now, &state.work.history);
                    }
                    Box::new(TargetEntry {
                        pod: Arc::clone(pod),
                        slot,
                        state,
                        first_seen: now,
                        known_since: now,
                        has_worked_before: false,
                        had_recent_block: false,
                        resumed_ages: ResumedAges::default(),
                        first_head: None,
                        doubted_until: Mono(0),
                        answers: Answers::new(now.since(entry.since) > PODS_LISTED_WITHIN),
                        only_suspected: false,
                        inherited_refusal: None,
                        chain_has_risen: false,
                        need_fails: false,
                        has_slashing_protection: None,
                        optimism: Optimism::default(),
                        unexecuted: None,
                        former_release: entry.former_releases.note_new(policy, pod, now),
                        inspection: None,
                        run: super::replica_records::ContainerRun::default(),
                        start: super::waits::StartTime::default(),
                        healthy_at: Mono(0),
                        disk_full_in: None,
                        voter: Voter::new(Arc::clone(&votes_for), &pod.uid).in_namespace(Arc::clone(&namespace)),
                        rivals: OtherPolicies::default(),
                        remembers: false,
                        is_shared: false,
                        due: now,
                    })
                });
                target.slot = slot;
                target.is_shared = self.selecting.get(&pod.uid).is_some_and(|keys| keys.len() > 1);
                if target.voter.policy != votes_for {
                    target.voter.policy = votes_for;
                }
                target.rivals = claims.rivals(&pod.uid, key, policy);
            }
        }
    }
}

impl PolicyEntry {
    /// Keeps the past of each replica whose pod goes, or is joined by its successor. `uids`: those of `pods`.
    fn keep_pasts(&mut self, pods: &[&Arc<PodView>], uids: &BTreeSet<&str>, now: Mono) {
        let new: BTreeSet<_> =
            pods.iter().filter(|pod| !self.targets.contains_key(&pod.uid)).map(|pod| slot_of(pod)).collect();
        let staying: BTreeSet<_> = pods.iter().map(|pod| slot_of(pod)).collect();
        let pasts = self.targets.iter().filter_map(|(uid, target)| {
            let replica = slot_of(&target.pod);
            let is_needed =
                new.contains(&replica) || (!uids.contains(uid.as_str()) && !staying.contains(&replica));
            is_needed.then(|| (replica.into_owned(), self.find_past_for_next_pod(target, now)))
        });
        let pasts: Vec<_> = pasts.collect();
        self.between_pods.extend(pasts);
    }

    /// Returns the number of each pod's slot. Slots keep their last period of health.
    fn number_slots(&mut self, pods: &[&Arc<PodView>]) -> Vec<usize> {
        let former = std::mem::take(&mut self.history.health);
        let former: BTreeMap<_, _> = self
            .targets
            .values()
            .filter_map(|target| Some((slot_of(&target.pod), former[target.slot]?)))
            .collect();
        let (mut numbers, health) = (BTreeMap::new(), &mut self.history.health);
        let numbered = pods.iter().map(|pod| {
            *numbers.entry(slot_of(pod)).or_insert_with_key(|slot| {
                health.push(former.get(slot).copied().or_else(|| self.between_pods.get(&**slot)?.work));
                health.len() - 1
            })
        });
        numbered.collect()
    }
}
