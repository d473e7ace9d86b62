//! The result of a simulation.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::{
    health::{Finding, HealthState},
    plan::{Guard, Step},
};
use mainstay_resources::{Phase, policy::Severity};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SimulationResult {
    /// The wall clock at the beginning (milliseconds since the Unix epoch).
    pub begins_at: i64,
    /// The length of the simulation (milliseconds).
    pub until: u64,
    pub tracks: BTreeMap<String, Track>,
    pub events: Vec<Event>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Track {
    /// Each health state and when it began (milliseconds from the beginning).
    pub health_states: Vec<(u64, HealthState)>,
    /// How often each step was taken.
    pub steps: BTreeMap<Step, u32>,
    /// How long each guard was the first that blocked a step (milliseconds).
    pub held: BTreeMap<Guard, u64>,
    /// The rules of severity `Warning` that fire.
    pub warnings: BTreeSet<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// Milliseconds from the beginning.
    pub at: u64,
    pub target: String,
    pub what: What,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// A new health state, and why.
    Health(HealthState, String),
    /// A rule of severity `Warning` fires, with its evidence, or has cleared.
    Warning(String, Option<String>),
    /// Another guard blocks a step, and why.
    Blocked(Guard, String),
    /// A step and the number of its attempt.
    Begun(Step, i32),
    /// A step has ended: with its attempt, its phase and a message.
    Ended(Step, i32, Phase, String),
}

impl SimulationResult {
    pub(super) fn note_warnings(&mut self, at: u64, target: &str, findings: &[Finding]) {
        let Some(track) = self.tracks.get_mut(target) else { return };
        let firing = || findings.iter().filter(|finding| finding.firing && finding.severity == Severity::Warning);
        let mut before =
            std::mem::replace(&mut track.warnings, firing().map(|finding| finding.rule.clone()).collect());
        for finding in firing().filter(|finding| !before.remove(&finding.rule)) {
            self.note(at, target, What::Warning(finding.rule.clone(), Some(finding.evidence.clone())));
        }
        for rule in before {
            self.note(at, target, What::Warning(rule, None));
        }
    }

    pub(super) fn note(&mut self, at: u64, target: &str, what: What) {
        let track = self.tracks.entry(target.to_owned()).or_default();
        match &what {
            What::Health(kind, _) => track.health_states.push((at, *kind)),
            What::Ended(step, _, phase, _) if !matches!(phase, Phase::Withdrawn | Phase::Superseded) => {
                *track.steps.entry(*step).or_default() += 1;
            }
            What::Warning(..) | What::Blocked(..) | What::Begun(..) | What::Ended(..) => {}
        }
        self.events.push(Event { at, target: target.to_owned(), what });
    }
}

impl Track {
    /// How long (milliseconds) the target was in this health state until `until`.
    pub fn time(&self, kind: HealthState, until: u64) -> u64 {
        let ends = self.health_states.iter().skip(1).map(|(at, _)| *at).chain([until]);
        let spans = self.health_states.iter().zip(ends);
        spans.filter(|((_, of), _)| *of == kind).map(|((from, _), to)| to.saturating_sub(*from)).sum()
    }

    pub fn count(&self, step: Step) -> u32 {
        self.steps.get(&step).copied().unwrap_or(0)
    }
}
