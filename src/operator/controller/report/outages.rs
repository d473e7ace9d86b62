//! Runs the watch over the outages of a policy, and turns its result into alerts and status.
//!
//! The leader keeps the outages in memory, and lists them in the status so that the next leader continues their alerts.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use mainstay_analysis::incidents::{Account, PolicyOutages, note_pages};
use mainstay_core::{
    health::HealthState,
    incident::{self, Extent, Handling, LONGEST_PATIENCE, Outage, Outages, Urgency},
    plan::{
        Decision, Guard, Step,
        steps::{acted_at, standby},
    },
    policy::Key,
    signal::{Mono, Now, Server},
    snapshot::{Pace, PolicySnapshot, SyncFacts},
};
use mainstay_resources::{
    IncidentStatus, NodeHealthPolicy, NodeRemediation, PagedIncident, Phase,
    policy::{NodeHealthPolicyStatus, OutageStatus},
    reported::{AlertLabel, Cause, ConditionReason, ConditionType},
};

use super::{
    Decided, alert_texts,
    alerts::{self, Subject, alert_labels},
    conditions::{NewCondition, time},
    incidents::{Incidents, list_groups},
    refresh, timestamp,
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
/// A remediation that has not begun to act after this long is no repair (milliseconds).
const BEGINS_WITHIN: u64 = 60_000;
/// From the end of a verification to the decision about the next step (milliseconds).
const NEXT_STEP_WITHIN: u64 = 15_000;
/// A state sync that has no block after this time (milliseconds) may have found no snapshot.
const STATE_WITHIN: u64 = 3_600_000;
/// Further incidents that the alert about a whole policy names.
const OTHER_CAUSES: usize = 3;
const PAGE: &str = "page";
const MESSAGE: &str = "notify";

/// What the watch adds to the report of a policy.
pub(super) struct Reviewed {
    pub listed: Vec<OutageStatus>,
    pub incidents: Vec<IncidentStatus>,
    pub paged: Vec<PagedIncident>,
    /// Of the replicas whose remediation has an alert.
    pub accounts: BTreeMap<String, Account>,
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
        let mut all = ctx.known.outages();
        let known = all.remove(&key);
        let known =
            known.filter(|(of, outages)| *of == uid && now.mono.since(outages.observed_at()) < OUTDATED_AFTER);
        let outages = known.map_or_else(|| resume(object.status.as_ref(), now), |(_, outages)| outages);
        all.entry(key.clone()).or_insert((uid, outages)).1.open_questions(now.mono)
    };
    let mut seen = ctx.fleet().observations(snapshot, now.mono);
    let client = &ctx.clients.actuator;
    // A failed read leaves a cause less exact, and delays no alert.
    for machine in machines.into_iter().take(MOST_READS) {
        match cluster::read_machine_loss(client, &machine).await {
            Ok(how) => seen.lost_machines.extend(how.map(|how| (machine, how.to_owned()))),
            Err(_) => break,
        }
    }
    for replica in absent.into_iter().take(MOST_READS) {
        match cluster::read_pod_is_wanted(client, &key.namespace, &replica).await {
            Ok(wanted) => seen.wanted.extend(wanted.map(|wanted| (replica, wanted))),
            Err(_) => break,
        }
    }
    if let Some((_, outages)) = ctx.known.outages().get_mut(&key) {
        outages.observe(snapshot, &seen, now);
    }
}

fn resume(status: Option<&NodeHealthPolicyStatus>, now: Now) -> Outages {
    let Some(status) = status else { return Outages::default() };
    let mono = |at: &Time| {
        let ago = u64::try_from(now.wall.0.saturating_sub(at.0.as_millisecond())).unwrap_or(0);
        Mono(now.mono.0.saturating_sub(ago))
    };
    let healthy = ConditionType::Healthy.find(&status.conditions);
    let had_pods =
        status.counts.targets > 0 || healthy.is_some_and(|of| of.reason == ConditionReason::PodsLost.name());
    let mut outages = Outages::resume(had_pods, status.counts.healthy > 0, shared_since(status).map(mono));
    for listed in &status.outages {
        let cause = Cause::parse(&listed.cause).unwrap_or(Cause::Unknown);
        outages.resume_outage(&listed.replica, &listed.pod, mono(&listed.since), cause, urgency(listed));
    }
    outages
}

