//! The status of a policy and its alerts.

use std::{sync::Arc, time::Duration};

use mainstay_core::{
    cause::PodKind,
    facts::Blocked,
    fleet::Excluded,
    fleet::Scope,
    health::{Finding, HealthState},
    plan::Decided,
    plan::{self, Decision, Guard, Step},
    policy::{Key, Policy, validate, validate_network},
    signal::Now,
    snapshot::PolicySnapshot,
};
use mainstay_resources::{
    NodeHealthPolicy, NodeRemediation,
    policy::{Anomalies, Counts, HeldGuard, LostTime, NodeHealthPolicyStatus, Severity, TargetStatus},
    reported::{AlertLabel, ConditionReason, ConditionType},
};

use super::{
    alert_texts,
    alerts::{self, Subject, alert_labels},
    conditions::{NewCondition, condition, listed},
    forecasts, limitations, outages, refresh, repairs, rollouts, step_texts, unnoticed,
};
use crate::controller::{
    context::{Context, Stores, key_of},
    ports,
};

/// Maximum number of listed targets; the counts include the others.
const MOST_TARGETS: usize = 32;
const MOST_TEXT: usize = 512;
/// Maximum number of guards per target and characters per guard, so that 32 targets fit into one object.
const MOST_GUARDS: usize = 32;
const MOST_GUARD_TEXT: usize = 160;
const BLIND: &str = "the health of most targets is unknown: check the telemetry and the network. Nothing is restarted \
                     until it is known";

