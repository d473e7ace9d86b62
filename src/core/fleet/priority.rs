//! A validator, a signer or a relayer that does no work loses money by the minute. It does not wait for the verification of a
//! node's restart, which may take 45 minutes and disrupts nothing further.

use std::sync::Arc;

use mainstay_resources::{NodeRemediation, Phase, policy::Role};

use super::{Fleet, PolicyEntry};
use crate::{
    health::HealthState,
    incident::patience,
    plan::LARGE_POLICY,
    plan::steps::acted_at,
    policy::{Key, Policy},
    remediation::LANDS_WITHIN,
    signal::Mono,
    signal::Now,
    snapshot::Blocked,
    snapshot::{Pace, PolicySnapshot, TargetSnapshot},
};

impl Fleet {
    /// Gives the targets the remediations whose lock they may take over. `journal`: that of all namespaces.
    pub(super) fn note_priority(
        &self,
        entry: &PolicyEntry,
        snapshot: &mut PolicySnapshot,
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) {
        let first_in_line = self.find_failing_validator(entry, snapshot, now.mono);
        for target in &mut snapshot.targets {
            // A validator that fails again and again must not stop the repairs of nodes.
            let has_time = now.mono.since(target.facts.health.since) < 2 * patience(Role::Validator);
            if target.facts.health.kind == HealthState::Unhealthy && has_time && target.facts.duty.is_none() {
                target.facts.duty.clone_from(&first_in_line);
            }
            // The restart of its partner cannot succeed without its own, and it has no progress to lose.
            if let Some(partner) = &target.rewound_partner {
                let is_of_partner = |step: &&Arc<NodeRemediation>| {
                    step.spec.target.slot == *partner
                        && step.metadata.namespace.as_ref() == Some(&entry.policy.id.namespace)
                };
                let yielding = journal
                    .iter()
                    .filter(is_of_partner)
                    .filter(|step| self.yields_to(step, &entry.policy, target, now));
                target.facts.outranks = yielding.filter_map(|step| step.metadata.uid.clone()).collect();
                target.facts.pace = Some(Pace::InStep);
                target.chain.needs_target |= self.is_lone_pair(entry);
            }
            if entry.policy.serves_clients() {
                continue;
            }
            let facts = &target.facts;
            let is_idle = facts.health.kind == HealthState::Unhealthy
                && facts.pace != Some(Pace::Signs)
                && entry.policy.role != Role::Oracle;
            if is_idle || facts.only_reconnects {
                let yielding = journal.iter().filter(|step| self.yields_to(step, &entry.policy, target, now));
                target.facts.outranks = yielding.filter_map(|step| step.metadata.uid.clone()).collect();
            }
        }
    }

    /// A lock passes to a validator only [`LANDS_WITHIN`] after its restart. So nodes that their policy can spare take none just before.
    fn find_failing_validator(
        &self,
        entry: &PolicyEntry,
        snapshot: &PolicySnapshot,
        now: Mono,
    ) -> Option<Blocked> {
        let healthy =
            snapshot.targets.iter().filter(|target| target.facts.health.kind == HealthState::Healthy).count();
        if !entry.policy.serves_clients() || healthy < LARGE_POLICY as usize || healthy == snapshot.targets.len() {
            return None;
        }
        let others = self.policies.values().filter(|other| {
            other.policy.role == Role::Validator
                && other.policy.network == entry.policy.network
                && other.policy.mode.acts()
                && other.policy.need_for(&entry.policy).is_none()
        });
        let breaches = others
            .flat_map(|other| other.targets.values())
            .flat_map(|validator| validator.state.health().critical());
        let until = breaches
            .filter(|finding| !finding.clearing)
            .map(|finding| finding.breach_since)
            .max()?
            .plus(patience(Role::Validator));
        Blocked::until(until, "a validator of the network has just failed, and its repair goes first")
            .filter(|_| now < until)
    }

    fn yields_to(&self, step: &NodeRemediation, policy: &Policy, target: &TargetSnapshot, now: Now) -> bool {
        let has_landed = acted_at(step).is_some_and(|at| now.server.since(at) > LANDS_WITHIN.unsigned_abs());
        if step.phase() != Phase::Verifying
            || step.spec.action.restart.is_none()
            || step.spec.network != policy.network
            || !has_landed
        {
            return false;
        }
        let key = Key {
            namespace: step.metadata.namespace.clone().unwrap_or_default(),
            name: step.spec.policy.name.clone(),
        };
        let is_same_replica = key.namespace == policy.id.namespace && step.spec.target.slot == target.facts.slot;
        // Without a dependency, it needs no node of that policy, or has one that works.
        !is_same_replica
            && target.facts.dependency.is_none()
            && self.policies.get(&key).is_some_and(|other| other.policy.serves_clients())
    }
}
