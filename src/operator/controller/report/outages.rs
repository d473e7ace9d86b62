//! Reads what the review of a policy needs, and words its result as alerts and status.
//!
//! `core::incident` decides which alerts are open. The next leader continues from `status.state`.

use std::{collections::BTreeMap, sync::Arc};

use kube::ResourceExt;
use mainstay_analysis::incidents::{Account, PolicyOutages, note_pages, signer::is_standby};
use mainstay_core::{
    incident::{Due, Extent, Observations, Outage, Outages, Page, Review},
    policy::Key,
    signal::{Mono, Now},
    snapshot::PolicySnapshot,
};
use mainstay_resources::{
    IncidentStatus, NodeHealthPolicy, NodeRemediation, PagedIncident,
    policy::{NodeHealthPolicyStatus, OutageStatus, Role},
    reported::{AlertLabel, Cause, ConditionReason, ConditionType},
};

use super::{
    Decided, alert_texts,
    alerts::{Subject, alert_labels},
    conditions::NewCondition,
    incidents::Accounts,
    refresh, step_texts,
};
use crate::{
    cluster,
    controller::context::Context,
    notify::{Alert, Notice, Severity},
};

/// Outages in the status, and live reads of each kind per reconcile.
const MOST_LISTED: usize = 32;
const MOST_READS: usize = 16;
/// Shorter outages are not listed, so that a single timeout causes no further write (milliseconds).
const LISTED_AFTER: u64 = 60_000;
/// Further incidents that the alert about a whole policy names.
const OTHER_CAUSES: usize = 3;
/// Other policies that it names.
const NAMED: usize = 8;

/// What the watch adds to the report of a policy.
pub(super) struct Reviewed {
    pub listed: Vec<OutageStatus>,
    pub incidents: Vec<IncidentStatus>,
    pub paged: Vec<PagedIncident>,
    pub down: NewCondition,
    pub had_pods: bool,
    pub firing: Vec<Alert>,

    /// When the next alert is due.
    pub next: Option<Mono>,
}

/// Notes which replicas work, and gives the others their cause. Comes before the decisions, which record it.
pub async fn observe(ctx: &Context, object: &NodeHealthPolicy, snapshot: &mut PolicySnapshot, now: Now) {
    let key = Key::of(&snapshot.policy);
    let stored = || ctx.fleet().resume_outages(&key, object.status.as_ref()?, now);
    let mut seen = Observations::of(&ctx.fleet(), snapshot, now.mono);
    let (machines, absent) =
        ctx.known.incidents.lock().resume(&snapshot.policy, stored, now.mono).open_questions(&seen, now.mono);
    if matches!(snapshot.policy.role, Role::Validator | Role::Signer) {
        let groups = ctx.stores.list_groups();
        let members = groups
            .iter()
            .flat_map(|group| &group.spec.members)
            .filter_map(mainstay_resources::FailoverMember::pod_name);
        seen.standbys = members.filter(|pod| is_standby(&groups, &key.namespace, pod)).collect();
    }
    let client = &ctx.clients.actuator;
    // A failed read leaves a cause less exact, and delays no alert.
    let most_reads = if ctx.leads() { MOST_READS } else { 0 };
    for machine in machines.into_iter().take(most_reads) {
        match ctx.read_machine_loss(&machine).await {
            Ok(how) => seen.lost_machines.extend(how.map(|how| (machine, how.to_owned()))),
            Err(_) => break,
        }
    }
    for replica in absent.into_iter().take(most_reads) {
        match cluster::read_pod_is_wanted(client, &key.namespace, &replica).await {
            Ok(wanted) => seen.wanted.extend(wanted.map(|wanted| (replica, wanted))),
            Err(_) => break,
        }
    }

    let groups = if snapshot.targets.is_empty() { ctx.stores.list_groups() } else { Vec::new() };
    for group in groups.iter().filter(|group| group.metadata.namespace.as_ref() == Some(&key.namespace)) {
        let replaced = group.annotations().get(mainstay_resources::REPLACES).and_then(|of| of.split_once('/'));
        seen.replaced_by_groups.extend(replaced.map(|(_, workload)| workload.to_owned()));
    }
    ctx.known.incidents.lock().observe(snapshot, &seen, now);
}

