//! Past and present incidents: the steps of the journal and the recorded pages, grouped by the fault that led to them.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;
use mainstay_core::{
    cause::{Effect, EffectKind},
    plan::{RecordedEvidence, Step, steps::recovers},
};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, PagedIncident, Phase, reported::Cause};

use super::{
    Incident, Outcome, TOGETHER,
    account::SLACK,
    incident::{describe, describe_page},
    steps::{changed, created, instant},
    switches::add_switches,
};

/// A breach this long after the last step on a replica is a new incident (seconds).
const APART: i64 = 3_600;

/// Groups steps into incidents. It keeps what it has read of each decision, which never changes and is slow to read.
#[derive(Debug, Default)]
pub struct History {
    /// By namespace, name and uid.
    evidence: BTreeMap<[Option<String>; 3], Arc<RecordedEvidence>>,
}

/// The steps on one replica in one incident, oldest first.
pub(super) struct ReplicaSteps<'a> {
    pub entries: Vec<&'a NodeRemediation>,
    pub began: Timestamp,
    /// That of the step that explains most.
    pub evidence: Arc<RecordedEvidence>,
    /// The rules of the first step.
    pub details: Vec<String>,
    pub cause: Option<Cause>,
    pub effect: Option<Effect>,
    pub page: Option<&'a PagedIncident>,
}

impl History {
    /// Oldest first. `policies` add the pages that were no steps, and what is known of incidents that last.
    pub fn group<'a>(
        &mut self,
        journal: impl IntoIterator<Item = &'a NodeRemediation>,
        policies: impl IntoIterator<Item = &'a NodeHealthPolicy>,
    ) -> Vec<Incident> {
        let policies: BTreeMap<_, _> =
            policies.into_iter().map(|of| (of.metadata.uid.as_deref().unwrap_or_default(), of)).collect();
        let mut known = std::mem::take(self);
        let (mut all, mut switches) = (Vec::new(), Vec::new());
        for mut entries in replicas(journal) {
            switches.extend(entries.iter().filter(|entry| Step::of(&entry.spec.action) == Step::SwitchUpstream));
            entries.retain(|entry| is_about_a_fault(entry));
            let policy = entries.first().and_then(|first| policies.get(first.spec.policy.uid.as_str()));
            for entries in entries.chunk_by(|before, next| continues(before, next)) {
                let mut steps = self.read(entries, &mut known);
                steps.page = policy.and_then(|policy| list_pages(policy).iter().find(|page| steps.overlaps(page)));
                if steps.page.is_some()
                    || !entries.iter().all(|of| matches!(of.phase(), Phase::Withdrawn | Phase::Superseded))
                {
                    all.push(steps);
                }
            }
        }
        let mut incidents = Vec::new();
        for policy in policies.values() {
            let has_steps = |page| all.iter().any(|steps| steps.page.is_some_and(|of| std::ptr::eq(of, page)));
            let alone = list_pages(policy).iter().filter(|page| !has_steps(*page));
            incidents.extend(alone.map(|page| describe_page(policy, page)));
        }
        all.sort_by_key(|steps| (steps.scope(), steps.began));
        let mut rest = &all[..];
        while let Some(first) = rest.first() {
            let mut replicas = vec![&first.entries[0].spec.target];
            let mut belongs = |of: &&ReplicaSteps<'a>| {
                let target = &of.entries[0].spec.target;
                let is_other = replicas.iter().rev().take(32).all(|known| known.slot != target.slot);
                replicas.push(target);
                is_other && of.scope() == first.scope() && of.began_with(first)
            };
            let (together, later) = rest.split_at(1 + rest[1..].iter().take_while(&mut belongs).count());
            incidents.push(describe(together, policies.get(first.entries[0].spec.policy.uid.as_str()).copied()));
            rest = later;
        }
        incidents.sort_by_key(|incident| incident.began);
        add_switches(&mut incidents, &switches, &policies.values().copied());
        incidents
    }

    /// The incident of one step, as far as the journal shows it. `others` may have any entries, and an older copy of the step.
    pub fn describe_step<'a>(
        step: &'a NodeRemediation,
        others: impl IntoIterator<Item = &'a NodeRemediation>,
    ) -> Incident {
        let is_earlier = |of: &&NodeRemediation| {
            (&of.spec.policy.uid, &of.spec.target.slot) == (&step.spec.policy.uid, &step.spec.target.slot)
                && (created(of), of.spec.attempt) < (created(step), step.spec.attempt)
                && is_about_a_fault(of)
                && is_about_a_fault(step)
        };
        let entries = replicas(others.into_iter().filter(is_earlier).chain([step])).next().unwrap_or_default();
        let own = entries.chunk_by(|before, next| continues(before, next)).next_back().unwrap_or_default();
        describe(&[Self::default().read(own, &mut Self::default())], None)
    }

    /// `known`: what was read before. Only what is asked for again is kept.
    fn read<'a>(&mut self, entries: &[&'a NodeRemediation], known: &mut Self) -> ReplicaSteps<'a> {
        let mut read = |entry: &NodeRemediation| {
            let meta = &entry.metadata;
            let key = [meta.namespace.clone(), meta.name.clone(), meta.uid.clone()];
            let evidence =
                known.evidence.remove(&key).unwrap_or_else(|| RecordedEvidence::of(&entry.spec.decision).into());
            self.evidence.insert(key, Arc::clone(&evidence));
            evidence
        };
        let all: Vec<_> = entries.iter().map(|entry| read(entry)).collect();
        let depth =
            |of: &&Arc<RecordedEvidence>| of.diagnosis.as_ref().map(mainstay_core::cause::Diagnosis::depth);
        let evidence = all.iter().max_by_key(depth).filter(|of| of.diagnosis.is_some()).unwrap_or(&all[0]);
        let foreseen = match Step::of(&entries[0].spec.action) {
            Step::Grow => Some((Cause::DiskFull, EffectKind::LowDisk)),
            Step::Memory => Some((Cause::OutOfMemory, EffectKind::LowMemory)),
            Step::Upgrade => Some((Cause::UpgradeNeeded, EffectKind::StoppedAtUpgrade)),
            _ => None,
        };
        let has_failed = evidence.diagnosis.is_some() || !entries[0].spec.rules.is_empty();
        let details = all[0].list_details();
        ReplicaSteps {
            entries: entries.to_vec(),
            began: began(entries[0]),
            cause: evidence.diagnosis.as_ref().map(|of| of.cause).or(foreseen.map(|(cause, _)| cause)),
            effect: evidence.effect.or(foreseen.map(|(_, kind)| kind.into())).or(has_failed.then(Effect::default)),
            details: if details.is_empty() { entries[0].spec.rules.clone() } else { details },
            evidence: Arc::clone(evidence),
            page: None,
        }
    }
}