/// Earlier versions have no condition `Down`, and sent the alert while `TelemetryLost` was true.
fn shared_since(status: &NodeHealthPolicyStatus) -> Option<&Time> {
    let find = |kind: ConditionType| kind.find(&status.conditions);
    let condition = find(ConditionType::Down).or_else(|| find(ConditionType::TelemetryLost))?;
    (condition.status == "True").then_some(&condition.last_transition_time)
}

fn urgency(listed: &OutageStatus) -> Option<Urgency> {
    [(PAGE, Urgency::Page), (MESSAGE, Urgency::Message)]
        .into_iter()
        .find_map(|(word, urgency)| (listed.alert == word).then_some(urgency))
}

/// Decides what is sent, given the decisions and the remediations.
pub(super) fn review(
    ctx: &Context,
    (subject, known): (&Subject, &NodeHealthPolicyStatus),
    snapshot: &PolicySnapshot,
    (decided, journal): (&[Decided<'_>], &[Arc<NodeRemediation>]),
    now: Now,
) -> Reviewed {
    let mut all = ctx.known.outages();
    let mut missing = Outages::default();
    let outages = all.get_mut(&Key::of(&snapshot.policy)).map_or(&mut missing, |(_, outages)| outages);
    let handling = handling(ctx, snapshot, decided, journal, |replica| outages.of(replica).is_some(), now);
    let of_replica = |replica: &str| handling.get(replica).copied().unwrap_or(Handling::Nothing);
    let next = outages.review(snapshot, snapshot.policy.pages(), of_replica, now.mono);

    let (policy, groups, outages) = (&*snapshot.policy, list_groups(ctx), &*outages);
    let has_sink = !ctx.sinks_of(policy).is_empty();
    let described = Incidents::new(
        PolicyOutages { policy, outages, groups: &groups, has_sink, now },
        &handling,
        decided,
        journal,
    );
    let incidents = described.list();
    let paged = note_pages(&known.paged_incidents, &incidents, &time(now.wall));
    let mut incidents: Vec<_> = incidents.into_iter().map(|(incident, _)| incident).collect();
    refresh::keep_times(&mut incidents, &known.incidents);
    let words = |account: &Account| {
        (
            account.title(),
            alert_texts::describe(account, &policy.id.namespace, &policy.id.name, timestamp(now.wall)),
        )
    };
    let with_steps = journal.iter().map(|entry| entry.spec.target.slot.as_str());
    let alerted: BTreeSet<_> =
        with_steps.filter(|replica| matches!(of_replica(replica), Handling::Alerted)).collect();
    let accounts =
        alerted.into_iter().filter_map(|of| Some((of.to_owned(), described.describe_replica(of, &paged)?)));
    let accounts = accounts.collect();

    let mut lasting: Vec<_> = outages.all().collect();
    let lasts = |of: &Outage| (of.fails() || of.flaps()) && now.mono.since(of.since) >= LISTED_AFTER;
    lasting.retain(|(_, outage)| outage.urgency.is_some() || lasts(outage));
    lasting.sort_by_key(|(_, outage)| (outage.urgency != Some(Urgency::Page), outage.urgency.is_none()));
    let mut listed: Vec<_> = lasting.iter().map(|(replica, outage)| list(replica, outage, known, now)).collect();
    let with_alert = listed.iter().zip(&lasting).filter(|(of, _)| !of.alert.is_empty());
    let mut firing: Vec<_> = with_alert
        .filter_map(|(of, (replica, _))| alert(subject, of, words(&described.describe_replica(replica, &paged)?)))
        .collect();
    let ended = |of: &OutageStatus| alert(subject, of, (format!("{} does not work", of.pod), String::new()));
    let mut over: Vec<_> = known.outages.iter().filter_map(ended).collect();
    listed.truncate(MOST_LISTED);

    let shared = outages.shared();
    let (reason, title) = match shared.map(|shared| shared.extent) {
        None => (ConditionReason::None, "has targets that do not work"),
        Some(Extent::Many) => (ConditionReason::ManyDown, "has targets that do not work"),
        Some(Extent::All) => (ConditionReason::AllDown, "has no target that is known to work"),
        Some(Extent::NoPods) => (ConditionReason::PodsLost, "has lost all its pods"),
    };
    // The key is that of the alert that this one has replaced.
    let about_policy = |text, since, cause| {
        subject.notice(ConditionType::TelemetryLost.name(), (Severity::Page, title), text, since, cause)
    };
    firing.extend(shared.map(|of| {
        let mut alert = about_policy(of.text.clone(), timestamp(now.wall_of(of.since)), Some(of.cause));
        if let Some((first, others)) = incidents.split_first() {
            (alert.notice.title, alert.notice.text) = words(&described.add_steps(first, &paged));
            let others = others.iter().take(OTHER_CAUSES).map(Account::of_status);
            alert.notice.text.extend(others.map(|other| format!("\nAlso: {}: {}", other.title(), other.evidence)));
        }
        alert
    }));
    over.extend(shared_since(known).map(|since| about_policy(String::new(), since.0, None)));
    over.retain(|ended| firing.iter().all(|active| active.notice.dedupe_key != ended.notice.dedupe_key));
    let message = shared.map(|shared| shared.text.replace('\n', "; ")).unwrap_or_default();
    let down = NewCondition { kind: ConditionType::Down, holds: Some(shared.is_some()), reason, message };
    Reviewed { listed, incidents, paged, accounts, down, had_pods: outages.had_pods(), firing, over, next }
}

/// What is being done about each replica for which anything is.
fn handling<'a>(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    decided: &'a [Decided<'_>],
    journal: &'a [Arc<NodeRemediation>],
    is_down: impl Fn(&str) -> bool,
    now: Now,
) -> BTreeMap<&'a str, Handling> {
    let mut handling = BTreeMap::new();
    for Decided { target, decision, .. } in decided {
        match decision {
            Decision::Proposed(proposal) if proposal.step == Step::Pull => None,
            Decision::Proposed(_) => handling.insert(target.facts.slot.as_str(), Handling::Repairing),
            _ if standby::is_taking_over(&snapshot.policy, &target.pod, journal) => {
                handling.insert(target.facts.slot.as_str(), Handling::TakingOver)
            }
            Decision::Nothing => None,
            Decision::Refused(refusal) => handling.insert(
                target.facts.slot.as_str(),
                Handling::Blocked(refusal.to_obstacle(&snapshot.policy, &target.facts)),
            ),
        };
    }
    for entry in journal.iter().filter(|entry| is_down(&entry.spec.target.slot)) {
        let created = entry.metadata.creation_timestamp.as_ref().map_or(now.server.0, |at| at.0.as_millisecond());
        let is_stuck = entry.phase() == Phase::Pending && now.server.since(Server(created)) > BEGINS_WITHIN;
        let step = Step::of(&entry.spec.action);
        if step.resizes() {
            if is_repaired_by_resize(snapshot, entry, now) {
                handling.insert(entry.spec.target.slot.as_str(), Handling::Repairing);
            }
        } else if alerts::has_active_alert(ctx, snapshot, entry, now) {
            handling.insert(entry.spec.target.slot.as_str(), Handling::Alerted);
        } else if !entry.phase().is_final() && !is_stuck {
            // A shorter verification ends by itself now, and the next step may follow.
            let is_long = (step.spec().timing)(&entry.spec.action).is_some_and(|of| of.within > LONGEST_PATIENCE);
            let patience = LONGEST_PATIENCE + if is_long { 0 } else { NEXT_STEP_WITHIN };
            let restarted_at = entry
                .status
                .as_ref()
                .and_then(|status| status.acted_at)
                .filter(|_| step.spec().replaces_the_pod || step.changes_the_image());
            // A validator that has caught up and still misses blocks will not recover by more waiting.
            let is_idle = snapshot.targets.iter().any(|target| {
                target.facts.slot == entry.spec.target.slot
                    && target.pod.has_started_since(entry)
                    && target.facts.pace == Some(Pace::InStepWithoutSigning)
            });
            let patience = if is_idle { incident::patience(snapshot.policy.role) } else { patience };
            let patience =
                if step == Step::Resync && fetches_state(snapshot, entry) { STATE_WITHIN } else { patience };
            let is_late = restarted_at.is_some_and(|at| now.server.since(Server(at)) >= patience);
            handling.insert(
                entry.spec.target.slot.as_str(),
                if is_late { Handling::Verifying } else { Handling::Repairing },
            );
        } else if has_just_failed(entry, now)
            && let Some(next) = handling.get_mut(entry.spec.target.slot.as_str())
            && matches!(next, Handling::Blocked(_))
            && (step == Step::Resync || awaits_lock(decided, &entry.spec.target.slot))
        {
            *next = Handling::Repairing;
        }
    }
    handling
}

/// Whether its node has no block yet and shows no progress, as in a state sync, while another pod does the work.
fn fetches_state(snapshot: &PolicySnapshot, entry: &NodeRemediation) -> bool {
    let targets = || snapshot.targets.iter().map(|target| &target.facts);
    targets().any(|of| of.health.kind == HealthState::Healthy)
        && targets().any(|of| of.slot == entry.spec.target.slot && of.syncing && of.sync == SyncFacts::Nothing)
}

/// A resize that has not helped within the longest patience hides no outage, nor does one that is about something else.
fn is_repaired_by_resize(snapshot: &PolicySnapshot, entry: &NodeRemediation, now: Now) -> bool {
    let mut targets = snapshot.targets.iter().filter(|target| target.facts.slot == entry.spec.target.slot);
    let is_short = |cause| matches!(cause, Cause::DiskFull | Cause::OutOfMemory | Cause::Starting);
    let created = entry.metadata.creation_timestamp.as_ref().map_or(now.server.0, |at| at.0.as_millisecond());
    !entry.phase().is_final()
        && entry.spec.action.pull.is_none()
        && now.server.since(acted_at(entry).unwrap_or(Server(created))) < LONGEST_PATIENCE
        && targets.any(|of| of.facts.outage.diagnosis.as_ref().is_some_and(|found| is_short(found.cause)))
}

/// Its concurrency lock is released only after its end is written.
fn has_just_failed(entry: &NodeRemediation, now: Now) -> bool {
    let ended = entry.status.as_ref().and_then(|status| status.timeline.last());
    entry.phase() == Phase::Failed
        && ended.is_some_and(|last| now.server.since(Server(last.at.0.as_millisecond())) < NEXT_STEP_WITHIN)
}

fn list(replica: &str, outage: &Outage, known: &NodeHealthPolicyStatus, now: Now) -> OutageStatus {
    // The two clocks are read one after the other, so the same instant may fall into another second.
    let since = time(now.wall_of(outage.since));
    let is_same =
        |of: &&OutageStatus| of.replica == replica && of.since.0.as_second().abs_diff(since.0.as_second()) < 3;
    let diagnosis = if outage.urgency == Some(Urgency::Page) { &outage.diagnosis } else { &outage.current };
    OutageStatus {
        replica: replica.to_owned(),
        pod: outage.pod.clone(),
        cause: diagnosis.cause.name().to_owned(),
        since: known.outages.iter().find(is_same).map_or_else(|| since.clone(), |of| of.since.clone()),
        alert: match outage.urgency {
            None => "",
            Some(Urgency::Message) => MESSAGE,
            Some(Urgency::Page) => PAGE,
        }
        .to_owned(),
    }
}

fn alert(subject: &Subject, listed: &OutageStatus, (title, text): (String, String)) -> Option<Alert> {
    let (kind, severity) = match urgency(listed)? {
        Urgency::Page => ("outage", Severity::Page),
        Urgency::Message => ("progress", Severity::Notify),
    };
    let key = format!("{}/{kind}", listed.replica);
    let Alert { sinks, mut notice } =
        subject.notice(&key, (severity, ""), text, listed.since.0, Cause::parse(&listed.cause));
    notice
        .labels
        .extend(alert_labels([(AlertLabel::Pod, listed.pod.clone()), (AlertLabel::Slot, listed.replica.clone())]));
    Some(Alert { sinks, notice: Notice { title, ..notice } })
}

fn awaits_lock(decided: &[Decided<'_>], replica: &str) -> bool {
    decided.iter().any(|Decided { target, decision, .. }| {
        target.facts.slot == replica
            && matches!(decision, Decision::Refused(refusal) if refusal.guard == Guard::MaxConcurrent)
    })
}
