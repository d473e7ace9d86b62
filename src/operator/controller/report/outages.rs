//! Runs the watch over the outages of a policy, and turns its result into alerts and status.
//!
//! Each page about a pod is written here, from the outage that owns it. The next leader continues from `status.state`.

use std::{collections::BTreeMap, sync::Arc};

use kube::ResourceExt;
use mainstay_analysis::incidents::{Account, PolicyOutages, note_pages, signer::is_standby};
use mainstay_core::{
    health::HealthState,
    incident::{
        Extent, Handling, Observations, OtherIncident, Outage, Outages, POLICY_PAGE, Page,
        find_start_of_shared_outage,
    },
    policy::Key,
    signal::{Mono, Now},
    snapshot::PolicySnapshot,
};
use mainstay_resources::{
    IncidentStatus, NodeHealthPolicy, NodeRemediation, PagedIncident, Time,
    policy::{NodeHealthPolicyStatus, OutageStatus, Role},
    reported::{AlertLabel, Cause, ConditionReason, ConditionType},
};

use super::{
    Decided, alert_texts,
    alerts::{Subject, alert_labels},
    conditions::NewCondition,
    incidents::Incidents,
    refresh, step_alerts, step_texts,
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
/// An older memory is from an earlier time as the leader (milliseconds).
const OUTDATED_AFTER: u64 = 120_000;
/// Further incidents that the alert about a whole policy names.
const OTHER_CAUSES: usize = 3;
const PAGE: &str = "page";
const MESSAGE: &str = "notify";

/// What the watch adds to the report of a policy.
pub(super) struct Reviewed {
    pub listed: Vec<OutageStatus>,
    pub incidents: Vec<IncidentStatus>,
    pub paged: Vec<PagedIncident>,
    pub down: NewCondition,
    pub had_pods: bool,
    pub firing: Vec<Alert>,
    /// Alerts that the known status has and that have ended.
    pub over: Vec<Alert>,
    /// When the next alert is due.
    pub next: Option<Mono>,
}

/// Notes which replicas work, and gives the others their cause. Comes before the decisions, which record it.
pub async fn observe(ctx: &Context, object: &NodeHealthPolicy, snapshot: &mut PolicySnapshot, now: Now) {
    let (key, uid) = (Key::of(&snapshot.policy), snapshot.policy.id.uid.clone());
    // It stays in its place during the reads: a page that is sent meanwhile is written from it.
    let (machines, absent) = {
        let mut all = ctx.known.outages.lock();
        let known = all.remove(&key);
        let known =
            known.filter(|(of, outages)| *of == uid && now.mono.since(outages.observed_at()) < OUTDATED_AFTER);
        let outages = known
            .map(|(_, outages)| outages)
            .or_else(|| ctx.fleet().resume_outages(&key, object.status.as_ref()?, now))
            .unwrap_or_default();
        all.entry(key.clone()).or_insert((uid, outages)).1.open_questions(now.mono)
    };
    let mut seen = Observations::of(&ctx.fleet(), snapshot, now.mono);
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
    let mut all = ctx.known.outages.lock();
    let seen = add_other_policies(ctx, &all, snapshot, seen);
    if let Some((_, outages)) = all.get_mut(&key) {
        outages.observe(snapshot, &seen, now);
    }
}

/// `all` has to stay locked until the result is used, or two policies could both send the page that they share.
fn add_other_policies(
    ctx: &Context,
    all: &BTreeMap<Key, (String, Outages)>,
    snapshot: &PolicySnapshot,
    mut seen: Observations,
) -> Observations {
    let (own, found) = (&snapshot.policy, &mut seen.of_other_policies);
    if snapshot.targets.iter().all(|target| target.facts.health.kind == HealthState::Healthy) {
        return seen;
    }
    let related = ctx.fleet().list_related_policies(own);
    for (key, (_, outages)) in related.iter().filter_map(|key| all.get_key_value(key)) {
        let Some(other) = ctx.stores.policies.get(&key.namespace, &key.name) else { continue };
        // The page about a node may say that it can wait, which that about a validator in its pod cannot.
        let is_enough =
            own.sinks.iter().all(|sink| ctx.choose_sinks(&other.metadata, &other.spec.notify).contains(sink))
                && (own.serves_clients() || !matches!(other.spec.role, Role::FullNode | Role::Sentry));
        if is_enough
            && other.spec.network == own.network
            && matches!(other.spec.role, Role::FullNode | Role::Sentry)
        {
            seen.neighbours.extend(outages.list_as_neighbours(&key.name));
        }
        for (_, outage) in outages.all().filter(|(_, outage)| outage.fails()) {
            let known = found
                .entry(outage.pod.clone())
                .or_insert_with(|| OtherIncident { id: outage.incident.clone(), ..OtherIncident::default() });
            known.is_paged |= is_enough && outage.is_paged();
            known.will_be_paged |= is_enough && outages.will_page(outage);
        }
    }
    seen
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
    let mut all = ctx.known.outages.lock();
    let of_others = add_other_policies(ctx, &all, snapshot, Observations::default());
    let mut missing = Outages::default();
    let outages = all.get_mut(&Key::of(&snapshot.policy)).map_or(&mut missing, |(_, outages)| outages);
    request_pages(outages, snapshot, journal, now);
    let handling = super::handling::list_handling(ctx, snapshot, decided, journal, outages, now);
    let of_replica = |replica: &str| handling.get(replica).copied().unwrap_or(Handling::Nothing);
    outages.note_cover(&of_others, now.mono);
    let next = outages.review(snapshot, of_replica, now.mono);
    state.outages = outages.shorten();
    for incident in outages.take_ended_incidents() {
        super::remediation::send_summary(ctx, &incident, journal, now);
    }

    let (policy, groups, outages) = (&*snapshot.policy, ctx.stores.list_groups(), &*outages);
    let has_sink = !ctx.sinks_of(policy).is_empty();
    let eviction_obstacle = ctx.known.eviction_obstacles.get(&Key::of(policy));
    let service_obstacle = ctx.known.service_obstacles.get(&Key::of(policy));
    let described = Incidents::new(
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
        &handling,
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
    let lasting = list_lasting(outages, now);
    let mut listed: Vec<_> = lasting.iter().map(|(replica, outage)| list(replica, outage, known, now)).collect();
    let with_alert = listed.iter().zip(&lasting).filter(|(of, _)| !of.alert.is_empty());
    let mut firing: Vec<_> = with_alert
        .filter_map(|(of, (replica, outage))| {
            Some(write(alert(subject, of)?, &described.describe_replica(replica, &paged)?, Some(outage)))
        })
        .collect();
    let mut over: Vec<_> = known.outages.iter().filter_map(|listed| alert(subject, listed)).collect();
    listed.truncate(MOST_LISTED);

    for entry in journal {
        let outage = outages.of(&entry.spec.target.slot);
        let Some(mut alert) = step_alerts::find_alert(entry, &policy.sinks) else { continue };
        if !step_alerts::is_active(entry, outage) {
            over.extend(outage.is_none().then_some(alert));
        } else if firing.iter().all(|other| other.notice.dedupe_key != alert.notice.dedupe_key) {
            // The author of a request chooses its sinks, and may have no right to read logs.
            alert.notice.quote = outage.filter(|_| !entry.spec.by_hand()).and_then(quote_log);
            if let Some(account) = described.describe_replica(&entry.spec.target.slot, &paged) {
                step_texts::write(&mut alert.notice, entry, &account, now.wall.timestamp());
            }
            firing.push(alert);
        }
    }

    let shared = outages.shared();
    let (reason, title) = describe_extent(shared.map(|shared| shared.extent));
    let about_policy =
        |key: &str, since, cause| subject.notice(key, (Severity::Page, title), String::new(), since, cause);
    for (key, page) in outages.shared_pages() {
        let mut alert = about_policy(key, now.wall_of(page.since).timestamp(), Some(page.diagnosis.cause));
        let has_it =
            |replica: &String| outages.of(replica).is_some_and(|outage| outage.page.shared_key() == Some(key));
        let mut own = incidents
            .iter()
            .filter(|incident| incident.replicas.is_empty() || incident.replicas.iter().any(has_it));
        if let Some(first) = own.next() {
            alert = write(
                alert,
                &described.add_steps(first, &paged),
                first
                    .replicas
                    .iter()
                    .filter_map(|replica| outages.of(replica))
                    .find(|outage| outage.quote.is_some()),
            );
        }
        let others = own.take(OTHER_CAUSES).map(Account::of_status);
        alert.notice.text.extend(others.map(|other| format!("\nAlso: {}: {}", other.title(), other.evidence)));
        add_neighbours(&mut alert.notice, outages);
        firing.push(alert);
    }
    over.extend(list_shared_pages(known).map(|(key, since)| about_policy(key, since.0, None)));
    over.retain(|ended| firing.iter().all(|active| active.notice.dedupe_key != ended.notice.dedupe_key));
    let message = shared.map_or_default(|shared| shared.text.replace('\n', "; "));
    let down = NewCondition { kind: ConditionType::Down, holds: Some(shared.is_some()), reason, message };
    Reviewed { listed, incidents, paged, down, had_pods: outages.had_pods(), firing, over, next }
}

fn request_pages(outages: &mut Outages, snapshot: &PolicySnapshot, journal: &[Arc<NodeRemediation>], now: Now) {
    for entry in journal {
        if outages
            .of(&entry.spec.target.slot)
            .is_some_and(|of| step_alerts::asks_for_page(entry, snapshot, of, now))
        {
            outages.request_page(&entry.spec.target.slot, entry.metadata.name.as_deref().unwrap_or_default());
        }
    }
    outages.take_over_pages(|name| journal.iter().all(|entry| entry.metadata.name.as_deref() != Some(name)));
}

/// Those that a status has, each with the end of its key and its start.
fn list_shared_pages(known: &NodeHealthPolicyStatus) -> impl Iterator<Item = (&str, &Time)> {
    let listed = known.outages.iter().filter(|listed| !listed.shared_page.is_empty());
    // Earlier releases list no shared pages, and a policy without pods has no outages.
    let is_unlisted = known.outages.iter().all(|listed| listed.incident.is_empty());
    let of_policy = find_start_of_shared_outage(known).filter(|_| is_unlisted).map(|since| (POLICY_PAGE, since));
    listed.map(|listed| (listed.shared_page.as_str(), &listed.since)).chain(of_policy)
}

/// The policy that pages first may be the one that has lost least.
fn add_neighbours(notice: &mut Notice, outages: &Outages) {
    if let Some(others) = outages.describe_neighbours() {
        notice.title = format!("{}, with {} more in other policies", notice.title, outages.count_neighbours());
        notice.text = format!("{}\nAlso: {others}. Together, that cannot wait.", notice.text);
        notice.other_policies = outages.list_other_policies().into_iter().map(str::to_owned).collect();
        notice.can_wait = false;
    }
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
    let all = ctx.known.outages.lock();
    // The author of a request chooses its sinks, and may have no right to read logs.
    quote_log(all.get(&key).filter(|_| !object.spec.by_hand())?.1.of(&object.spec.target.slot)?)
}

fn list(replica: &str, outage: &Outage, known: &NodeHealthPolicyStatus, now: Now) -> OutageStatus {
    // The two clocks are read one after the other, so the same instant may fall into another second.
    let since = now.wall_of(outage.since).to_time();
    let is_same =
        |of: &&OutageStatus| of.replica == replica && of.since.0.as_second().abs_diff(since.0.as_second()) < 3;
    let diagnosis = if outage.is_paged() { &outage.diagnosis } else { &outage.current };
    OutageStatus {
        replica: replica.to_owned(),
        pod: outage.pod.clone(),
        incident: outage.incident.clone(),
        shared_page: outage.page.shared_key().unwrap_or_default().to_owned(),
        intermittent: outage.flaps(),
        cause: diagnosis.cause.name().to_owned(),
        since: known.outages.iter().find(is_same).map_or_else(|| since.clone(), |of| of.since.clone()),
        alert: match outage.page {
            Page::NotDue | Page::OfStep(_) | Page::Shared(_) => "",
            Page::Notice => MESSAGE,
            Page::Own => PAGE,
        }
        .to_owned(),
    }
}

fn alert(subject: &Subject, listed: &OutageStatus) -> Option<Alert> {
    let (kind, severity) = match listed.alert.as_str() {
        PAGE => ("outage", Severity::Page),
        MESSAGE => ("progress", Severity::Notify),
        _ => return None,
    };
    let key = format!("{}/{kind}", listed.replica);
    let Alert { sinks, mut notice } =
        subject.notice(&key, (severity, ""), String::new(), listed.since.0, Cause::parse(&listed.cause));
    notice
        .labels
        .extend(alert_labels([(AlertLabel::Pod, listed.pod.clone()), (AlertLabel::Slot, listed.replica.clone())]));
    Some(Alert { sinks, notice: Notice { title: format!("{} does not work", listed.pod), ..notice } })
}
