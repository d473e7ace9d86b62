//! Reports of a month and post mortems, from the journal and from recorded telemetry.

mod availability;
pub mod journal;
pub mod markdown;

use jiff::Timestamp;
use mainstay_resources::{NodeHealthPolicy, NodeRemediation};
use serde::Serialize;

use crate::{
    foresight::{float, median},
    incidents::{History, Incident, JOURNAL, Outcome, Worth},
    simulation::Recording,
};

/// From the first instant, and without the second.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Period {
    pub from: Timestamp,
    pub to: Timestamp,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    version: u32,
    scope: String,
    period: Period,
    worth: Worth,
    summary: Vec<Figure>,
    availability: Vec<availability::Row>,
    incidents: Vec<Incident>,
    /// What the sources cannot show.
    gaps: Vec<String>,
    sources: Vec<Source>,
}

/// What a report was made from, described so that a reader can check it.
#[derive(Debug, Serialize)]
pub struct Source {
    pub id: String,
    pub description: String,
}

#[derive(Debug, Serialize)]
struct Figure {
    name: &'static str,
    value: Option<f64>,
    /// The number of incidents that it is based on.
    incidents: usize,
    source: &'static str,
}

/// The steps to report on.
pub struct Journal {
    pub entries: Vec<NodeRemediation>,
    /// Their status has the pages that were no steps.
    pub policies: Vec<NodeHealthPolicy>,
    pub source: Source,
    /// Set if the filters match none of its steps: a misspelt name would look like a month without incidents.
    pub unmatched: Option<String>,
}

impl Journal {
    pub fn list_incidents(&self) -> Vec<Incident> {
        History::default().group(&self.entries, &self.policies)
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{0} has none of the signals reachable, jailed and custom/signed")]
pub struct NoSignalError(String);

impl Report {
    /// `scope` says in words which networks and namespaces the journal is of.
    pub fn new(
        scope: String,
        period: Period,
        journal: Journal,
        telemetry: Vec<(Recording, Source)>,
    ) -> Result<Self, NoSignalError> {
        let mut incidents = journal.list_incidents();
        incidents.retain(|incident| (period.from..period.to).contains(&incident.began));
        let (mut availability, mut sources) = (Vec::new(), vec![journal.source]);
        for (recording, source) in telemetry {
            let rows = availability::rows(&recording, period, &source.id);
            if rows.is_empty() {
                return Err(NoSignalError(source.description));
            }
            availability.extend(rows);
            sources.push(source);
        }
        let mut gaps = journal::gaps(&journal.entries, period);
        gaps.extend(journal.unmatched);
        if journal.policies.is_empty() {
            gaps.push("No policy was given, so pages that were no step of the escalation are missing.".into());
        }
        if availability.iter().any(|row| row.lowest_percent.is_some()) {
            gaps.push(
                "A range of uptime is that of a pod that did not return: it failed, or was removed on purpose."
                    .into(),
            );
        }
        if availability.is_empty() {
            gaps.push("No telemetry was given, so uptime and the times without observation are unknown.".into());
        }
        Ok(Self {
            version: 1,
            scope,
            period,
            worth: Worth::of(&incidents),
            summary: summary(&incidents),
            availability,
            incidents,
            gaps,
            sources,
        })
    }
}

fn summary(incidents: &[Incident]) -> Vec<Figure> {
    let count = |name, count: usize| Figure {
        name,
        value: Some(float(count)),
        incidents: incidents.len(),
        source: JOURNAL,
    };
    let outcomes = [Outcome::Repaired, Outcome::RepairedOnRequest, Outcome::OperatorAlerted, Outcome::Unverified];
    let outcomes = outcomes
        .map(|outcome| count(outcome.words(), incidents.iter().filter(|of| of.outcome == outcome).count()));
    let time = |name, of: fn(&Incident) -> Option<i64>| {
        let times: Vec<_> = incidents.iter().filter_map(of).map(float).collect();
        Figure { name, incidents: times.len(), value: (!times.is_empty()).then(|| median(times)), source: JOURNAL }
    };
    let times = [
        time("median seconds from the first symptom to detection", |of| of.seconds_to_detect),
        time("median seconds from the first symptom to an action", |of| of.seconds_to_act),
        time("median seconds from the first symptom to verified recovery", |of| of.seconds_to_recover),
    ];
    [count("incidents", incidents.len())].into_iter().chain(outcomes).chain(times).collect()
}
