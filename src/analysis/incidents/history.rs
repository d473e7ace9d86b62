//! Past and present incidents: the steps of the journal and the recorded pages, grouped by the fault that led to them.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;
use mainstay_core::{
    cause::{Effect, EffectKind, advice},
    plan::{RecordedEvidence, Step},
};
use mainstay_resources::{
    NodeHealthPolicy, NodeRemediation, PagedIncident, Phase,
    reported::{Activity, Attention, Cause},
};
use serde::Serialize;

use super::{
    Account, TOGETHER, TakenStep,
    account::SLACK,
    name_pods,
    next::Next,
    steps::{changed, created, instant},
    switches::add_switches,
};

/// How reports name the journal as a source.
pub const JOURNAL: &str = "journal";

/// A breach this long after the last step on a replica is a new incident (seconds).
const APART: i64 = 3_600;

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Incident {
    /// The name of its first remediation; without one, that of its policy with the time.
    pub id: String,
    pub network: String,
    pub namespace: String,
    pub policy: String,
    /// The first of its pods.
    pub target: String,
    pub pods: Vec<String>,
    pub began: Timestamp,
    /// When its work was done again, if that is known.
    pub ended: Option<Timestamp>,
    pub outcome: Outcome,
    /// Whether its steps were taken on pods that worked, as on request. It then counts for nothing in [`Worth`](super::Worth).
    pub planned: bool,
    /// Whether its pods recovered by themselves, while Mainstay kept clients away from them.
    pub only_rerouted: bool,
    /// Whether it needed a repair, and got one without a page or a person.
    pub page_avoided: bool,
    pub account: Account,
    /// The rules that fired at its first step, by their names.
    pub evidence: Vec<String>,
    /// These three count from `began`.
    pub seconds_to_detect: Option<i64>,
    pub seconds_to_act: Option<i64>,
    pub seconds_to_recover: Option<i64>,
    pub steps: Vec<TakenStep>,
    pub source: &'static str,
}

/// From the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    Repaired,
    RepairedOnRequest,
    Unverified,
    OperatorAlerted,
}

impl Incident {
    /// Whether a repair ended it, without a person.
    pub fn was_ended_by_mainstay(&self) -> bool {
        self.outcome == Outcome::Repaired && !self.only_rerouted && !self.planned
    }
}

impl Outcome {
    pub const fn words(self) -> &'static str {
        match self {
            Self::Repaired => "repaired automatically",
            Self::RepairedOnRequest => "repaired on an operator's request or approval",
            Self::OperatorAlerted => "handed to an operator by an alert",
            Self::Unverified => "without a recorded recovery or alert",
        }
    }
}

/// Groups steps into incidents. It keeps what it has read of each decision, which never changes and is slow to read.
#[derive(Debug, Default)]
pub struct History {
    /// By namespace, name and uid.
    evidence: BTreeMap<[Option<String>; 3], Arc<RecordedEvidence>>,
}

/// The steps on one replica in one incident, oldest first.
struct ReplicaSteps<'a> {
    entries: Vec<&'a NodeRemediation>,
    began: Timestamp,
    /// That of the step that explains most.
    evidence: Arc<RecordedEvidence>,
    /// The rules of the first step.
    details: Vec<String>,
    cause: Option<Cause>,
    effect: Option<Effect>,
    page: Option<&'a PagedIncident>,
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
                is_other
                    && of.scope() == first.scope()
                    && of.began.as_second() - first.began.as_second() <= TOGETHER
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

    fn last(&self) -> &'a NodeRemediation {
        self.entries[self.entries.len() - 1]
    }

    fn overlaps(&self, page: &PagedIncident) -> bool {
        page.replicas.contains(&self.entries[0].spec.target.slot)
            && page.since.0.duration_since(changed(self.last())) <= SLACK
            && page.until.as_ref().is_none_or(|until| until.0 >= self.began)
    }

    /// The step that ended the fault. A larger disk or memory limit does if nothing else was needed.
    fn find_recovery(&self) -> Option<&'a NodeRemediation> {
        let is_resize =
            |entry: &&NodeRemediation| entry.phase() == Phase::Succeeded && Step::of(&entry.spec.action).resizes();
        self.entries.iter().copied().find(|entry| recovers(entry)).or(Some(self.last()).filter(is_resize))
    }

    fn find_outcome(&self) -> Outcome {
        let is_asked = |entry: &NodeRemediation| {
            entry.spec.by_hand()
                || entry.status.iter().flat_map(|of| &of.timeline).any(|of| of.phase == Phase::AwaitingApproval)
        };
        // A page after a failover is about the former signer, and has no part in the recovery.
        let mut before = self.entries.iter().take_while(|entry| !recovers(entry));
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

    fn find_end(&self) -> Option<Timestamp> {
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
        _ => entry.phase() != Phase::DryRun,
    }
}

