//! The steps of an incident, as the journal has them.

use jiff::Timestamp;
use mainstay_core::plan::{Step, steps::Verification};
use mainstay_resources::{NodeRemediation, Phase, reported::RemediationReason};
use serde::Serialize;

use crate::format;

/// More steps than this are counted by kind.
const LISTED: usize = 4;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TakenStep {
    /// Empty for a page that was no step of the escalation.
    pub remediation: String,
    pub step: Step,
    pub pod: String,
    /// When it was taken, or else decided.
    pub at: Timestamp,
    pub ended: Option<Timestamp>,
    pub state: StepState,
    /// Its state and its last message.
    pub result: String,
    #[serde(skip)]
    pub message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum StepState {
    AwaitsApproval,
    Running,
    Done,
    Failed,
    /// It is unknown whether it has helped.
    Unverified,
    Withdrawn,
    DryRun,
}

pub(crate) fn created(entry: &NodeRemediation) -> Timestamp {
    entry.metadata.creation_timestamp.as_ref().map_or_default(|time| time.0)
}

/// The time of its last change.
pub(super) fn changed(entry: &NodeRemediation) -> Timestamp {
    entry.status.as_ref().and_then(|status| status.timeline.last()).map_or(created(entry), |last| last.at.0)
}

/// Unix milliseconds, of which 0 means none.
pub(super) fn instant(millis: i64) -> Option<Timestamp> {
    Timestamp::from_millisecond(millis).ok().filter(|_| millis > 0)
}

impl TakenStep {
    pub fn of(entry: &NodeRemediation) -> Self {
        let (step, status) = (Step::of(&entry.spec.action), entry.status.as_ref());
        let is_unverified = status.is_some_and(|of| of.reason == RemediationReason::Unverified.name());
        let (state, word) = match entry.phase() {
            Phase::Pending | Phase::Acting | Phase::Verifying => (StepState::Running, step.spec().words.doing),
            Phase::AwaitingApproval => (StepState::AwaitsApproval, "Waits for approval"),
            Phase::Succeeded => (StepState::Done, if step == Step::Page { "Alert sent" } else { "Done" }),
            Phase::Failed => (if is_unverified { StepState::Unverified } else { StepState::Failed }, "Failed"),
            Phase::Superseded | Phase::Withdrawn => (StepState::Withdrawn, "Withdrawn"),
            Phase::DryRun => (StepState::DryRun, "Dry run"),
        };
        let message = status.map_or_default(|of| of.message.clone());
        Self {
            remediation: entry.metadata.name.clone().unwrap_or_default(),
            step,
            pod: entry.spec.target.pod.clone(),
            at: status.and_then(|of| instant(of.acted_at?)).unwrap_or_else(|| created(entry)),
            ended: entry.phase().is_final().then(|| changed(entry)),
            state,
            result: if message.is_empty() { word.to_owned() } else { format!("{word}: {message}") },
            message,
        }
    }

    /// The page of an outage.
    pub(super) fn page(at: Timestamp) -> Self {
        Self {
            remediation: String::new(),
            step: Step::Page,
            pod: String::new(),
            at,
            ended: Some(at),
            state: StepState::Done,
            result: "Alert sent".into(),
            message: String::new(),
        }
    }

    pub fn is_a_page(&self) -> bool {
        self.step == Step::Page && self.state == StepState::Done
    }

    /// Such as `restarted`, or `restart did not help`.
    pub fn summarize(&self) -> String {
        let words = &self.step.spec().words;
        match self.state {
            StepState::Done => words.done.to_owned(),
            StepState::AwaitsApproval => format!("{} waits for approval", words.noun),
            StepState::Running => format!("{} begun", words.noun),
            StepState::Failed if self.step == Step::Page => "alert not delivered".to_owned(),
            StepState::Failed => format!("{} without success", words.noun),
            StepState::Unverified => format!("{} with an unknown result", words.noun),
            StepState::Withdrawn => format!("{} withdrawn", words.noun),
            StepState::DryRun => format!("{} recorded as a dry run", words.noun),
        }
    }
}

/// What was done, in one sentence; `None` if nothing was. A delivered page is no repair.
pub(super) fn describe(steps: &[TakenStep], now: Timestamp) -> Option<String> {
    let is_taken = |of: &&TakenStep| !matches!(of.state, StepState::AwaitsApproval | StepState::Withdrawn);
    let taken: Vec<_> = steps.iter().filter(is_taken).filter(|of| !of.is_a_page()).collect();
    let first = taken.first()?;
    // The result of a switch names its pod.
    let is_named = |of: &TakenStep| of.step != Step::SwitchUpstream;
    let has_several_pods = taken.iter().any(|of| of.pod != first.pod && is_named(of));
    let describe_one = |of: &TakenStep| {
        let pod = if has_several_pods && is_named(of) { format!("{}: ", of.pod) } else { String::new() };
        let moves_the_work =
            matches!(of.step.spec().verification, Verification::Handover) || of.step == Step::SwitchUpstream;
        let result = if moves_the_work && of.state == StepState::Done {
            format!(" ({})", of.message)
        } else {
            String::new()
        };
        format!("{pod}{} at {}{result}", of.summarize(), format::moment(of.at, now))
    };
    if taken.len() <= LISTED {
        return Some(taken.into_iter().map(describe_one).collect::<Vec<_>>().join("; "));
    }
    let mut kinds: Vec<(&TakenStep, usize)> = Vec::new();
    for step in taken {
        match kinds.iter_mut().find(|(of, _)| (of.step, of.state) == (step.step, step.state)) {
            Some(kind) => *kind = (step, kind.1 + 1),
            None => kinds.push((step, 1)),
        }
    }
    let describe_kind = |(last, times): (&TakenStep, usize)| match times {
        1 => describe_one(last),
        _ => format!("{} {times} times, last at {}", last.summarize(), format::moment(last.at, now)),
    };
    Some(kinds.into_iter().map(describe_kind).collect::<Vec<_>>().join("; "))
}
