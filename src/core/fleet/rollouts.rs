//! The order of a guarded rollout. All policies of a namespace and network that have the step share one, so that a release
//! which fails on a full node never reaches the validator.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use mainstay_resources::{NodeRemediation, Phase, policy::Role};

use super::{
    Fleet, PolicyEntry, Replica,
    releases::{find_last_taken, find_unproven_rollout},
};
use crate::{
    health::{HealthState, span},
    plan::steps::changed_at,
    policy::Key,
    signal::{Mono, Now},
    snapshot::{Rollout, RolloutState},
};

/// The interval at which `StatefulSets` are read (milliseconds).
pub const TEMPLATES_EVERY: u64 = 15_000;
/// One commit may change several, which are applied one after the other (milliseconds).
const APPLIED_WITHIN: u64 = 25_000;
/// An older reading says nothing about the present (milliseconds).
const MAX_AGE: u64 = 90_000;

/// The pod template of a `StatefulSet`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    pub revision: String,
    /// Whether Kubernetes leaves the replacement of pods to others.
    pub is_on_delete: bool,
    /// By the name of the container.
    pub images: BTreeMap<String, String>,
}

/// The templates of a policy's pods.
#[derive(Debug, Default)]
pub(super) struct Templates {
    /// By the uid of their `StatefulSet`.
    by_owner: BTreeMap<String, Template>,
    read_at: Option<Mono>,
    changed_at: Mono,
}

/// A pod of a `StatefulSet` under `OnDelete`.
#[derive(Clone, Copy)]
struct Member<'a> {
    entry: &'a PolicyEntry,
    target: &'a Replica,
    template: &'a Template,
}

impl Member<'_> {
    fn is_outdated(&self) -> bool {
        self.target.pod.revision() != Some(&self.template.revision) && !self.target.pod.ignored
    }

    fn health(&self) -> HealthState {
        self.target.health.kind
    }
}

impl PolicyEntry {
    fn members(&self) -> impl Iterator<Item = Member<'_>> {
        self.targets.values().filter_map(|target| {
            let template = self.templates.by_owner.get(&target.pod.owner.as_ref()?.uid)?;
            template.is_on_delete.then_some(Member { entry: self, target, template })
        })
    }

    pub(super) fn has_outdated_pod(&self) -> bool {
        self.members().any(|member| member.is_outdated())
    }

    pub(super) fn is_outdated(&self, target: &Replica) -> bool {
        self.members().any(|member| member.target.pod.uid == target.pod.uid && member.is_outdated())
    }

    /// A pod whose workload replaces it by itself.
    pub(super) fn find_unguarded_pod(&self) -> Option<String> {
        let is_unguarded = |target: &&Replica| {
            target.pod.owner.as_ref().is_some_and(|owner| {
                owner.kind != "StatefulSet"
                    || self.templates.by_owner.get(&owner.uid).is_some_and(|of| !of.is_on_delete)
            })
        };
        self.policy.escalation.rollout.as_ref()?;
        self.targets.values().map(AsRef::as_ref).filter(is_unguarded).map(|target| target.pod.name.clone()).min()
    }
}

impl Fleet {
    /// `None` before the first reading.
    pub fn templates_read_at(&self, key: &Key) -> Option<Mono> {
        self.policies.get(key)?.templates.read_at
    }

    /// Returns whether a pod of the policy is outdated.
    pub fn file_templates(&mut self, key: &Key, by_owner: BTreeMap<String, Template>, now: Mono) -> bool {
        let Some(entry) = self.policies.get_mut(key) else { return false };
        let known = &entry.templates;
        let changed_at = if known.by_owner == by_owner { known.changed_at } else { now };
        entry.templates = Templates { by_owner, read_at: Some(now), changed_at };
        entry.has_outdated_pod()
    }

    /// `None` if the policy has no outdated pod, and none that has stopped a rollout.
    pub(super) fn find_rollout(
        &self,
        entry: &PolicyEntry,
        journal: &[Arc<NodeRemediation>],
        now: Now,
    ) -> Option<Rollout> {
        let outdated = entry.members().filter(Member::is_outdated).map(|member| member.target.pod.name.clone());
        let mut outdated: Vec<_> = outdated.collect();
        outdated.sort();
        if entry.policy.escalation.rollout.is_none() {
            let advice = "add the step rollout, or delete the standby's pod, fail over, and delete the other";
            return (!outdated.is_empty())
                .then(|| Rollout { outdated, state: RolloutState::Waits(advice.into()) });
        }
        let returned = |Member { target, template, .. }| {
            let why = entry
                .explain_returned_key(target, journal)
                .filter(|_| target.pod.revision() == Some(&template.revision))?;
            Some(format!("{}: {why}", target.pod.name))
        };
        if let Some(why) = entry.members().find_map(returned) {
            return Some(Rollout { outdated, state: RolloutState::KeyReturned(why) });
        }
        if let Some(why) = entry.members().find_map(|member| self.explain_stop(member, journal, now)) {
            return Some(Rollout { outdated, state: RolloutState::Stopped(why) });
        }
        (!outdated.is_empty()).then(|| Rollout { outdated, state: self.find_next(entry, journal, now) })
    }

