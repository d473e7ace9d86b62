//! One step of an incident: what happened when, and how long each stage took.

use jiff::Timestamp;
use mainstay_core::{
    plan::record::Account,
    steps::{Step, Verification},
};
use mainstay_resources::{NodeRemediation, Phase};

use crate::format::millis;

/// One step of an incident: what its remediation recorded.
pub struct StepSummary {
    pub namespace: String,
    pub name: String,
    pub policy: String,
    pub network: String,
    pub pod: String,
    pub slot: String,
    pub step: Step,
    pub phase: Phase,
    pub is_alert: bool,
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

pub fn summarize(entry: &NodeRemediation) -> StepSummary {
    let (spec, status) = (&entry.spec, entry.status.clone().unwrap_or_default());
    let step = Step::of(&spec.action);
    let at = |millis: i64| Timestamp::from_millisecond(millis).ok().filter(|_| millis > 0);
    let Account { evidence, before, .. } = Account::of(&spec.decision);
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
        (
            if matches!(step.spec().verification, Verification::Handover) {
                "Handed over in"
            } else {
                "Recovered in"
            },
            took(breach, recovered),
        ),
    ];
    let mut events = Vec::new();
    if let Some(breach) = breach.filter(|_| !spec.rules.is_empty() || step == Step::Rejoin) {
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
    StepSummary {
        namespace: entry.metadata.namespace.clone().unwrap_or_default(),
        name: entry.metadata.name.clone().unwrap_or_default(),
        policy: spec.policy.name.clone(),
        network: spec.network.clone(),
        pod: spec.target.pod.clone(),
        slot: spec.target.slot.clone(),
        step,
        phase: entry.phase(),
        is_alert: spec.action.page.is_some(),
        word: result(entry).to_owned(),
        message: status.message,
        began: breach.unwrap_or(created),
        taken: acted.unwrap_or(created),
        stages: stages.into_iter().filter_map(|(label, value)| Some((label, value?))).collect(),
        evidence,
        before,
        events,
    }
}

fn result(entry: &NodeRemediation) -> &'static str {
    let page = entry.spec.action.page.is_some();
    match entry.phase() {
        Phase::Pending | Phase::Acting | Phase::Verifying => doing(entry),
        Phase::AwaitingApproval => "Waits for approval",
        Phase::Succeeded if page => "Alert sent",
        Phase::Succeeded => "Done",
        Phase::Failed => "Failed",
        Phase::Superseded | Phase::Withdrawn => "Withdrawn",
        Phase::DryRun => "Dry run",
    }
}

/// What a running remediation does, in a word or two.
pub fn doing(entry: &NodeRemediation) -> &'static str {
    Step::of(&entry.spec.action).spec().words.doing
}

fn sentence(step: Step, phase: Phase) -> String {
    let what = step.spec().words.noun;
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
