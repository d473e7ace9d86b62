//! Incidents: the steps of the journal, grouped by the fault of one replica that led to them.

mod step;

use std::collections::BTreeMap;

use jiff::Timestamp;
use mainstay_core::plan::Step;
use mainstay_resources::{NodeRemediation, Phase};
use serde::Serialize;

pub use step::{StepSummary, doing, summarize};

/// How reports name the journal as a source.
pub const JOURNAL: &str = "journal";

/// A breach this long after the last step on a replica is a new incident (seconds).
const APART: i64 = 3_600;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Incident {
    pub network: String,
    pub namespace: String,
    pub policy: String,
    pub target: String,
    pub began: Timestamp,
    pub outcome: Outcome,
    pub evidence: Vec<String>,
    /// These three count from `began`.
    pub seconds_to_detect: Option<i64>,
    pub seconds_to_act: Option<i64>,
    pub seconds_to_recover: Option<i64>,
    pub steps: Vec<TakenStep>,
    pub source: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    Repaired,
    RepairedOnRequest,
    OperatorAlerted,
    Unverified,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TakenStep {
    pub remediation: String,
    pub step: &'static str,
    pub at: Timestamp,
    pub result: String,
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

pub(crate) fn created(entry: &NodeRemediation) -> Timestamp {
    entry.metadata.creation_timestamp.as_ref().map(|time| time.0).unwrap_or_default()
}

fn ended(entry: &NodeRemediation) -> Timestamp {
    entry.status.as_ref().and_then(|status| status.timeline.last()).map_or(created(entry), |last| last.at.0)
}

fn recovers(entry: &NodeRemediation) -> bool {
    entry.phase() == Phase::Succeeded && Step::of(&entry.spec.action).spec().recovers
}

/// The entries of each replica, oldest first.
pub(crate) fn replicas(journal: &[NodeRemediation]) -> impl Iterator<Item = Vec<&NodeRemediation>> {
    let mut replicas = BTreeMap::<_, Vec<_>>::new();
    for entry in journal {
        replicas.entry((&entry.spec.policy.uid, &entry.spec.target.slot)).or_default().push(entry);
    }
    replicas.into_values().map(|mut entries| {
        entries.sort_by_key(|entry| (created(entry), entry.spec.attempt));
        entries
    })
}

pub fn group(journal: &[NodeRemediation]) -> Vec<Incident> {
    let mut incidents = Vec::new();
    for mut entries in replicas(journal) {
        // The target of a switch is the node that works.
        entries.retain(|entry| entry.phase() != Phase::DryRun && entry.spec.action.switch_upstream.is_none());
        let continues = |before: &&NodeRemediation, next: &&NodeRemediation| {
            let pause = summarize(next).began.as_second() - ended(before).as_second();
            next.spec.action.rejoin.is_some() || pause < if recovers(before) { 0 } else { APART }
        };
        incidents.extend(entries.chunk_by(continues).map(of_steps));
    }
    incidents.sort_by_key(|incident| incident.began);
    incidents
}

fn of_steps(entries: &[&NodeRemediation]) -> Incident {
    let first = summarize(entries[0]);
    let after = |millis: i64| {
        Some(millis.saturating_sub(first.began.as_millisecond()))
            .filter(|after| *after >= 0)
            .map(|after| after.saturating_add(500) / 1000)
    };
    let recovery = entries.iter().find(|entry| recovers(entry));
    let is_asked = |entry: &&NodeRemediation| {
        entry.spec.by_hand()
            || entry.status.iter().flat_map(|of| &of.timeline).any(|of| of.phase == Phase::AwaitingApproval)
    };
    // A page after a failover is about the former signer, and has no part in the recovery.
    let mut before = entries.iter().take_while(|entry| !recovers(entry));
    let paged = before.any(|entry| entry.spec.action.page.is_some() && entry.phase() == Phase::Succeeded);
    let outcome = match recovery {
        Some(entry) if is_asked(entry) => Outcome::RepairedOnRequest,
        _ if paged => Outcome::OperatorAlerted,
        Some(_) => Outcome::Repaired,
        None => Outcome::Unverified,
    };
    let steps = entries.iter().map(|entry| {
        let step = summarize(entry);
        let reasons = step.before.into_iter().filter(|_| step.step == Step::Page);
        let result =
            [format!("{}: {}", step.word, step.message)].into_iter().chain(reasons).collect::<Vec<_>>().join("; ");
        TakenStep { remediation: step.name, step: step.step.name(), at: step.taken, result }
    });
    Incident {
        seconds_to_detect: after(entries[0].spec.detected_at),
        seconds_to_act: entries.iter().find_map(|entry| after(entry.status.as_ref()?.acted_at?)),
        seconds_to_recover: recovery.and_then(|entry| after(ended(entry).as_millisecond())),
        network: first.network,
        namespace: first.namespace,
        policy: first.policy,
        target: first.pod,
        began: first.began,
        outcome,
        evidence: if first.evidence.is_empty() { entries[0].spec.rules.clone() } else { first.evidence },
        steps: steps.collect(),
        source: JOURNAL,
    }
}
