//! The record of the incidents about which a person was paged.

use mainstay_resources::{IncidentStatus, PagedIncident, Time};

use super::current::MOST_REPLICAS;

const KEPT: usize = 20;

/// Returns `known` with the pages that have begun or ended by `now`. `incidents`: the open ones, each with whether it is paged.
pub fn note_pages(
    known: &[PagedIncident],
    incidents: &[(IncidentStatus, bool)],
    now: &Time,
) -> Vec<PagedIncident> {
    let mut records = known.to_vec();
    let is_about = |record: &PagedIncident, incident: &IncidentStatus| {
        let is_same_outage = incident.since.as_ref().is_some_and(|since| since.0 <= record.paged_at.0);
        let shares_replica = record.replicas.iter().any(|replica| incident.replicas.contains(replica));
        (record.until.is_none() || is_same_outage) && (shares_replica || record.replicas == incident.replicas)
    };
    for record in records.iter_mut().filter(|record| record.until.is_none()) {
        if !incidents.iter().any(|(incident, _)| is_about(record, incident)) {
            record.until = Some(now.clone());
        }
    }
    for (incident, is_paged) in incidents {
        let has_recovered = incident.health == "Healthy";
        if let Some(record) = records.iter_mut().rfind(|record| is_about(record, incident)) {
            // Its alert outlasts the fault by a minute or more.
            record.until = has_recovered.then(|| record.until.take().unwrap_or_else(|| now.clone()));
            let new: Vec<_> =
                incident.replicas.iter().filter(|of| !record.replicas.contains(of)).cloned().collect();
            record.replicas.extend(new.into_iter().take(MOST_REPLICAS.saturating_sub(record.replicas.len())));
            // The cause of a page changes only for one that explains more.
            if *is_paged
                && record.replicas == incident.replicas
                && (&record.cause, record.guess) != (&incident.cause, incident.guess)
            {
                record.guess = incident.guess;
                (record.cause, record.cause_message) = (incident.cause.clone(), incident.cause_message.clone());
            }
        } else if *is_paged && !has_recovered {
            records.push(PagedIncident {
                id: incident.id.clone(),
                effect: incident.effect.clone(),
                replicas: incident.replicas.clone(),
                cause: incident.cause.clone(),
                guess: incident.guess,
                cause_message: incident.cause_message.clone(),
                since: incident.since.clone().unwrap_or_else(|| now.clone()),
                paged_at: now.clone(),
                until: None,
            });
        }
    }
    while records.len() > KEPT {
        records.remove(records.iter().position(|record| record.until.is_some()).unwrap_or(0));
    }
    records
}