fn continues(before: &NodeRemediation, next: &NodeRemediation) -> bool {
    // The restart of a former signer, or of a pod whose volume has grown.
    let follows_up = next.spec.action.restart.is_some()
        && next.spec.rules.is_empty()
        && !next.spec.by_hand()
        && before.spec.target.uid == next.spec.target.uid;
    let pause = began(next).as_second() - changed(before).as_second();
    next.spec.action.rejoin.is_some() || pause < if recovers(before) && !follows_up { 0 } else { APART }
}

fn began(entry: &NodeRemediation) -> Timestamp {
    instant(entry.spec.breach_at).unwrap_or_else(|| created(entry))
}

fn recovers(entry: &NodeRemediation) -> bool {
    entry.phase() == Phase::Succeeded && Step::of(&entry.spec.action).spec().recovers
}

/// Whether it has done more than to keep clients away from a pod.
fn is_a_repair(entry: &NodeRemediation) -> bool {
    let step = Step::of(&entry.spec.action);
    entry.phase() == Phase::Succeeded && !step.is_a_rotation() && step != Step::Page
}

fn list_pages(policy: &NodeHealthPolicy) -> &[PagedIncident] {
    policy.status.as_ref().map_or(&[], |status| &status.paged_incidents)
}

pub(super) fn advise_approval(entry: &NodeRemediation) -> String {
    let (meta, noun) = (&entry.metadata, Step::of(&entry.spec.action).spec().words.noun);
    let (name, namespace) =
        (meta.name.as_deref().unwrap_or_default(), meta.namespace.as_deref().unwrap_or_default());
    format!(
        "review the {noun} with `mainstay approve {name} -n {namespace} --show`, and approve it with the same without --show"
    )
}

/// The account of the status, if the incident that began at `began` and had this step last goes on.
fn find_current<'a>(
    policy: Option<&NodeHealthPolicy>,
    (replica, changed): (&str, Timestamp),
    journal: impl IntoIterator<Item = &'a NodeRemediation>,
) -> Option<Account> {
    let status = policy?.status.as_ref()?;
    let current = status.incidents.iter().find(|of| {
        (of.replicas.iter().any(|known| known == replica) || (of.replicas.is_empty() && replica.is_empty()))
            && of.since.as_ref().is_some_and(|since| since.0.duration_since(changed) <= SLACK)
    })?;
    if current.effect.ends_with(super::AGAIN) {
        return None;
    }
    Some(Account::with_steps(current, journal, &status.paged_incidents))
}