/// Decides what is sent, given the decisions and the remediations, and adds the outages to `state`.
pub(super) fn review(
    ctx: &Context,
    (subject, known): (&Subject, &NodeHealthPolicyStatus),
    snapshot: &PolicySnapshot,
    (decided, journal): (&[Decided<'_>], &[Arc<NodeRemediation>]),
    state: &mut mainstay_core::state::State,
    now: Now,
) -> Reviewed {
    let has_proxy = ctx.fleet().has_proxy(&Key::of(&snapshot.policy));
    let (mut all, remediations) = (ctx.known.incidents.lock(), ctx.stores.remediations.list());
    let Review { outages, alerts, ended, next } = all.review(snapshot, decided, (journal, &remediations), now);
    state.outages = outages.shorten();
    for incident in ended {
        super::remediation::send_summary(ctx, &incident, journal, now);
    }

    let (policy, groups) = (&*snapshot.policy, ctx.stores.list_groups());
    let has_sink = !ctx.sinks_of(policy).is_empty();
    let eviction_obstacle = ctx.known.eviction_obstacles.get(&Key::of(policy));
    let service_obstacle = ctx.known.service_obstacles.get(&Key::of(policy));
    let described = Accounts::new(
        PolicyOutages {
            policy,
            outages,
            groups: &groups,
            has_sink,
            has_proxy,
            service_obstacle: service_obstacle.as_ref(),
            eviction_obstacle: eviction_obstacle.as_ref(),
            now,
        },
        decided,
        journal,
    );
    let incidents = described.list();
    let paged = note_pages(&known.paged_incidents, &incidents, &now.wall.to_time());
    let mut incidents: Vec<_> = incidents.into_iter().map(|(incident, _)| incident).collect();
    refresh::keep_times(&mut incidents, &known.incidents);
    let write = |mut alert: Alert, account: &Account, outage: Option<&Outage>| {
        alert.notice.quote = outage.and_then(quote_log);
        alert.notice.title = account.title();
        alert.notice.text =
            alert_texts::describe(account, &policy.id.namespace, &policy.id.name, now.wall.timestamp());
        alert_texts::classify(&mut alert.notice, account);
        alert
    };
    let shared = outages.shared();
    let (reason, title) = describe_extent(shared.map(|shared| shared.extent));
    let blank = |key: &str, severity, since, cause| {
        subject.notice(key, (severity, title), String::new(), now.wall_of(since).timestamp(), Some(cause))
    };
    let describe = |due| match due {
        Due::Replica(replica, outage) => {
            let (kind, severity) =
                if outage.is_paged() { ("outage", Severity::Page) } else { ("progress", Severity::Notify) };
            let mut alert = blank(&format!("{replica}/{kind}"), severity, outage.since, find_cause(outage));
            alert
                .notice
                .labels
                .extend(alert_labels([(AlertLabel::Pod, outage.pod.clone()), (AlertLabel::Slot, replica.into())]));
            Some(write(alert, &described.describe_replica(replica, &paged)?, Some(outage)))
        }
        Due::Step(entry) => {
            let (replica, mut alert) = (&entry.spec.target.slot, step_texts::describe_alert(entry, &policy.sinks));
            alert.notice.quote = quote_for(entry, outages);
            if let Some(account) = described.describe_replica(replica, &paged) {
                step_texts::write(&mut alert.notice, entry, &account, now.wall.timestamp());
            }
            Some(alert)
        }
        Due::Shared(key, page) => {
            let mut alert = blank(key, Severity::Page, page.since, page.diagnosis.cause);
            let has_it =
                |replica: &String| outages.of(replica).is_some_and(|outage| outage.page.shared_key() == Some(key));
            let mut own = incidents
                .iter()
                .filter(|incident| incident.replicas.is_empty() || incident.replicas.iter().any(has_it));
            if let Some(first) = own.next() {
                let quoted = first
                    .replicas
                    .iter()
                    .filter_map(|replica| outages.of(replica))
                    .find(|outage| outage.quote.is_some());
                alert = write(alert, &described.add_steps(first, &paged), quoted);
            }
            let others = own.take(OTHER_CAUSES).map(Account::of_status);
            alert.notice.text.extend(others.map(|other| format!("\nAlso: {}: {}", other.title(), other.evidence)));
            add_other_policies(&mut alert.notice, &outages.alike_elsewhere);
            Some(alert)
        }
    };
    let firing = alerts.into_iter().filter_map(describe).collect();
    let listed = list_lasting(outages, now)
        .into_iter()
        .take(MOST_LISTED)
        .map(|(replica, outage)| list(replica, outage, known, now))
        .collect();
    let message = shared.map_or_default(|shared| shared.text.replace('\n', "; "));
    let down = NewCondition { kind: ConditionType::Down, holds: Some(shared.is_some()), reason, message };
    Reviewed { listed, incidents, paged, down, had_pods: outages.had_pods(), firing, next }
}

const fn describe_extent(extent: Option<Extent>) -> (ConditionReason, &'static str) {
    match extent {
        None => (ConditionReason::None, "has targets that do not work"),
        Some(Extent::Many) => (ConditionReason::ManyDown, "has targets that do not work"),
        Some(Extent::All) => (ConditionReason::AllDown, "has no target that is known to work"),
        Some(Extent::NoPods) => (ConditionReason::PodsLost, "has lost all its pods"),
    }
}

/// Those with a page first.
fn list_lasting(outages: &Outages, now: Now) -> Vec<(&str, &Outage)> {
    let mut lasting: Vec<_> = outages.all().collect();
    let lasts =
        |outage: &Outage| (outage.fails() || outage.flaps()) && now.mono.since(outage.since) >= LISTED_AFTER;
    lasting.retain(|(_, outage)| outage.page != Page::NotDue || lasts(outage));
    lasting.sort_by_key(|(_, outage)| (outage.page != Page::Own, outage.page != Page::Notice, !outage.is_paged()));
    lasting
}

fn quote_log(outage: &Outage) -> Option<String> {
    Some(outage.quote.as_ref()?.to_text(&outage.pod))
}

/// For the alert of a remediation.
pub(super) fn find_quote(ctx: &Context, object: &NodeRemediation) -> Option<String> {
    let key = Key { namespace: object.metadata.namespace.clone()?, name: object.spec.policy.name.clone() };
    quote_for(object, ctx.known.incidents.lock().of(&key)?)
}

/// The author of a request chooses its sinks, and may have no right to read logs.
fn quote_for(entry: &NodeRemediation, outages: &Outages) -> Option<String> {
    quote_log(outages.of(&entry.spec.target.slot).filter(|_| !entry.spec.by_hand())?)
}

/// A page keeps the cause that explains most.
const fn find_cause(outage: &Outage) -> Cause {
    if outage.is_paged() { outage.diagnosis.cause } else { outage.current.cause }
}

/// The policy that pages first may be the one that has lost least.
fn add_other_policies(notice: &mut Notice, failing: &BTreeMap<String, usize>) {
    let count: usize = failing.values().sum();
    let named: Vec<_> = failing
        .keys()
        .map(String::as_str)
        .take(NAMED)
        .chain((failing.len() > NAMED).then_some("and more"))
        .collect();
    if count > 0 {
        notice.title = format!("{}, with {count} more in other policies", notice.title);
        notice.text = format!(
            "{}\nAlso: pods of other policies fail in the same way, {count} in all: {}. Together, that cannot wait.",
            notice.text,
            named.join(", ")
        );
        (notice.other_policies, notice.can_wait) = (failing.keys().cloned().collect(), false);
    }
}

fn list(replica: &str, outage: &Outage, known: &NodeHealthPolicyStatus, now: Now) -> OutageStatus {
    // The two clocks are read one after the other, so the same instant may fall into another second.
    let since = now.wall_of(outage.since).to_time();
    let is_same =
        |of: &&OutageStatus| of.replica == replica && of.since.0.as_second().abs_diff(since.0.as_second()) < 3;

    OutageStatus {
        replica: replica.to_owned(),
        pod: outage.pod.clone(),
        incident: outage.incident.clone(),
        shared_page: outage.page.shared_key().unwrap_or_default().to_owned(),
        intermittent: outage.flaps(),
        cause: find_cause(outage).name().to_owned(),
        since: known.outages.iter().find(is_same).map_or_else(|| since.clone(), |of| of.since.clone()),
        alert: match outage.page {
            Page::NotDue | Page::OfStep(_) | Page::Shared(_) => "",
            Page::Notice => "notify",
            Page::Own => "page",
        }
        .to_owned(),
    }
}
