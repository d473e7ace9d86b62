//! What the triggers of `grow`, `memory`, `move` and `resync` read beside the snapshot.

use mainstay_resources::policy::Role;

use super::{Fleet, PolicyEntry, TargetEntry, slot_of, view};
use crate::{
    health::HealthState,
    pod::{ContainerView, PodView},
    policy::{Key, Policy},
    signal::{Mono, Server, Signal},
    snapshot::RepairFacts,
};

/// What is remembered of a replica, across its pods.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplicaHistory {
    /// The last two, the newest last.
    memory_kills: Vec<Server>,
}

impl PolicyEntry {
    /// Only for policies with a step that needs it.
    pub(super) fn note_replica_histories(&mut self) {
        let Self { policy, targets, replicas, .. } = self;
        if policy.escalation.memory.is_none() {
            return replicas.clear();
        }
        // A replica has no pod for a moment when that is replaced.
        if replicas.len() > 2 * targets.len() + 16 {
            replicas.retain(|slot, _| targets.values().any(|target| slot_of(&target.pod) == *slot));
        }
        for TargetEntry { pod, .. } in targets.values().map(AsRef::as_ref) {
            let history = replicas.entry(slot_of(pod).into_owned()).or_default();
            let kill = policy.resized_container(pod).and_then(ContainerView::memory_kill);
            if let Some(kill) = kill.filter(|kill| history.memory_kills.last() < Some(kill)) {
                history.memory_kills = history.memory_kills.last().copied().into_iter().chain([kill]).collect();
            }
        }
    }
}

impl Fleet {
    pub(crate) fn repair_facts(&self, policy: &Policy, uid: &str, now: Mono) -> RepairFacts {
        let entry = self.policies.get(&Key::of(policy));
        let Some((entry, target)) = entry.and_then(|entry| Some((entry, entry.targets.get(uid)?))) else {
            return RepairFacts::default();
        };
        let view = view(&self.networks, policy, &target.voter, now);
        let micros = |signal| target.state.read(signal, &view, now).known().and_then(|of| of.value.micros());
        let whole = |signal, unit: i128| u64::try_from(micros(signal)? / unit).ok();
        let history = entry.replicas.get(&*slot_of(&target.pod)).cloned().unwrap_or_default();
        RepairFacts {
            disk_used: micros(Signal::DiskUsedRatio).and_then(|used| used.try_into().ok()),
            disk_full_in: target.disk_full_in,
            memory_kills: history.memory_kills,
            behind_by: whole(Signal::HeadLag, 1_000_000).map(|lag| lag.saturating_mul(self.block_time(policy))),
            has_two_camps: self.networks.get(&policy.network).is_some_and(|of| of.chain.has_two_camps()),
            catches_up_in: whole(Signal::SyncRemaining, 1_000),
        }
    }

    /// Whether the references and the nodes of its own namespace suffice to show that a target has wrong blocks or a wrong state.
    pub(crate) fn is_outvoted_in_namespace(&self, policy: &Policy, uid: &str) -> bool {
        let here: Vec<_> =
            self.in_namespace(&policy.id.namespace).map(|(_, entry)| &*entry.policy.id.uid).collect();
        let found = self.find_entry(policy, uid).zip(self.networks.get(&policy.network));
        found.is_some_and(|(target, network)| network.chain.is_outvoted(&target.voter, &here))
    }

    /// How far a target is behind the references and the healthy nodes of its own namespace (milliseconds).
    pub(crate) fn lag_in_namespace(&self, policy: &Policy, uid: &str, now: Mono) -> Option<u64> {
        let head = |target: &TargetEntry| target.state.latest_values.read(Signal::Head, now).whole();
        let references = self.networks.get(&policy.network)?.chain.references().filter_map(|(_, head)| head.ok());
        let highest = self.healthy_entries(policy).filter_map(|(_, node)| head(node)).chain(references).max()?;
        let target = self.find_entry(policy, uid)?;
        let own = head(target).or_else(|| Some(target.state.latest_values.peak(Signal::Head)?.0))?;
        Some(highest.saturating_sub(own).saturating_mul(self.block_time(policy)))
    }

    fn find_entry(&self, policy: &Policy, uid: &str) -> Option<&TargetEntry> {
        self.policies.get(&Key::of(policy))?.targets.get(uid).map(AsRef::as_ref)
    }

    /// The healthy nodes of a policy's network and namespace, each with its policy.
    pub fn healthy_nodes<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = (&'a Policy, &'a PodView)> {
        self.healthy_entries(policy).map(|(policy, node)| (policy, &*node.pod))
    }

    /// Those of them that have imported blocks since their container started.
    pub(crate) fn working_nodes<'a>(
        &'a self,
        policy: &'a Policy,
    ) -> impl Iterator<Item = (&'a Policy, &'a PodView)> {
        let working = self.healthy_entries(policy).filter(|(_, node)| node.run.has_worked());
        working.map(|(policy, node)| (policy, &*node.pod))
    }

    fn healthy_entries<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = (&'a Policy, &'a TargetEntry)> {
        let nodes = self.in_namespace(&policy.id.namespace).map(|(_, entry)| entry);
        let nodes = nodes.filter(|entry| entry.policy.network == policy.network && entry.voting.is_some());
        // Those that serve clients come first.
        let (serving, others): (Vec<_>, Vec<_>) = nodes.partition(|entry| entry.policy.role != Role::Validator);
        serving.into_iter().chain(others).flat_map(|entry| {
            let is_healthy =
                |of: &&TargetEntry| of.state.health().kind == HealthState::Healthy && !of.pod.terminating;
            entry.targets.values().map(AsRef::as_ref).filter(is_healthy).map(|node| (&*entry.policy, node))
        })
    }
}
