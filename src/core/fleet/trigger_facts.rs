//! Gathers what triggers read beside the snapshot.

use mainstay_resources::policy::Role;

use super::{Fleet, PolicyEntry, Replica, view};
use crate::{
    chain::Comparison,
    health::HealthState,
    plan::steps::{HealthyNode, PodDetails, TriggerFacts},
    pod::PodView,
    policy::{Key, Policy},
    signal::{Mono, Now, Signal},
    snapshot::{PolicySnapshot, RepairFacts},
};

impl Fleet {
    pub(super) fn gather_trigger_facts<'a>(
        &'a self,
        entry: &'a PolicyEntry,
        snapshot: &PolicySnapshot,
        now: Now,
    ) -> TriggerFacts<'a> {
        let (policy, steps) = (&*entry.policy, &entry.policy.escalation);
        let (resyncs, changes_images) =
            (steps.resync.is_some(), steps.upgrade.is_some() || steps.rollout.is_some());
        let may_remove_data = resyncs || steps.r#move.is_some();
        let has_repairs = may_remove_data || steps.grow.is_some() || steps.memory.is_some();
        let mut facts = TriggerFacts {
            granted: &self.granted,
            any_answered: self.any_answered(&Key::of(policy)),
            network: changes_images.then(|| self.network_of(policy, now.mono)).flatten(),
            voters: if steps.upgrade.is_some() { self.list_voters(entry) } else { Vec::new() },
            ..TriggerFacts::default()
        };
        for described in
            snapshot.targets.iter().filter(|_| has_repairs || changes_images || steps.dial_peers.is_some())
        {
            let Some(target) = entry.targets.get(&described.facts.uid) else { continue };
            let mut pod = PodDetails {
                diagnosis: self.find_diagnosis(policy, described, now),
                repair: if has_repairs {
                    self.find_repair_facts(entry, target, now.mono)
                } else {
                    RepairFacts::default()
                },
                signing_doubt: may_remove_data.then(|| self.find_signing_doubt(policy, &target.pod)).flatten(),
                is_standby: self.group_members.contains(&target.pod.key()).then(|| self.is_standby(target)),
                ..PodDetails::default()
            };
            if resyncs && (pod.diagnosis.is_some() || !described.facts.health.findings.is_empty()) {
                let view = view(&self.networks, policy, &target.membership.voter, now.mono);
                pod.is_outvoted = [view.block, view.state].iter().flatten().any(Comparison::differs);
                pod.lag = self.find_lag_in_namespace(policy, target, now.mono);
            }
            if resyncs {
                pod.partners = self.list_partners(policy, &target.pod.uid);
                for (of, pod) in pod.partners.iter().copied().chain([(policy, &*target.pod)]) {
                    facts
                        .records
                        .extend(self.find_record(of, pod).map(|record| ((&*of.id.name, &*pod.name), record)));
                }
                let listed = described.inspection.as_ref().and_then(|of| of.snapshots.as_ref()?.as_ref().ok());
                let claims = listed.into_iter().flatten().map(|snapshot| &snapshot.claim);
                facts
                    .claims_of_signers
                    .extend(claims.filter(|of| self.is_claim_of_signer(&policy.id.namespace, of)).cloned());
            }
            facts.pods.insert(&target.pod.uid, pod);
        }
        if resyncs {
            let describe = |(policy, node): (&'a Policy, &'a Replica)| HealthyNode {
                policy,
                pod: &node.pod,
                has_worked: node.run.has_worked(),
            };
            facts.healthy_nodes = self.healthy_entries(policy).map(describe).collect();
        }
        facts
    }

    fn find_repair_facts(&self, entry: &PolicyEntry, target: &Replica, now: Mono) -> RepairFacts {
        let policy = &entry.policy;
        let view = view(&self.networks, policy, &target.membership.voter, now);
        let micros = |signal| target.read(signal, &view, now).known().and_then(|of| of.value.micros());
        let whole = |signal, unit: i128| u64::try_from(micros(signal)? / unit).ok();

        RepairFacts {
            disk_used: micros(Signal::DiskUsedRatio).and_then(|used| used.try_into().ok()),
            disk_full_in: target.disk_full_in,
            memory_kills: target.past.memory_kills.clone(),
            behind_by: whole(Signal::HeadLag, 1_000_000).map(|lag| lag.saturating_mul(self.block_time(policy))),
            has_two_camps: self.networks.get(&policy.network).is_some_and(|of| of.chain.has_two_camps()),
            catches_up_in: whole(Signal::SyncRemaining, 1_000),
        }
    }

    /// How far a target is behind the references and the healthy nodes of its own namespace (milliseconds).
    fn find_lag_in_namespace(&self, policy: &Policy, target: &Replica, now: Mono) -> Option<u64> {
        let head = |target: &Replica| target.values.read(Signal::Head, now).whole();
        let references = self.chain_of(policy)?.references().filter_map(|(_, head)| head.ok());
        let highest = self.healthy_entries(policy).filter_map(|(_, node)| head(node)).chain(references).max()?;

        let own = head(target).or_else(|| Some(target.values.peak(Signal::Head)?.0))?;
        Some(highest.saturating_sub(own).saturating_mul(self.block_time(policy)))
    }

    /// The healthy nodes of a policy's network and namespace, each with its policy.
    pub fn healthy_nodes<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = (&'a Policy, &'a PodView)> {
        self.healthy_entries(policy).map(|(policy, node)| (policy, &*node.pod))
    }

    fn healthy_entries<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = (&'a Policy, &'a Replica)> {
        let nodes = self.in_namespace(&policy.id.namespace).map(|(_, entry)| entry);
        let nodes = nodes.filter(|entry| entry.policy.network == policy.network && entry.voting.is_some());
        // Those that serve clients come first.
        let (serving, others): (Vec<_>, Vec<_>) = nodes.partition(|entry| entry.policy.role != Role::Validator);
        serving.into_iter().chain(others).flat_map(|entry| {
            let is_healthy = |of: &&Replica| of.health.kind == HealthState::Healthy && !of.pod.terminating;
            entry.targets.values().map(AsRef::as_ref).filter(is_healthy).map(|node| (&*entry.policy, node))
        })
    }
}
