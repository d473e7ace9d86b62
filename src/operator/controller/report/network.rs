//! The status of a network and its alerts.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_analysis::{
    foresight::Findings,
    incidents::{Account, UpgradeCare, describe_chain, describe_rest_of_halt},
};
use mainstay_core::{chain::Split, facts::NetworkSnapshot, health::span, signal::Now};
use mainstay_resources::reported::{AlertLabel, ConditionReason, ConditionType};
use mainstay_resources::{
    DEFAULT_BLOCK_TIME, Duration, IncidentStatus, Network, NetworkStatus, ReferenceHeadStatus, ReferenceStatus,
    policy::Role,
};

use super::{
    alert_texts,
    alerts::{Subject, alert_labels, update},
    conditions::{NewCondition, condition, present},
    forecasts, governance, refresh, upgrades, witnesses,
};
use crate::{
    controller::context::Context,
    notify::{Alert, Notice, Severity},
};

/// Shortest interval between updates of the head in the status (milliseconds), unless a condition changes.
const REFRESH: i64 = 60_000;

/// Writes the status of a network if a condition changed or a minute has passed, and updates its alerts.
pub async fn network(ctx: &Context, object: &Network, snapshot: &NetworkSnapshot, now: Now) {
    let known = object.status.clone().unwrap_or_default();
    let (has_head, skew) = (snapshot.head.is_some(), ctx.clients.server.skew(now.mono));
    let quorum = if has_head { ConditionReason::Quorum } else { ConditionReason::NoQuorum };
    let reported = [
        NewCondition::new(ConditionType::Ready, true, ConditionReason::Watching, ""),
        NewCondition::new(ConditionType::HeadKnown, has_head, quorum, ""),
        chain_stalled(snapshot),
        diverged(snapshot.split.as_ref()),
        // It says which clocks differ, and blocks nothing.
        NewCondition::new(ConditionType::ClockSkew, skew.is_any(), skew.reason(), skew.message()),
    ];
    let block_time = snapshot
        .settled_block_time
        .map(Duration::about_millis)
        .or(known.block_time.filter(|_| known.observed_generation == object.metadata.generation));
    let upgrades = upgrades::conditions(ctx, snapshot, &known.conditions, now).await;
    let forecasts = ctx.foresight.lock().upgrade(&snapshot.plan.name).cloned().into_iter().collect();
    let ahead =
        forecasts::conditions(Some(&Findings { forecasts, anomalies: Vec::new() }), &known.conditions, now.wall);
    let conditions: Vec<_> = reported
        .into_iter()
        .chain(block_time_mismatch(object.spec.block_time, block_time, &known.conditions))
        .map(|reported| frozen(reported, &known.conditions))
        .chain(present([(
            ConditionType::Unbounded,
            ConditionReason::BoundsMissing,
            ctx.installation.unbounded.clone(),
        )]))
        .chain(upgrades)
        .chain(ahead)
        .chain(external(ctx, object, snapshot, &known.conditions, now))
        .map(|reported| condition(&known.conditions, reported, object.metadata.generation, now.wall))
        .collect();
    let mut incidents = alert(ctx, snapshot, &conditions, &known.conditions, now);
    refresh::keep_times(&mut incidents, &known.incidents);
    let flipped = conditions != known.conditions || incidents != known.incidents;
    let fresh = known
        .reference_head
        .as_ref()
        .and_then(|head| head.risen_at.as_ref())
        .is_some_and(|at| now.wall.0 - at.0.as_millisecond() < REFRESH);
    let has_height = |height: u64| known.reference_head.as_ref().filter(|of| of.height.unsigned_abs() == height);
    // The next process has to know since when the head stands.
    let has_paused =
        snapshot.is_pausing && snapshot.head.as_ref().is_some_and(|of| has_height(of.height).is_none());
    if !flipped && !has_paused && (fresh || snapshot.head.is_none()) {
        return;
    }
    let [upgrade, last_upgrade] = upgrades::status(snapshot, now);
    let next = NetworkStatus {
        observed_generation: object.metadata.generation,
        reference_head: snapshot
            .head
            .as_ref()
            .map(|head| ReferenceHeadStatus {
                height: i64::try_from(head.height).unwrap_or(i64::MAX),
                risen_at: has_height(head.height)
                    .and_then(|of| of.risen_at.clone())
                    .or(head.rise().map(|at| now.wall_of(at).to_time())),
                agree: i32::try_from(head.agree).unwrap_or(i32::MAX),
                of: i32::try_from(head.of).unwrap_or(i32::MAX),
            })
            // The next process finds the height of a halt here.
            .or_else(|| known.reference_head.clone().filter(|_| snapshot.stalled_since.is_some())),
        block_time,
        upgrade,
        last_upgrade,
        references: snapshot
            .references
            .iter()
            .map(|(name, reported)| ReferenceStatus {
                name: name.clone(),
                height: reported.as_ref().ok().map(|height| i64::try_from(*height).unwrap_or(i64::MAX)),
                problem: reported.as_ref().err().map(ToString::to_string),
            })
            .collect(),
        incidents,
        conditions,
    };
    super::writer::submit_network(ctx, object, next);
}

