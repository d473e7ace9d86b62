//! The list of incidents, and one of them.

use mainstay_analysis::incidents::{History, Incident};
use serde::Serialize;

use crate::dashboard::facts::{Filter, State, names};

const MOST: usize = 100;

#[derive(Debug, Serialize)]
pub struct List {
    /// The newest first.
    pub incidents: Vec<Incident>,
    /// With those that are left out.
    pub count: usize,
}

impl List {
    pub fn of(state: &State, filter: &Filter) -> Self {
        Self {
            incidents: list_newest(state, filter).take(MOST).cloned().collect(),
            count: list_newest(state, filter).count(),
        }
    }
}

pub fn list_newest<'a>(state: &'a State, filter: &'a Filter) -> impl Iterator<Item = &'a Incident> {
    state.incidents().iter().rev().filter(|incident| filter.has_incident(state, incident))
}

/// `name`: that of the incident, or of any of its steps. A routine step, such as a rollout, is shown alone.
pub fn find(state: &State, namespace: &str, name: &str) -> Result<Incident, String> {
    let is_named = |of: &&Incident| of.id == name || of.steps.iter().any(|step| step.remediation == name);
    let step = state.remediations.iter().find(|entry| names(&entry.metadata) == (namespace, name));
    let incident =
        state.incidents().iter().filter(|of| step.is_some() || of.namespace == namespace).find(is_named);
    incident.cloned().or_else(|| Some(History::describe_step(step?, []))).ok_or_else(|| {
        format!("Namespace {namespace} has no incident {name}. Mainstay keeps each for at least 7 days.")
    })
}