/// The counts and the targets that are not healthy.
fn policy_status(snapshot: &PolicySnapshot, decided: &[Decided<'_>], now: Now) -> NodeHealthPolicyStatus {
    let mut counts = Counts::default();
    for decided @ Decided { target, .. } in decided {
        counts.targets += 1;
        counts.acting += i32::from(decided.is_acting());
        match target.facts.health.kind {
            HealthState::Healthy => counts.healthy += 1,
            HealthState::Suspect => counts.suspect += 1,
            HealthState::Unhealthy => counts.unhealthy += 1,
            HealthState::Unknown => counts.unknown += 1,
        }
    }
    let unwell = decided.iter().filter(|decided| {
        decided.target.facts.health.kind != HealthState::Healthy
            || !decided.target.facts.health.findings.is_empty()
            || !decided.target.facts.triggers.is_empty()
    });
    NodeHealthPolicyStatus {
        observed_generation: Some(snapshot.policy.generation),
        counts,
        targets: unwell
            .take(MOST_TARGETS)
            .map(|decided| target_status(decided, PodKind::of(&snapshot.policy), now))
            .collect(),
        ..NodeHealthPolicyStatus::default()
    }
}

fn target_status(decided: &Decided<'_>, pod_kind: PodKind, now: Now) -> TargetStatus {
    let facts = &decided.target.facts;
    let health = &facts.health;
    // A warning about a signal repeats the value that its critical rule has.
    let is_repeated = |of: &&Finding| {
        of.severity == Severity::Warning
            && of.signal.is_some()
            && health.critical().any(|other| other.signal == of.signal)
    };
    let findings = health.findings.iter().filter(|of| !is_repeated(of));
    let evidence = findings.map(|finding| finding.evidence.as_str()).collect::<Vec<_>>().join("; ");
    let due = facts.triggers.first().map_or_default(|trigger| trigger.evidence.clone());
    let evidence =
        [evidence, health.unknown.clone(), due].into_iter().find(|of| !of.is_empty()).unwrap_or_default();
    let diagnosis = facts.outage.diagnosis.as_ref();
    let mut status = TargetStatus {
        pod: facts.pod.clone(),
        cause: diagnosis.map_or_default(|of| of.cause.name().to_owned()),
        cause_message: diagnosis.map_or_default(|of| of.evidence.clone()),
        advice: diagnosis.map_or_default(|of| of.advise(pod_kind)),
        verdict: health.kind.name().to_owned(),
        since: Some(now.wall_of(health.since).to_time()),
        evidence: evidence.chars().take(MOST_TEXT).collect(),
        next: String::new(),
        guard: String::new(),
        guard_message: String::new(),
        until: None,
        holding: Vec::new(),
        stopped_sequencer: decided.target.is_sequencer() && decided.target.sequencing.is_stopped(),
        lost_time: i32::try_from(decided.target.past.find_proven_loss().as_secs())
            .ok()
            .filter(|seconds| *seconds > 0)
            .map(|seconds| LostTime { seconds, until: now.wall.to_time() }),
    };
    match &decided.decision {
        Decision::Nothing => {
            if decided.is_acting() {
                let next = if decided.target.under_way.awaits_approval {
                    TargetStatus::AWAITS_APPROVAL
                } else {
                    TargetStatus::UNDER_WAY
                };
                next.clone_into(&mut status.next);
            }
        }
        Decision::Proposed(proposal) => proposal.step.name().clone_into(&mut status.next),
        Decision::Refused(refusal) => {
            refusal.step.map_or("", Step::name).clone_into(&mut status.next);
            refusal.guard.name().clone_into(&mut status.guard);
            status.guard_message = refusal.held.why.chars().take(MOST_TEXT).collect();
            status.until = refusal.held.until.map(|until| now.wall_of(until).to_time());
            let holding = refusal.results.iter().filter_map(|said| Some((said.guard, said.held.as_ref()?)));
            status.holding = holding.take(MOST_GUARDS).map(|(guard, held)| holds(guard, held, now)).collect();
        }
    }
    status
}

fn holds(guard: Guard, held: &Blocked, now: Now) -> HeldGuard {
    HeldGuard {
        guard: guard.name().to_owned(),
        message: held.why.chars().take(MOST_GUARD_TEXT).collect(),
        until: held.until.map(|until| now.wall_of(until).to_time()),
    }
}

impl Subject {
    fn of_policy(ctx: &Context, object: &NodeHealthPolicy) -> Self {
        let (meta, spec) = (&object.metadata, &object.spec);
        let Key { namespace, name } = key_of(meta);
        Self {
            uid: meta.uid.clone().unwrap_or_default(),
            name: format!("policy {namespace}/{name}"),
            labels: alert_labels([
                (AlertLabel::Namespace, namespace),
                (AlertLabel::Network, spec.network.clone()),
                (AlertLabel::Policy, name),
            ]),
            sinks: ctx.choose_sinks(&object.metadata, &spec.notify),
        }
    }
}

/// Writes the status of a policy if it changed, and updates its alerts. Returns in how many milliseconds another alert is due.
pub async fn policy(
    ctx: &Context,
    object: &NodeHealthPolicy,
    snapshot: &PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    decided: &[Decided<'_>],
    now: Now,
) -> Option<u64> {
    let (known, policy) = (object.status.clone().unwrap_or_default(), &snapshot.policy);
    let mut next = policy_status(snapshot, decided, now);
    for target in &mut next.targets {
        // The same instant may fall into another second each time that it is converted.
        let before = known.targets.iter().find(|of| of.pod == target.pod && of.verdict == target.verdict);
        target.since = before.map_or(&target.since, |before| &before.since).clone();
    }
    let subject = Subject::of_policy(ctx, object);
    let mut state = ctx.fleet().find_state(&Key::of(policy), now.mono).unwrap_or_default();
    let reviewed = outages::review(ctx, (&subject, &known), snapshot, (decided, journal), &mut state, now);

    let (limited, protection) = limitations::condition(ctx, snapshot, now).await;
    let reported = conditions(ctx, snapshot, &next, (reviewed.down, reviewed.had_pods), now);
    let ahead =
        forecasts::conditions(ctx.foresight.lock().findings(&Key::of(policy)), &known.conditions, now.wall);
    let repairs = repairs::conditions(ctx, snapshot, journal, now.mono);
    let shown = |reported| condition(&known.conditions, reported, object.metadata.generation, now.wall);
    next.conditions = reported
        .into_iter()
        .chain([limited])
        .chain(port_mismatch(ctx, object, policy))
        .chain(unnoticed::conditions(ctx, snapshot, (&known.conditions, state.outages.recurring()), now.mono))
        .chain(super::double_signed(ctx, &object.metadata, &known.conditions))
        .chain(repairs)
        .chain(rollouts::condition(snapshot, decided))
        .chain(ahead)
        .map(shown)
        .collect();
    next.outages = reviewed.listed;
    (next.incidents, next.paged_incidents) = (reviewed.incidents, reviewed.paged);
    next.protection = protection;
    next.learned_ports = ports::list_learned(ctx, object, policy);

    {
        let (fleet, key) = (ctx.fleet(), Key::of(policy));
        next.answered_before = fleet.scope(&key, now).is_some_and(Scope::any_answered);
        next.signers = fleet.list_signers(&key);
        next.waits = fleet.list_waits(&key);
        next.expected_duties = fleet.list_expected_duties(&key);
        next.replicas = fleet.list_records(&key);
        next.former_images = fleet.list_former_images(&key, &known.former_images, now);
    }
    let wanted = alert_texts::POLICY
        .into_iter()
        .filter(|of| of.kind != ConditionType::Anomalous || policy.anomalies == Anomalies::Notify);
    let firing = [subject.alerts(&wanted.collect::<Vec<_>>(), &next.conditions, now), reviewed.firing].concat();
    // The step `page` has opened these, and waits for their delivery.
    let is_sending = |entry: &&Arc<NodeRemediation>| entry.spec.action.page.is_some() && !entry.phase().is_final();
    let in_delivery: Vec<_> =
        journal.iter().filter(is_sending).map(|entry| step_texts::page(entry).notice.dedupe_key).collect();
    let (owner, keep) =
        (alerts::owner(&policy.id.namespace, &policy.id.name), |key: &str| in_delivery.iter().any(|of| of == key));
    alerts::update(ctx, &owner, firing, keep, !state.outages.is_any_page_awaited(now.mono));
    let written_at = ctx.known.written_at.lock().get(&Key::of(policy)).copied();
    let pace = refresh::Pace {
        state: ctx.fleet().find_interval_of_state(&Key::of(policy), now.mono),
        has_measurements: snapshot.targets.iter().any(refresh::has_measurements),
    };
    let age = written_at.map_or(Duration::MAX, |at| now.mono.time_since(at));
    if refresh::is_due(&next, &known, age, pace) || refresh::is_state_due((&state, &next), &known, age, pace, now)
    {
        next.state = Some(state.write(now));
        super::writer::submit_policy(ctx, object, next);
    }
    reviewed
        .next
        .into_iter()
        .chain(pace.state.map(|every| now.mono.after(every)))
        .min()
        .map(|at| at.since(now.mono))
}

fn port_mismatch(ctx: &Context, object: &NodeHealthPolicy, policy: &Policy) -> Option<NewCondition> {
    let message = listed(ports::describe_mismatches(ctx, object, policy).into_iter())?;
    Some(NewCondition::new(ConditionType::PortMismatch, true, ConditionReason::OtherPortAnswers, message))
}

fn healthy(policy: &Policy, status: &NodeHealthPolicyStatus, had_pods: bool) -> NewCondition {
    let counts = status.counts;
    let causes = status.targets.iter().filter(|target| !target.cause.is_empty());
    let causes = listed(causes.map(|target| format!("{}: {}", target.pod, target.cause)));
    let causes = causes.map_or_default(|causes| format!("; {causes}"));
    let counted = format!("{} of {} targets are healthy{causes}", counts.healthy, counts.targets);
    let (holds, reason, message) = if counts.targets == 0 {
        let (namespace, labels) = (&policy.id.namespace, policy.selector.notation());
        let message = format!(
            "no pod in namespace {namespace} has the labels {labels}: check the selector and the workload"
        );
        (Some(false), if had_pods { ConditionReason::PodsLost } else { ConditionReason::NoPods }, message)
    } else if counts.healthy == counts.targets {
        (Some(true), ConditionReason::AllHealthy, counted)
    } else {
        ((counts.unhealthy + counts.suspect > 0).then_some(false), ConditionReason::NotAllHealthy, counted)
    };
    NewCondition { kind: ConditionType::Healthy, holds, reason, message }
}

/// The conditions that every evaluated policy has.
fn conditions(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    next: &NodeHealthPolicyStatus,
    (down, had_pods): (NewCondition, bool),
    now: Now,
) -> Vec<NewCondition> {
    let (policy, acting) = (&snapshot.policy, next.counts.acting);
    let held = |guard: Guard| Some(next.targets.iter().find(|of| of.guard == guard.name())?.guard_message.clone());
    let lost = held(Guard::TelemetryLost).or_else(|| is_blind(snapshot, now).then(|| BLIND.to_owned()));
    // Checked even while no target needs an action, so that a conflict is found early.
    let contested = || snapshot.targets.iter().find_map(|target| plan::contested(&target.facts, policy));
    let conflict = held(Guard::Conflict).or_else(contested);
    let storm = held(Guard::Storm);
    let pause = Some(&policy.limits.pause).filter(|pause| !pause.is_empty()).map(|pause| pause.join("; "));
    let reset = policy.escalation.standby.as_ref().map(|_| {
        let message = snapshot.replicas_reset.clone();
        NewCondition::when(message, ConditionType::ReplicasReset, ConditionReason::Scaled, ConditionReason::None)
    });
    let ready = if conflict.is_none() { ConditionReason::Watching } else { ConditionReason::Conflict };
    let watching = format!("watching the pods with {}", policy.selector.notation());
    let activity = if acting > 0 { ConditionReason::Remediating } else { ConditionReason::Idle };
    let always = [
        NewCondition::new(ConditionType::Ready, conflict.is_none(), ready, watching),
        healthy(policy, next, had_pods),
        down,
        NewCondition::new(ConditionType::Acting, acting > 0, activity, format!("{acting} remediations under way")),
        NewCondition::when(
            lost,
            ConditionType::TelemetryLost,
            ConditionReason::Suspected,
            ConditionReason::Seeing,
        ),
        NewCondition::when(pause, ConditionType::Paused, ConditionReason::Asked, ConditionReason::NotPaused),
        NewCondition::when(conflict, ConditionType::Conflict, ConditionReason::Contested, ConditionReason::None),
        NewCondition::when(storm, ConditionType::StormActive, ConditionReason::Storm, ConditionReason::Calm),
        sinks_ready(ctx, policy),
        NewCondition::new(ConditionType::Invalid, false, ConditionReason::Valid, ""),
    ];
    always.into_iter().chain(reset).collect()
}

/// Whether the health of most targets has been unknown for longer than `evidenceMaxAge`, which excludes new policies.
fn is_blind(snapshot: &PolicySnapshot, now: Now) -> bool {
    let unknown = snapshot.targets.iter().map(|target| &target.facts.health).filter(|health| {
        health.kind == HealthState::Unknown
            && now.mono.since(health.since) > snapshot.policy.limits.evidence_max_age
    });
    unknown.count() * 2 > snapshot.targets.len()
}

/// Whether the alerts of the policy have a configured sink.
fn sinks_ready(ctx: &Context, policy: &Policy) -> NewCondition {
    let namespace = &policy.id.namespace;
    let unknown = ctx.notifier.unknown(namespace, &policy.sinks);
    let (reason, message) = if policy.sinks.is_empty() {
        let message =
            "notify names no sink, and the installation has no defaultSinks: alerts of this policy are not sent";
        (ConditionReason::NoSink, message.to_owned())
    } else if unknown.is_empty() {
        (ConditionReason::Configured, String::new())
    } else {
        let (unknown, configured) =
            (unknown.join(", "), ctx.notifier.names(namespace).collect::<Vec<_>>().join(", "));
        let message = format!(
            "notify names `{unknown}`, which is not a configured sink for namespace {namespace}; configured: \
             [{configured}]"
        );
        (ConditionReason::UnknownSink, message)
    };
    NewCondition::new(ConditionType::SinksReady, reason == ConditionReason::Configured, reason, message)
}

/// Reports that a stored policy is not evaluated, and why: it is invalid, its network does not allow its namespace, or memory
/// does not suffice. Other policies are not affected.
pub fn not_evaluated(ctx: &Context, object: &NodeHealthPolicy, now: Now) {
    let meta = &object.metadata;
    let Key { namespace, name } = key_of(meta);
    let owner = alerts::owner(&namespace, &name);
    let excluded = ctx.fleet().excluded(&key_of(meta)).cloned();
    let known = object.status.clone().unwrap_or_default();
    let shown = |reported: NewCondition| condition(&known.conditions, reported, meta.generation, now.wall);
    let mut conditions = Vec::new();
    if let Some(why) = &excluded {
        let message = why.to_string();
        conditions.push(NewCondition::new(ConditionType::Ready, false, why.reason(), message.clone()));
        conditions.push(NewCondition::new(ConditionType::Invalid, false, ConditionReason::Valid, ""));
        if matches!(why, Excluded::NoMemory { .. }) {
            conditions.push(NewCondition::new(ConditionType::MemoryExhausted, true, why.reason(), message));
        }
    } else {
        let Some(why) = find_problem(&ctx.stores, object) else { return };
        conditions.push(NewCondition::new(ConditionType::Ready, false, ConditionReason::Invalid, why.clone()));
        conditions.push(NewCondition::new(ConditionType::Invalid, true, ConditionReason::Refused, why));
    }
    let conditions: Vec<_> = conditions.into_iter().map(shown).collect();
    // A namespace that no network allows must not reach a sink.
    let is_allowed = ctx
        .stores
        .networks
        .get("", &object.spec.network)
        .is_some_and(|of| of.spec.allowed_namespaces.contains(&namespace));
    if ctx.stores.lacks_network(&object.spec.network) {
        ctx.notifier.end_all(&owner, now.wall.timestamp());
    } else if excluded.is_some() || is_allowed {
        let alerts = Subject::of_policy(ctx, object).alerts(&alert_texts::POLICY, &conditions, now);
        // Without memory or valid rules, it is unknown whether an alert about a target is over.
        let unknown = matches!(excluded, None | Some(Excluded::NoMemory { .. }));
        alerts::update(ctx, &owner, alerts, |_| unknown, true);
    }
    let next = NodeHealthPolicyStatus {
        observed_generation: meta.generation,
        conditions,
        paged_incidents: known.paged_incidents,
        signers: known.signers,
        expected_duties: known.expected_duties,
        replicas: known.replicas,
        former_images: known.former_images,
        state: known.state,
        history: known.history,
        ..NodeHealthPolicyStatus::default()
    };
    super::writer::submit_policy(ctx, object, next);
}

/// Why a stored policy is invalid, if it is known to be. By the caches: the fleet state takes over a new network later.
fn find_problem(stores: &Stores, object: &NodeHealthPolicy) -> Option<String> {
    let name = &object.spec.network;
    if stores.lacks_network(name) {
        return Some(format!("network {name} does not exist: create it, or write the name of one that does"));
    }
    match stores.networks.get("", name).and_then(|network| validate_network(&network).ok()) {
        Some(network) => validate(object, &network).err().map(|problem| problem.to_string()),
        None => stores.networks.is_ready().then(|| format!("network {name} is invalid: its status says why")),
    }
}