    fn find_next(&self, entry: &PolicyEntry, journal: &[Arc<NodeRemediation>], now: Now) -> RolloutState {
        let takes_part = |of: &&PolicyEntry| {
            of.policy.escalation.rollout.is_some() && (of.policy.mode.acts() || of.policy.id == entry.policy.id)
        };
        let policies: Vec<_> = self.neighbours(entry).map(|(_, of)| of).filter(takes_part).collect();
        let changed_at = policies.iter().map(|of| of.templates.changed_at).max().unwrap_or_default();
        let is_read = |at: Mono| at >= changed_at.plus(APPLIED_WITHIN) && now.mono.since(at) <= MAX_AGE;
        if !policies.iter().all(|of| of.templates.read_at.is_some_and(is_read)) {
            return RolloutState::Waits("the templates are being read".into());
        }
        let members = || policies.iter().flat_map(|of| of.members());
        let stop = members().find_map(|member| self.explain_stop(member, journal, now));
        let wait = || policies.iter().find_map(|of| explain_wait(of, journal, now));
        if let Some(why) = stop.or_else(wait) {
            return RolloutState::Waits(why);
        }
        let order = |of: &Member<'_>| {
            let (is_failing, pod) = (of.health() == HealthState::Unhealthy, &of.target.pod);
            (!is_failing, self.rank(*of), pod.is_serving(), Reverse((pod.name.len(), pod.name.clone())))
        };
        let Some(next) = members().filter(Member::is_outdated).min_by_key(order) else {
            return RolloutState::Waits("no pod is outdated".into());
        };
        let (pod, Template { revision, images, .. }) = (&next.target.pod, next.template);
        if !entry.targets.contains_key(&pod.uid) {
            return RolloutState::Waits(format!("{} goes first", pod.name));
        }
        if let Some(risk) = self.find_removal_risk(&entry.policy, pod) {
            return RolloutState::Stopped(format!("{} is next, and {}", pod.name, risk.why));
        }
        if let Some(first) = self.prepare_group((entry, next.target), revision, journal, now) {
            return first;
        }
        let image = entry.policy.node_container(pod).and_then(|container| images.get(&container.name));
        RolloutState::Next {
            uid: pod.uid.clone(),
            revision: revision.clone(),
            image: image.cloned().unwrap_or_default(),
        }
    }

    /// What costs most if it fails goes last.
    fn rank(&self, Member { entry, target, .. }: Member<'_>) -> u8 {
        match entry.policy.role {
            _ if self.is_standby(target) => 2,
            Role::Validator | Role::Signer => 3,
            _ if self.has_signed(&Key::of(&entry.policy), &target.pod) => 3,
            Role::Sentry => 1,
            Role::FullNode | Role::Relayer | Role::Oracle => 0,
        }
    }

    /// A stop lasts until the pod works with the revision, or the template changes.
    fn explain_stop(&self, member: Member<'_>, journal: &[Arc<NodeRemediation>], now: Now) -> Option<String> {
        let (Member { entry, target, template }, name) = (member, &member.target.pod.name);
        let failure = || Some(format!("{name}: {}", self.find_bad_release(entry, target, journal, now)?));
        let last = find_last_taken(journal, (entry, target), |of| {
            let action = &of.spec.action;
            let rolled_out = action.rollout.as_ref().map(|rollout| &rollout.revision);
            rolled_out.or(action.rollback.as_ref().map(|rollback| &rollback.release)) == Some(&template.revision)
        });
        let Some((_, last)) = last else {
            // A drain or a person has replaced it.
            return failure().filter(|_| !member.is_outdated() && target.past.releases.former.is_some());
        };
        if let Some(rollback) = &last.spec.action.rollback {
            return Some(format!("{name} has failed with {}, and has {} back", rollback.from, rollback.to));
        }
        let has_failed = last.phase() == Phase::Failed
            && member.health() != HealthState::Healthy
            && find_unproven_rollout(entry, target, journal, now).is_some();
        let message = last.status.as_ref().filter(|_| has_failed).map(|status| status.message.clone());
        message.or_else(failure)
    }
}

/// Why the pods that this policy has replaced so far do not prove the release yet.
fn explain_wait(entry: &PolicyEntry, journal: &[Arc<NodeRemediation>], now: Now) -> Option<String> {
    let soak = entry.policy.escalation.rollout.as_ref()?.soak.as_millis();
    let has_release = |of: &NodeRemediation| of.spec.action.rollout.is_some() || of.spec.action.upgrade.is_some();
    let own = || journal.iter().filter(|of| has_release(of) && of.serves(&entry.policy.id));
    // The one that is about to act has to find itself next again.
    let has_acted =
        |of: &NodeRemediation| of.phase() == Phase::Verifying || !entry.targets.contains_key(&of.spec.target.uid);
    if let Some(running) = own().find(|of| !of.phase().is_final() && has_acted(of)) {
        return Some(format!("{} does not work again yet", running.spec.target.pod));
    }
    let mut switched = own().filter(|of| of.spec.action.upgrade.is_some() && of.phase() == Phase::Succeeded);
    if let Some(last) = switched.find(|of| changed_at(of).is_some_and(|at| now.server.since(at) < soak)) {
        return Some(format!("{} has to work for {} after its upgrade", last.spec.target.pod, span(soak)));
    }
    entry.members().filter(|member| !member.is_outdated()).find_map(|member| {
        let Member { target, template, .. } = member;
        let is_of_revision = |of: &NodeRemediation| {
            of.spec.action.rollout.as_ref().is_some_and(|of| of.revision == template.revision)
        };
        let (_, last) = find_last_taken(journal, (entry, target), is_of_revision)?;
        let worked_for = match (member.health(), last.phase()) {
            (HealthState::Healthy, Phase::Succeeded) => now.server.since(changed_at(last)?),
            (HealthState::Healthy, _) => now.mono.since(target.healthy_since()?),
            _ => return Some(format!("{} does not work", target.pod.name)),
        };
        let node = entry.policy.node_container(&target.pod);
        let runs_for = node.and_then(|of| of.running_since).map_or(0, |since| now.server.since(since));
        (worked_for.min(runs_for) < soak).then(|| format!("{} has to work for {}", target.pod.name, span(soak)))
    })
}
