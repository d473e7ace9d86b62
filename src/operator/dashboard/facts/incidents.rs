//! PURE. Remediations as incidents: what happened when, and how long each stage took.

use std::sync::Arc;

use jiff::Timestamp;
use mainstay_core::plan::{Step, record::Account};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase};

use super::{
    Filter, Look, State,
    format::millis,
    overview::{doing, names},
};

/// How old a remediation may be to belong to the incident of another one on the same replica.
const SAME: i64 = 3600;

/// One remediation.
pub struct Incident {
    pub namespace: String,
    pub name: String,
    pub policy: String,
    pub network: String,
    pub pod: String,
    pub slot: String,
    pub step: Step,
    pub look: Look,
    /// Its result or phase, in words.
    pub word: String,
    pub message: String,
    pub began: Timestamp,
    /// When the step was taken, or else decided.
    pub taken: Timestamp,
    /// How long each stage took, with its label.
    pub stages: Vec<(&'static str, String)>,
    pub evidence: Vec<String>,
    pub before: Vec<String>,
    pub events: Vec<(Timestamp, String)>,
}

pub fn incident(entry: &NodeRemediation) -> Incident {
    let (namespace, name) = names(&entry.metadata);
    let (spec, status) = (&entry.spec, entry.status.clone().unwrap_or_default());
    let step = Step::of(&spec.action);
    let (look, word) = result(entry);
    let at = |millis: i64| Timestamp::from_millisecond(millis).ok().filter(|_| millis > 0);
    let Account { evidence, before } = Account::of(&spec.decision);
    let created = entry.metadata.creation_timestamp.as_ref().map_or(Timestamp::UNIX_EPOCH, |time| time.0);
    let end = status.timeline.iter().find(|change| change.phase.is_final()).map(|change| change.at.0);
    let (breach, detected, acted) = (at(spec.breach_at), at(spec.detected_at), status.acted_at.and_then(at));
    let took = |from: Option<Timestamp>, to: Option<Timestamp>| {
        let length = to?.as_millisecond() - from?.as_millisecond();
        (length >= 0).then(|| millis(length))
    };
    let recovered = end.filter(|_| status.phase == Phase::Succeeded && step != Step::Page);
    let stages = [
        ("Detected in", took(breach, detected)),
        ("Acted in", took(detected, acted)),
        (if step == Step::Failover { "Handed over in" } else { "Recovered in" }, took(breach, recovered)),
    ];
    let mut events = Vec::new();
    if let Some(breach) = breach {
        events.push((breach, format!("The first breach of {}", spec.rules.join(", "))));
    }
    if let Some(detected) = detected {
        events.push((detected, "The target counted as unhealthy".to_owned()));
    }
    for change in &status.timeline {
        // The journal has whole seconds, so a change may seem older than its cause.
        events.push((change.at.0.max(detected.unwrap_or(change.at.0)), sentence(step, change.phase)));
    }
    events.sort_by_key(|(at, _)| *at);
    Incident {
        namespace,
        name,
        policy: spec.policy.name.clone(),
        network: spec.network.clone(),
        pod: spec.target.pod.clone(),
        slot: spec.target.slot.clone(),
        step,
        look,
        word,
        message: status.message,
        began: breach.unwrap_or(created),
        taken: acted.unwrap_or(created),
        stages: stages.into_iter().filter_map(|(label, value)| Some((label, value?))).collect(),
        evidence,
        before,
        events,
    }
}

/// The incidents that match, newest first, without attempts that took no step; and how many there are.
pub fn recent(state: &State, filter: &Filter, most: usize) -> (Vec<Incident>, usize) {
    let mut found: Vec<_> = state
        .remediations
        .iter()
        .filter(|entry| !matches!(entry.phase(), Phase::Withdrawn | Phase::Superseded))
        .filter(|entry| filter.network.is_empty() || filter.network == entry.spec.network)
        .filter(|entry| {
            filter.namespace.is_empty() || entry.metadata.namespace.as_ref() == Some(&filter.namespace)
        })
        .filter(|entry| filter.finds(&entry.spec.target.pod))
        .filter(|entry| {
            let of = |policy: &&Arc<NodeHealthPolicy>| {
                policy.metadata.namespace == entry.metadata.namespace
                    && policy.metadata.name.as_ref() == Some(&entry.spec.policy.name)
            };
            filter.role.is_empty() || state.policies.iter().find(of).is_some_and(|policy| filter.accepts(policy))
        })
        .collect();
    found.sort_by_key(|entry| std::cmp::Reverse(entry.metadata.creation_timestamp.as_ref().map(|time| time.0)));
    let all = found.len();
    (found.into_iter().take(most).map(|entry| incident(entry)).collect(), all)
}

/// The other steps on the same replica within an hour, oldest first.
pub fn related(state: &State, of: &NodeRemediation) -> Vec<Incident> {
    let created =
        |entry: &NodeRemediation| entry.metadata.creation_timestamp.as_ref().map(|time| time.0.as_second());
    let mut found: Vec<_> = state
        .remediations
        .iter()
        .filter(|entry| {
            entry.metadata.namespace == of.metadata.namespace
                && entry.metadata.name != of.metadata.name
                && entry.spec.target.slot == of.spec.target.slot
                && created(entry).zip(created(of)).is_some_and(|(a, b)| (a - b).abs() <= SAME)
        })
        .collect();
    found.sort_by_key(|entry| created(entry));
    found.into_iter().map(|entry| incident(entry)).collect()
}

fn result(entry: &NodeRemediation) -> (Look, String) {
    let page = entry.spec.action.page.is_some();
    match entry.phase() {
        Phase::Pending | Phase::Acting | Phase::Verifying => (Look::Repairing, doing(entry).to_owned()),
        Phase::AwaitingApproval => (Look::Suspect, "Waits for approval".to_owned()),
        Phase::Succeeded if page => (Look::Unhealthy, "Alert sent".to_owned()),
        Phase::Succeeded => (Look::Healthy, "Done".to_owned()),
        Phase::Failed => (Look::Unhealthy, "Failed".to_owned()),
        Phase::Superseded | Phase::Withdrawn => (Look::Unknown, "Withdrawn".to_owned()),
        Phase::DryRun => (Look::Unknown, "Dry run".to_owned()),
    }
}

fn sentence(step: Step, phase: Phase) -> String {
    let what = match step {
        Step::Reroute => "re-routing",
        Step::Rejoin => "return to its Services",
        Step::Restart => "restart",
        Step::Job => "job",
        Step::Failover => "failover",
        Step::Page => "alert",
    };
    match phase {
        Phase::Pending => format!("The {what} was decided and recorded"),
        Phase::AwaitingApproval => format!("The {what} waits for approval"),
        Phase::Acting => format!("The {what} began: all guards passed again"),
        Phase::Verifying => format!("The {what} was accepted; the health of the target is observed"),
        Phase::Succeeded if step == Step::Page => "The alert was delivered".to_owned(),
        Phase::Succeeded => format!("The {what} had the wanted effect"),
        Phase::Failed => format!("The {what} did not have the wanted effect"),
        Phase::Superseded => "The target had changed: nothing was done".to_owned(),
        Phase::Withdrawn => "A guard blocked it: nothing was done".to_owned(),
        Phase::DryRun => "Only recorded (mode DryRun)".to_owned(),
    }
}
