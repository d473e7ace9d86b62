//! What Mainstay has done for a fleet in a period.

use std::{cmp::Reverse, collections::BTreeMap};

use jiff::Timestamp;
use mainstay_core::cause::advise_against_recurrence;
use mainstay_resources::reported::Cause;
use serde::Serialize;

use super::Incident;
use crate::foresight::{float, median};

const MOST_RECURRENCES: usize = 5;

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Worth {
    pub incidents: usize,
    /// Those that Mainstay ended by itself.
    pub ended: usize,
    /// Those of them that had no page.
    pub pages_avoided: usize,
    /// Those that ended by themselves, while Mainstay kept clients away.
    pub only_rerouted: usize,
    /// Those about which a person was paged.
    pub paged: usize,
    /// From the first symptom to the verified recovery, of those that it ended.
    pub median_seconds_to_repair: Option<f64>,
    pub longest_seconds_to_repair: Option<i64>,
    /// The most frequent first.
    pub recurring_causes: Vec<Recurrence>,
}

/// A cause of more than one incident of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Recurrence {
    pub network: String,
    pub namespace: String,
    pub policy: String,
    pub cause: Cause,
    pub incidents: usize,
    pub last_began: Timestamp,
    pub advice: &'static str,
}

impl Worth {
    pub fn of<'a>(incidents: impl IntoIterator<Item = &'a Incident>) -> Self {
        let (mut worth, mut times, mut causes) = (Self::default(), Vec::new(), BTreeMap::new());
        for incident in incidents.into_iter().filter(|incident| !incident.planned) {
            worth.incidents += 1;
            worth.pages_avoided += usize::from(incident.page_avoided);
            worth.paged += usize::from(incident.account.paged_at().is_some());
            worth.only_rerouted += usize::from(incident.only_rerouted);
            if incident.was_ended_by_mainstay() {
                worth.ended += 1;
                times.extend(incident.seconds_to_recover);
            }
            // An upgrade is no fault that could be removed.
            let Some(cause) = incident.account.cause.filter(|cause| *cause != Cause::UpgradeNeeded) else {
                continue;
            };
            let key = (&incident.namespace, &incident.policy, cause.name());
            let known = causes.entry(key).or_insert_with(|| Recurrence {
                network: incident.network.clone(),
                namespace: incident.namespace.clone(),
                policy: incident.policy.clone(),
                cause,
                incidents: 0,
                last_began: incident.began,
                advice: advise_against_recurrence(cause),
            });
            (known.incidents, known.last_began) = (known.incidents + 1, known.last_began.max(incident.began));
        }
        worth.recurring_causes = causes.into_values().filter(|of| of.incidents > 1).collect();
        worth.recurring_causes.sort_by_key(|of| Reverse((of.incidents, of.last_began)));
        worth.recurring_causes.truncate(MOST_RECURRENCES);
        worth.longest_seconds_to_repair = times.iter().copied().max();
        worth.median_seconds_to_repair = (!times.is_empty()).then(|| median(times.into_iter().map(float)));
        worth
    }
}
