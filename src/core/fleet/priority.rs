//! Whose concurrency lock a target does not wait for. The verification of a restart may take 45 minutes, and disrupts nothing
//! further. So a pod that does no work waits only until the other one answers again, and one that loses money by the minute
//! does not wait for a node. A dead process waits only for the trial of one that has failed with it, and in the same way.

use std::sync::Arc;

use mainstay_resources::{NodeRemediation, Phase, policy::Role};

use super::{Fleet, PolicyEntry};
use crate::{
    health::HealthState,
    incident::patience,
    plan::{LARGE_POLICY, Step, steps::acted_at},
    policy::{Key, Policy},
    remediation::LANDS_WITHIN,
    signal::{Mono, Now, Signal},
    snapshot::Blocked,
    snapshot::{Pace, PolicySnapshot, TargetSnapshot, Trial, time_to_have_helped},
};

impl Fleet {
    /// `worked_at`: for each target, when it last did its work. `journal`: that of all namespaces.
    pub(super) fn note_priority(
        &self,
        entry: &PolicyEntry,
        snapshot: &mut PolicySnapshot,
        worked_at: &[Mono],
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) {
        let first_in_line = self.find_failing_validator(entry, snapshot, now.mono);
        let verified: Vec<_> =
            journal.iter().filter_map(|step| self.describe_verified(step, &entry.policy, now)).collect();
        let any_serves = entry.policy.serves_clients()
            && snapshot.targets.iter().any(|target| target.facts.health.kind == HealthState::Healthy);
        let is_bound = snapshot.network.has_own_max_concurrent;
        for (target, worked_at) in snapshot.targets.iter_mut().zip(worked_at) {
            // A validator that fails again and again must not stop the repairs of nodes.
            let has_time = now.mono.since(target.facts.health.since) < 2 * patience(Role::Validator);
            if target.facts.health.kind == HealthState::Unhealthy && has_time && target.facts.duty.is_none() {
                target.facts.duty.clone_from(&first_in_line);
            }
            // The restart of its partner cannot succeed without its own, and it has no progress to lose.
            if target.rewound_partner.is_some() {
                target.facts.pace = Some(Pace::InStep);
                target.chain.needs_target |= self.is_lone_pair(entry);
            }
            let yielding = verified.iter().filter(|other| other.yields_to(&entry.policy, target, *worked_at));
            target.facts.outranks = yielding.filter_map(|other| other.step.metadata.uid.clone()).collect();
            if target.facts.past.is_idle && !target.facts.past.is_standby && !any_serves && !is_bound {
                let passed = journal.iter().filter(|step| self.passes(entry, (target, *worked_at), step, now));
                target
                    .facts
                    .outranks
                    .extend(passed.filter_map(|step| step.metadata.uid.clone()).collect::<Vec<_>>());
            }
        }
    }

    /// Whether a target that loses work goes ahead of another step, however far that has come.
    fn passes(
        &self,
        entry: &PolicyEntry,
        (target, worked_at): (&TargetSnapshot, Mono),
        step: &NodeRemediation,
        now: Now,
    ) -> bool {
        let policy = &entry.policy;
        let is_in_the_way = !step.phase().is_final()
            && step.spec.network == policy.network
            && Step::of(&step.spec.action).disrupts()
            && target.facts.dependency.is_none();
        let other = is_in_the_way.then(|| self.find_policy_of(step)).flatten();
        let Some(other) = other else { return false };
        if other.policy.id == policy.id {
            let is_of_sibling = step.spec.action.restart.is_some() && step.spec.target.slot != target.facts.slot;
            // Under a load that no pod bears, each works for a moment after its restart.
            let past = &target.facts.past;
            let has_worked =
                past.work_since_restart.is_none_or(|lasted| lasted >= time_to_have_helped(policy.role));
            return is_of_sibling && has_worked && past.is_dead && past.trial == Trial::Unrelated;
        }
        let signer = other.signatures.group.as_ref().and_then(|group| group.signer.as_ref());
        let is_of_standby = step.spec.action.restart.is_some()
            && signer.is_some_and(|signer| *signer != step.spec.target.uid)
            && !policy.serves_clients();
        // Pods that only look dead to Mainstay do so together. The commits of other nodes do not depend on its view.
        let is_trial = other.policy.role == policy.role
            && acted_at(step).is_none_or(|at| now.mono_at(at) >= worked_at)
            && !(policy.reads_commits() && target.missed_blocks > 0);
        let are_partners = policy.need_for(&other.policy).is_some() || other.policy.need_for(policy).is_some();
        is_of_standby || (target.facts.past.is_dead && !is_trial && !are_partners)
    }

    fn find_policy_of(&self, step: &NodeRemediation) -> Option<&PolicyEntry> {
        self.policies
            .get(&Key { namespace: step.metadata.namespace.clone()?, name: step.spec.policy.name.clone() })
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
        let breaches =
            others.flat_map(|other| other.targets.values()).flat_map(|validator| validator.health.critical());
        let until = breaches
            .filter(|finding| !finding.clearing)
            .map(|finding| finding.breach_since)
            .max()?
            .plus(patience(Role::Validator));
        Blocked::until(until, "a validator of the network has just failed, and its repair goes first")
            .filter(|_| now < until)
    }

    /// `None` unless it is a restart on the network of `policy` whose removal has arrived.
    fn describe_verified<'a>(
        &'a self,
        step: &'a NodeRemediation,
        policy: &Policy,
        now: Now,
    ) -> Option<Verified<'a>> {
        let is_restart = step.phase() == Phase::Verifying && step.spec.action.restart.is_some();
        let at = acted_at(step).filter(|at| {
            is_restart
                && step.spec.network == policy.network
                && now.server.since(*at) > LANDS_WITHIN.unsigned_abs()
        })?;
        let entry = self.find_policy_of(step)?;
        let answers = entry.targets.values().any(|target| {
            target.name.as_str() == step.spec.target.slot
                && target.pod.has_started_since(step)
                && target.values.read(Signal::Reachable, now.mono).whole() == Some(1)
        });
        Some(Verified { step, policy: &entry.policy, at: now.mono_at(at), answers })
    }
}

/// A restart that is being verified.
struct Verified<'a> {
    step: &'a NodeRemediation,
    policy: &'a Policy,
    at: Mono,
    /// Whether its new pod does.
    answers: bool,
}

impl Verified<'_> {
    fn yields_to(&self, policy: &Policy, target: &TargetSnapshot, worked_at: Mono) -> bool {
        let facts = &target.facts;
        let is_of = |replica: &String| {
            self.policy.id.namespace == policy.id.namespace && self.step.spec.target.slot == *replica
        };
        // Without a dependency, it needs no node of that policy, or has one that works.
        if is_of(&facts.slot) || facts.dependency.is_some() {
            return false;
        }
        let loses_money = !policy.serves_clients()
            && (facts.past.is_idle
                || facts.only_reconnects
                || (facts.health.kind == HealthState::Unhealthy
                    && facts.pace != Some(Pace::Signs)
                    && policy.role != Role::Oracle));
        if self.policy.id == policy.id {
            // A sibling that failed with the target is its trial.
            return loses_money && facts.past.is_idle && self.at < worked_at;
        }
        let goes_first = loses_money || target.rewound_partner.as_ref().is_some_and(is_of);
        // What a partner needs shows only when that has worked for a while.
        let are_partners = policy.need_for(self.policy).is_some() || self.policy.need_for(policy).is_some();
        (goes_first && self.policy.serves_clients()) || (facts.past.is_idle && self.answers && !are_partners)
    }
}
