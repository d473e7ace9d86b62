//! PURE. Selects the steps that the pages of incidents list.

use std::sync::Arc;

use mainstay_analysis::incidents::{StepSummary, summarize};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase};

use super::{Filter, Look, State};

/// Steps on one replica that are at most so far apart are listed with each other (seconds).
const NEARBY: i64 = 3600;

/// The steps that match, newest first, without attempts that took no step; and how many there are.
pub fn recent(state: &State, filter: &Filter, most: usize) -> (Vec<StepSummary>, usize) {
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
    (found.into_iter().take(most).map(|entry| summarize(entry)).collect(), all)
}

/// The other steps on the same replica within an hour, oldest first.
pub fn related(state: &State, of: &NodeRemediation) -> Vec<StepSummary> {
    let created =
        |entry: &NodeRemediation| entry.metadata.creation_timestamp.as_ref().map(|time| time.0.as_second());
    let mut found: Vec<_> = state
        .remediations
        .iter()
        .filter(|entry| {
            entry.metadata.namespace == of.metadata.namespace
                && entry.metadata.name != of.metadata.name
                && entry.spec.target.slot == of.spec.target.slot
                && created(entry).zip(created(of)).is_some_and(|(a, b)| (a - b).abs() <= NEARBY)
        })
        .collect();
    found.sort_by_key(|entry| created(entry));
    found.into_iter().map(|entry| summarize(entry)).collect()
}

pub fn look(of: &StepSummary) -> Look {
    match of.phase {
        Phase::Pending | Phase::Acting | Phase::Verifying => Look::Repairing,
        Phase::AwaitingApproval => Look::Suspect,
        Phase::Succeeded if !of.is_alert => Look::Healthy,
        Phase::Succeeded | Phase::Failed => Look::Unhealthy,
        Phase::Superseded | Phase::Withdrawn | Phase::DryRun => Look::Unknown,
    }
}