fn external(
    ctx: &Context,
    object: &Network,
    snapshot: &NetworkSnapshot,
    known: &[Condition],
    now: Now,
) -> Vec<NewCondition> {
    let read = ctx.known.external.lock().get(&snapshot.plan.name).cloned().unwrap_or_default();
    let witnessed = object.spec.witnesses.as_ref().map(|_| witnesses::conditions(read.witnessed.as_ref(), known));
    let governed = object
        .spec
        .governance
        .as_ref()
        .map(|_| governance::conditions(&read.governance.unwrap_or_default(), (ctx, snapshot), known, now));
    witnessed.into_iter().chain(governed).flatten().collect()
}

/// Keeps the first message while the status and reason stay the same, so that rising heights do not cause writes.
fn frozen(reported: NewCondition, known: &[Condition]) -> NewCondition {
    let before = reported.kind.find_true(known);
    match before.filter(|before| reported.holds == Some(true) && before.reason == reported.reason.name()) {
        Some(before) => NewCondition { message: before.message.clone(), ..reported },
        None => reported,
    }
}

fn chain_stalled(snapshot: &NetworkSnapshot) -> NewCondition {
    let stalled = snapshot.stalled_since.is_some();
    NewCondition {
        kind: ConditionType::ChainStalled,
        holds: snapshot.head.is_some().then_some(stalled).or(stalled.then_some(true)),
        reason: if stalled { ConditionReason::HeadRests } else { ConditionReason::HeadRises },
        message: if let Some(halt) = &snapshot.own_halt {
            format!("no new block without {}", halt.pods.join(", "))
        } else if stalled {
            format!("no new block for more than {}: no node is restarted", span(snapshot.plan.stalled_after))
        } else {
            String::new()
        },
    }
}

/// Holds from a factor of 1.5 between the two, until it is below 1.25.
fn block_time_mismatch(
    declared: Duration,
    measured: Option<Duration>,
    known: &[Condition],
) -> Option<NewCondition> {
    let (kind, measured) =
        (ConditionType::BlockTimeMismatch, measured.filter(|_| declared != DEFAULT_BLOCK_TIME)?);
    let quarters = if kind.find_true(known).is_some() { 5 } else { 6 };
    let (longer, shorter) = (declared.max(measured).as_millis(), declared.min(measured).as_millis());
    (4 * longer >= quarters * shorter).then(|| NewCondition {
        kind,
        holds: Some(true),
        reason: if measured < declared { ConditionReason::ChainFaster } else { ConditionReason::ChainSlower },
        message: format!("blocks come every {measured}, which is not spec.blockTime: correct it, or leave it out"),
    })
}

/// Which nodes disagree about which block.
fn diverged(split: Option<&Split>) -> NewCondition {
    let side = |(hash, voters): &(mainstay_core::signal::Hash, Vec<String>)| {
        let shown = voters.iter().take(4).cloned().collect::<Vec<_>>().join(", ");
        let more = voters.len().saturating_sub(4);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        format!("{} by {shown}{more}", hash.short())
    };
    let Some(split) = split else {
        return NewCondition::new(ConditionType::Diverged, false, ConditionReason::OneChain, "");
    };
    let (reason, held) = if split.decided {
        (ConditionReason::MinorityLeft, "")
    } else {
        (ConditionReason::Undecided, ": no node is restarted until a person decides")
    };
    let sides: Vec<_> = split.sides.iter().take(3).map(side).collect();
    let message = format!("at height {} the block is {}{held}", split.height, sides.join("; "));
    NewCondition::new(ConditionType::Diverged, true, reason, message)
}

/// The owner key of a network's alerts.
pub fn network_owner(name: &str) -> String {
    format!("network/{name}")
}