impl<'a> ReplicaSteps<'a> {
    /// Steps with the same scope may be one incident. An upgrade concerns all policies of its network.
    fn scope(&self) -> (&'a str, &'a str, &'static str) {
        let spec = &self.entries[0].spec;
        let policy = if self.cause == Some(Cause::UpgradeNeeded) { "" } else { &spec.policy.uid };
        (&spec.network, policy, self.cause.map_or("", Cause::name))
    }

    fn began_with(&self, first: &Self) -> bool {
        match self.entries[0].incident().zip(first.entries[0].incident()) {
            Some((one, other)) if self.cause != Some(Cause::UpgradeNeeded) => one == other,
            _ => self.began.as_second() - first.began.as_second() <= TOGETHER,
        }
    }

    pub fn last(&self) -> &'a NodeRemediation {
        self.entries[self.entries.len() - 1]
    }

    fn overlaps(&self, page: &PagedIncident) -> bool {
        page.replicas.contains(&self.entries[0].spec.target.slot)
            && page.since.0.duration_since(changed(self.last())) <= SLACK
            && page.until.as_ref().is_none_or(|until| until.0 >= self.began)
    }

    /// The index of the first recovery that no relapse has followed.
    fn find_lasting_recovery(&self) -> Option<usize> {
        (0..self.entries.len()).find(|&index| {
            let entry = self.entries[index];
            recovers(entry) && !self.entries[index + 1..].iter().any(|later| is_a_relapse(entry, later))
        })
    }

    /// The step that ended the fault. A larger disk or memory limit does if nothing else was needed.
    pub fn find_recovery(&self) -> Option<&'a NodeRemediation> {
        let is_resize =
            |entry: &&NodeRemediation| entry.phase() == Phase::Succeeded && Step::of(&entry.spec.action).resizes();
        self.find_lasting_recovery().map(|index| self.entries[index]).or(Some(self.last()).filter(is_resize))
    }

    pub fn find_outcome(&self) -> Outcome {
        let is_asked = |entry: &NodeRemediation| {
            entry.spec.by_hand()
                || entry.status.iter().flat_map(|of| &of.timeline).any(|of| of.phase == Phase::AwaitingApproval)
        };
        // A page after a failover is about the former signer, and has no part in the recovery.
        let mut before = self.entries.iter().take(self.find_lasting_recovery().unwrap_or(usize::MAX));
        let paged = before.any(|entry| entry.spec.action.page.is_some() && entry.phase() == Phase::Succeeded);
        let repairs = |entry| Step::of(entry) != Step::Rejoin || self.entries.iter().any(|of| is_a_repair(of));
        match self.find_recovery() {
            Some(entry) if is_asked(entry) => Outcome::RepairedOnRequest,
            _ if paged => Outcome::OperatorAlerted,
            // A pod also returns to its Services after the repair by a person.
            Some(entry) if self.page.is_none() || repairs(&entry.spec.action) => Outcome::Repaired,
            _ if self.page.is_some() => Outcome::OperatorAlerted,
            _ => Outcome::Unverified,
        }
    }

    pub fn find_end(&self) -> Option<Timestamp> {
        self.find_recovery().map(changed).or_else(|| Some(self.page?.until.as_ref()?.0))
    }
}