fn describe(together: &[ReplicaSteps<'_>], policy: Option<&NodeHealthPolicy>) -> Incident {
    let (first, entry) = (&together[0], together[0].entries[0]);
    let entries = || together.iter().flat_map(|steps| steps.entries.iter().copied());
    let after = |at: Timestamp| {
        let millis = at.as_millisecond().saturating_sub(first.began.as_millisecond());
        (millis >= 0).then(|| millis.saturating_add(500) / 1000)
    };
    let last_of_all = |times: Option<Vec<Timestamp>>| times?.into_iter().max();
    let ended = last_of_all(together.iter().map(ReplicaSteps::find_end).collect());
    let recovered = last_of_all(together.iter().map(|steps| steps.find_recovery().map(changed)).collect());
    let outcome = together.iter().map(ReplicaSteps::find_outcome).max().unwrap_or(Outcome::Unverified);
    let mut pods: Vec<_> = together.iter().map(|steps| steps.entries[0].spec.target.pod.clone()).collect();
    pods.sort();
    let mut steps: Vec<_> = entries().map(TakenStep::of).collect();
    steps.sort_by_key(|step| step.at);
    let mut recorded = Account { done: steps.clone(), ..describe_record(together, &pods, ended) };
    recorded.add_page(together.iter().filter_map(|steps| Some(steps.page?.paged_at.0)).min());
    let is_unpaged = recorded.paged_at().is_none();
    let current = together
        .iter()
        .filter(|steps| steps.entries[0].spec.policy.uid == entry.spec.policy.uid)
        .find_map(|steps| {
            // After a failover the former signer may still be down.
            let is_over = steps.find_recovery().is_some_and(|of| !Step::of(&of.spec.action).spec().moves_the_work);
            find_current(
                policy.filter(|_| !is_over),
                (&steps.last().spec.target.slot, changed(steps.last())),
                entries(),
            )
        });
    Incident {
        id: entry.metadata.name.clone().unwrap_or_default(),
        network: entry.spec.network.clone(),
        namespace: entry.metadata.namespace.clone().unwrap_or_default(),
        policy: entry.spec.policy.name.clone(),
        target: entry.spec.target.pod.clone(),
        pods,
        began: first.began,
        ended,
        outcome,
        planned: first.effect.is_none() && is_unpaged,
        only_rerouted: outcome == Outcome::Repaired && !entries().any(is_a_repair),
        page_avoided: outcome == Outcome::Repaired
            && is_unpaged
            && first.effect.is_some()
            && entries().any(is_a_repair),
        account: current.unwrap_or(recorded),
        evidence: first.details.clone(),
        seconds_to_detect: instant(entry.spec.detected_at).and_then(after),
        seconds_to_act: entries().filter_map(|entry| after(instant(entry.status.as_ref()?.acted_at?)?)).min(),
        seconds_to_recover: recovered.and_then(after),
        steps,
        source: JOURNAL,
    }
}

/// What the recorded decisions say.
fn describe_record(together: &[ReplicaSteps<'_>], pods: &[String], ended: Option<Timestamp>) -> Account {
    let (first, entry) = (&together[0], together[0].entries[0]);
    let is_of_one_policy = together.iter().all(|steps| steps.entries[0].spec.policy.uid == entry.spec.policy.uid);
    let subject = if is_of_one_policy || pods.len() <= 3 {
        let namespace = entry.metadata.namespace.as_deref().unwrap_or_default();
        name_pods(pods, pods.len(), &format!("{namespace}/{}", entry.spec.policy.name))
    } else {
        format!("{} pods of network {}", pods.len(), entry.spec.network)
    };
    let effects: Vec<_> = together.iter().filter_map(|steps| steps.effect).collect();
    let noun = Step::of(&entry.spec.action).spec().words.noun;
    let effect = match first.effect {
        Some(_) => format!("{subject} {}", Effect::summarize(&effects).describe(pods.len())),
        None if entry.spec.by_hand() => format!("{subject}: {noun} on request"),
        None if Step::of(&entry.spec.action) == Step::SwitchUpstream => format!("{subject} becomes the upstream"),
        None => format!("{subject}: planned {noun}"),
    };
    let RecordedEvidence { diagnosis, trigger, rules, .. } = &*first.evidence;
    let of_rule = rules.first().map(|(_, evidence)| evidence);
    let evidence = diagnosis.as_ref().map(|of| &of.evidence).or(trigger.as_ref()).or(of_rule);
    let mut account = Account {
        // The journal has whole seconds, and the length of the incident is rounded.
        since: first.began.round(jiff::Unit::Second).ok(),
        until: ended,
        cause: first.cause,
        evidence: evidence.cloned().unwrap_or_default(),
        ..Account::new(effect)
    };
    let open = together.iter().flat_map(|steps| &steps.entries).find(|entry| !entry.phase().is_final());
    if let Some(open) = open.filter(|open| open.spec.action.page.is_none()) {
        let Next { activity, text, at } = Next::of_open_step(open);
        (account.activity, account.next, account.next_at) = (activity, text, at);
        if activity == Activity::Blocked {
            (account.attention, account.advice) = (Attention::Now, advise_approval(open));
        }
    } else if ended.is_none()
        && together.iter().any(|steps| open.is_some() || steps.find_outcome() == Outcome::OperatorAlerted)
    {
        let usual = advice(first.cause.unwrap_or(Cause::Unknown));
        diagnosis.as_ref().map_or(usual, |of| &of.advice).clone_into(&mut account.advice);
    }
    account
}

/// An incident without a step.
fn describe_page(policy: &NodeHealthPolicy, page: &PagedIncident) -> Incident {
    let name = policy.metadata.name.clone().unwrap_or_default();
    let (began, ended) = (page.since.0, page.until.as_ref().map(|until| until.0));
    let mut recorded = Account {
        since: Some(began),
        until: ended,
        cause: Cause::parse(&page.cause),
        evidence: page.cause_message.clone(),
        ..Account::new(page.effect.clone())
    };
    recorded.add_page(Some(page.paged_at.0));
    let replica = page.replicas.first().map_or("", String::as_str);
    Incident {
        id: format!("{name}-{}", page.paged_at.0.as_second()),
        network: policy.spec.network.clone(),
        namespace: policy.metadata.namespace.clone().unwrap_or_default(),
        target: page.replicas.first().unwrap_or(&name).clone(),
        policy: name,
        pods: page.replicas.clone(),
        began,
        ended,
        outcome: Outcome::OperatorAlerted,
        planned: false,
        only_rerouted: false,
        page_avoided: false,
        account: find_current(Some(policy).filter(|_| ended.is_none()), (replica, page.paged_at.0), [])
            .unwrap_or(recorded),
        evidence: vec![page.cause_message.clone()],
        seconds_to_detect: None,
        seconds_to_act: None,
        seconds_to_recover: None,
        steps: Vec::new(),
        source: JOURNAL,
    }
}
