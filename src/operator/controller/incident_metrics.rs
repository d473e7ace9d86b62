//! Counts the incidents that have ended, as the dashboard and reports group them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use jiff::{SignedDuration, Timestamp};
use mainstay_analysis::{
    foresight::float,
    incidents::{History, Incident, Outcome},
};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, reported::Cause};

use super::context::Context;
use crate::server::{IncidentEnd, Metrics};

const EVERY: Duration = Duration::from_secs(30);
/// An incident is counted this long after its end: a page about the former signer may follow a failover.
const SETTLES_WITHIN: SignedDuration = SignedDuration::from_mins(3);
/// An incident with a relapse ends a second time. It is not counted again within this time.
const REMEMBERED: SignedDuration = SignedDuration::from_hours(24);
const ENDS: [&str; 4] = ["repaired", "only_rerouted", "repaired_on_request", "paged"];

/// Runs until it is cancelled.
pub(super) async fn follow(ctx: Arc<Context>) {
    // Begin at 0, so that the first incident is an increase.
    for (cause, outcome) in Cause::ALL.iter().flat_map(|cause| ENDS.map(|outcome| (*cause, outcome))) {
        drop(ctx.metrics.incidents.get_or_create(&IncidentEnd { cause: cause.name(), outcome }));
    }
    let (mut counted_until, mut counted) = (None, BTreeMap::new());
    loop {
        tokio::time::sleep(EVERY).await;
        let now = ctx.now().server.timestamp();
        let until = now.saturating_sub(SETTLES_WITHIN).unwrap_or(now);
        // Only the leader counts, so that the replicas can be added up.
        if let Some(from) = counted_until.filter(|_| ctx.leads()) {
            for incident in list_ended(&ctx, from, until) {
                let key = (incident.namespace.clone(), incident.id.clone(), incident.began);
                if counted.insert(key, now).is_none() {
                    note(&ctx.metrics, &incident);
                }
            }
        }
        counted.retain(|_, at| now.duration_since(*at) < REMEMBERED);
        counted_until = counted_until.max(Some(until));
    }
}

/// Those that ended after `from`, and no later than `until`.
fn list_ended(ctx: &Context, from: Timestamp, until: Timestamp) -> Vec<Incident> {
    let is_new = |at: Timestamp| from < at && at <= until;
    let has_changed = |entry: &&Arc<NodeRemediation>| {
        entry.status.iter().filter_map(|status| status.timeline.last()).any(|last| is_new(last.at.0))
    };
    let has_ended_page = |policy: &&Arc<NodeHealthPolicy>| {
        let mut pages = policy.status.iter().flat_map(|status| &status.paged_incidents);
        pages.any(|page| page.until.as_ref().is_some_and(|at| is_new(at.0)))
    };
    let (journal, policies) = (ctx.stores.remediations.list(), ctx.stores.policies.list());
    let of_steps = journal.iter().filter(has_changed).map(|entry| &entry.spec.network);
    let of_pages = policies.iter().filter(has_ended_page).map(|policy| &policy.spec.network);
    let mut ended = Vec::new();
    for network in of_steps.chain(of_pages).collect::<BTreeSet<_>>() {
        if ctx.is_foreign(network) {
            continue;
        }
        let incidents = History::default().group(
            journal.iter().filter(|entry| entry.spec.network == *network).map(AsRef::as_ref),
            policies.iter().filter(|policy| policy.spec.network == *network).map(AsRef::as_ref),
        );
        ended.extend(incidents.into_iter().filter(|of| !of.planned && of.ended.is_some_and(is_new)));
    }
    ended
}

fn note(metrics: &Metrics, incident: &Incident) {
    let cause = incident.account.cause.unwrap_or(Cause::Unknown);
    metrics.incidents.get_or_create(&IncidentEnd { cause: cause.name(), outcome: name_outcome(incident) }).inc();
    metrics.pages_avoided.inc_by(incident.page_avoided.into());
    if let Some(seconds) = incident.seconds_to_recover.filter(|_| incident.was_ended_by_mainstay()) {
        metrics.incident_repair.observe(float(seconds));
    }
}

const fn name_outcome(incident: &Incident) -> &'static str {
    match incident.outcome {
        Outcome::Repaired if incident.only_rerouted => "only_rerouted",
        Outcome::Repaired => "repaired",
        Outcome::RepairedOnRequest => "repaired_on_request",
        Outcome::OperatorAlerted => "paged",
        Outcome::Unverified => "unverified",
    }
}