/// The entries of each replica, oldest first.
pub(crate) fn replicas<'a>(
    journal: impl IntoIterator<Item = &'a NodeRemediation>,
) -> impl Iterator<Item = Vec<&'a NodeRemediation>> {
    let mut replicas = BTreeMap::<_, Vec<_>>::new();
    for entry in journal {
        replicas.entry((&entry.spec.policy.uid, &entry.spec.target.slot)).or_default().push(entry);
    }
    replicas.into_values().map(|mut entries| {
        entries.sort_by_key(|entry| (created(entry), entry.spec.attempt));
        entries
    })
}

/// The target of a switch is the node that works, and pulls and rollouts are routine.
fn is_about_a_fault(entry: &NodeRemediation) -> bool {
    match Step::of(&entry.spec.action) {
        Step::SwitchUpstream | Step::Pull => false,
        Step::Rollout => entry.phase() == Phase::Failed,
        Step::Failover if entry.spec.action.find_planned_switch().is_some() => entry.phase() == Phase::Failed,
        _ => entry.phase() != Phase::DryRun,
    }
}

fn continues(before: &NodeRemediation, next: &NodeRemediation) -> bool {
    // The restart of a former signer, or of a pod whose volume has grown.
    let follows_up = next.spec.action.restart.is_some()
        && next.spec.rules.is_empty()
        && !next.spec.by_hand()
        && before.spec.target.uid == next.spec.target.uid
        && !(recovers(before) && before.spec.action.restart.is_some());
    if let Some((one, other)) =
        before.incident().zip(next.incident()).filter(|_| !follows_up && next.spec.action.rejoin.is_none())
    {
        return one == other;
    }
    let pause = began(next).as_second() - changed(before).as_second();
    next.spec.action.rejoin.is_some() || pause < if recovers(before) && !follows_up { 0 } else { APART }
}

fn began(entry: &NodeRemediation) -> Timestamp {
    instant(entry.spec.breach_at).unwrap_or_else(|| created(entry))
}

/// Once the work has moved to another pod, this one may go on failing.
fn is_a_relapse(recovery: &NodeRemediation, later: &NodeRemediation) -> bool {
    !Step::of(&recovery.spec.action).spec().moves_the_work
        && !later.spec.rules.is_empty()
        && later.spec.action.rejoin.is_none()
        && !matches!(later.phase(), Phase::Withdrawn | Phase::Superseded)
        && created(later) > changed(recovery)
}

/// Whether it has done more than to keep clients away from a pod.
pub(super) fn is_a_repair(entry: &NodeRemediation) -> bool {
    let step = Step::of(&entry.spec.action);
    entry.phase() == Phase::Succeeded && !step.is_a_rotation() && step != Step::Page
}

fn list_pages(policy: &NodeHealthPolicy) -> &[PagedIncident] {
    policy.status.as_ref().map_or(&[], |status| &status.paged_incidents)
}