/// Updates the alerts of a network. They go to the sinks of all its policies. Returns its incidents.
fn alert(
    ctx: &Context,
    snapshot: &NetworkSnapshot,
    next: &[Condition],
    known: &[Condition],
    now: Now,
) -> Vec<IncidentStatus> {
    let name = &snapshot.plan.name;
    let mut policies = ctx.fleet().evaluated();
    policies.retain(|policy| policy.network == *name);
    let sinks: BTreeSet<_> = policies.iter().flat_map(|policy| ctx.sinks_of(policy)).collect();
    let subject = Subject {
        uid: snapshot.plan.uid.clone(),
        name: format!("network {name}"),
        labels: alert_labels([(AlertLabel::Network, name.clone())]),
        sinks: sinks.into_iter().collect(),
    };
    let holds = |kind: ConditionType| kind.find_true(next).is_some();
    let upgrade = if !holds(ConditionType::UpgradeAtRisk) && holds(ConditionType::Upgrading) {
        UpgradeCare::Unattended
    } else if policies.iter().any(|policy| policy.escalation.upgrade.is_some()) {
        UpgradeCare::Hindered
    } else {
        UpgradeCare::Manual
    };
    let has_validators = policies.iter().any(|policy| policy.role == Role::Validator);
    let mut incidents = describe_chain(snapshot, next, (upgrade, has_validators), now);
    let mut firing = Vec::new();
    // One incident has one page, so that about a halt lasts until the pods have executed its block.
    let key = subject.key(ConditionType::Stalled.name());
    if let Some(page) = ctx.notifier.list_open(&network_owner(name)).into_iter().find(|of| of.dedupe_key == key)
        && !holds(ConditionType::ChainStalled)
        && ConditionType::Upgrading.find_true(known).is_none()
        && let pods = ctx.fleet().list_pods_in_slow_block(name, now.mono)
        && let Some(rest) = describe_rest_of_halt(snapshot, (page.starts_at, page.can_wait), &pods)
    {
        let account = Account::of_status(&rest);
        let notice = Notice { title: account.title(), text: account.to_text(now.wall.timestamp()), ..page };
        firing.push(Alert { sinks: subject.sinks.clone(), notice });
        incidents.push(rest);
    }
    // A pod of a minority has its own page.
    let pods_are_paged = snapshot.split.as_ref().is_some_and(|split| split.had_majority)
        && policies.iter().all(|policy| policy.pages());
    let of_split = if pods_are_paged { Severity::Notify } else { Severity::Page };
    for mut definition in alert_texts::network(snapshot.cause_of_stall(), upgrade, of_split) {
        if follows_page_about_upgrade(definition.kind, next) {
            definition.severity = Severity::Notify;
        }
        let account = incidents.iter().find(|of| of.condition == definition.kind.name()).map(Account::of_status);
        let is_minority = definition.kind == ConditionType::Diverged && pods_are_paged;
        let mut active = subject.alerts(&[definition], next, now);
        // Under the same key, a sink that takes only pages would never get the end of an earlier one.
        for alert in active.iter_mut().filter(|_| is_minority) {
            alert.notice.dedupe_key.push_str("/minority");
        }
        if let Some((alert, account)) = active.first_mut().zip(account) {
            alert_texts::classify(&mut alert.notice, &account);
            (alert.notice.title, alert.notice.text) = (account.title(), account.to_text(now.wall.timestamp()));
        }
        firing.extend(active);
    }
    update(ctx, &network_owner(name), firing, |_| false, snapshot.head.is_some() && !snapshot.is_pausing);
    incidents
}

/// The approach of an upgrade, and the halt at it, are no news to a person who was paged that nodes will not pass it.
fn follows_page_about_upgrade(kind: ConditionType, conditions: &[Condition]) -> bool {
    let since = |kind: ConditionType| kind.find_true(conditions).map(|condition| &condition.last_transition_time);
    matches!(kind, ConditionType::Upgrading | ConditionType::ChainStalled)
        && since(ConditionType::Upgrading).is_some()
        && since(ConditionType::UpgradeAtRisk).is_some_and(|paged_at| Some(paged_at) <= since(kind))
}

/// Reports that a stored network is invalid, and why.
pub fn invalid_network(ctx: &Context, object: &Network, now: Now) {
    let Err(problem) = mainstay_core::policy::validate_network(object) else { return };
    let known = object.status.clone().unwrap_or_default();
    let reported = NewCondition::new(ConditionType::Ready, false, ConditionReason::Invalid, problem.to_string());
    let next = NetworkStatus {
        observed_generation: object.metadata.generation,
        conditions: vec![condition(&known.conditions, reported, object.metadata.generation, now.wall)],
        ..NetworkStatus::default()
    };
    super::writer::submit_network(ctx, object, next);
}
