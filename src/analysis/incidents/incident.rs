//! One incident with its outcome and its times, from its steps or from its recorded page.

use jiff::Timestamp;
use mainstay_core::{
    cause::{Diagnosis, Effect},
    plan::{RecordedEvidence, Step},
};
use mainstay_resources::{
    NodeHealthPolicy, NodeRemediation, PagedIncident,
    reported::{Activity, Attention, Cause},
};
use serde::Serialize;

use super::{
    Account, TakenStep,
    account::SLACK,
    history::{ReplicaSteps, is_a_repair},
    name_pods,
    next::Next,
    steps::{changed, instant},
};

/// How reports name the journal as a source.
pub const JOURNAL: &str = "journal";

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
    if current.recovered {
        return None;
    }
    Some(Account::with_steps(current, journal, &status.paged_incidents))
}

pub(super) fn describe(together: &[ReplicaSteps<'_>], policy: Option<&NodeHealthPolicy>) -> Incident {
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
    let RecordedEvidence { diagnosis, trigger, rules, pod_kind, .. } = &*first.evidence;
    let of_rule = rules.first().map(|(_, evidence)| evidence);
    let evidence = diagnosis.as_ref().map(|of| &of.evidence).or(trigger.as_ref()).or(of_rule);
    let mut account = Account {
        // The journal has whole seconds, and the length of the incident is rounded.
        since: first.began.round(jiff::Unit::Second).ok(),
        until: ended,
        cause: first.cause,
        is_guess: diagnosis.as_ref().is_some_and(|found| found.is_guess),
        incident: entry.incident().unwrap_or_default().to_owned(),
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
        let usual = Diagnosis::new(first.cause.unwrap_or(Cause::Unknown), "");
        account.advice = diagnosis.as_ref().unwrap_or(&usual).advise(*pod_kind);
    }
    account
}

/// An incident without a step.
pub(super) fn describe_page(policy: &NodeHealthPolicy, page: &PagedIncident) -> Incident {
    let name = policy.metadata.name.clone().unwrap_or_default();
    let (began, ended) = (page.since.0, page.until.as_ref().map(|until| until.0));
    let mut recorded = Account {
        since: Some(began),
        until: ended,
        cause: Cause::parse(&page.cause),
        is_guess: page.guess,
        evidence: page.cause_message.clone(),
        incident: page.id.clone(),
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
        account: find_current(ended.is_none().then_some(policy), (replica, page.paged_at.0), [])
            .unwrap_or(recorded),
        evidence: vec![page.cause_message.clone()],
        seconds_to_detect: None,
        seconds_to_act: None,
        seconds_to_recover: None,
        steps: Vec::new(),
        source: JOURNAL,
    }
}
