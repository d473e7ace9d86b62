//! What is wrong with targets that count as healthy, and so have no outage. Each condition exists only while it is true,
//! and has an alert when it lasts.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::{
    health::HealthState,
    policy::Key,
    policy::LONGEST_PATIENCE,
    signal::{Mono, Signal},
    snapshot::PolicySnapshot,
};
use mainstay_resources::reported::{ConditionReason, ConditionType};

use super::conditions::{NewCondition, listed, present};
use crate::controller::{commits, context::Context, observation::list_members};

pub(super) fn conditions(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    (known, recurring): (&[Condition], &BTreeSet<String>),
    now: Mono,
) -> Vec<NewCondition> {
    // Only a healthy target shows whether its signal is back. Otherwise each timeout and each new process would postpone the alert.
    let is_unclear = snapshot
        .targets
        .iter()
        .map(|target| &target.facts.health)
        .any(|health| health.kind != HealthState::Healthy && now.since(health.since) < LONGEST_PATIENCE);
    let kept = |kind: ConditionType| Some(kind.find_true(known).filter(|_| is_unclear)?.message.clone());
    present([
        (ConditionType::Backlog, ConditionReason::PacketsWait, backlog(snapshot)),
        (
            ConditionType::SignalsMissing,
            ConditionReason::NoSource,
            missing_signals(ctx, snapshot, now).or_else(|| kept(ConditionType::SignalsMissing)),
        ),
        (
            ConditionType::SignaturesUnknown,
            ConditionReason::ReadFailed,
            describe_unchecked_signatures(ctx, snapshot, now).or_else(|| kept(ConditionType::SignaturesUnknown)),
        ),
        (
            ConditionType::Recurring,
            ConditionReason::FaultReturns,
            describe_recurring_faults(snapshot, recurring, known),
        ),
        (ConditionType::Optimistic, ConditionReason::NotAllHealthy, optimism(snapshot)),
    ])
}

fn describe_recurring_faults(
    snapshot: &PolicySnapshot,
    recurring: &BTreeSet<String>,
    known: &[Condition],
) -> Option<String> {
    let describe = |replica: &String| {
        let mut pods = snapshot.targets.iter().filter(|target| target.facts.slot == *replica);
        let recurrence = pods.find_map(|target| target.recurrence.as_ref())?;
        let count =
            if recurrence.repairs == 1 { "once".to_owned() } else { format!("{} times", recurrence.repairs) };
        let change = recurrence.change.as_ref().map(|change| format!(", and never before {change}"));
        Some(format!("replica {replica} was repaired {count} within a day{}", change.unwrap_or_default()))
    };
    let before =
        || Some(ConditionType::Recurring.find_true(known).filter(|_| !recurring.is_empty())?.message.clone());
    listed(recurring.iter().filter_map(describe))
        .map(|list| {
            format!("{list}. What to do: it can wait; look for the cause in its logs and in what has changed")
        })
        .or_else(before)
}

fn backlog(snapshot: &PolicySnapshot) -> Option<String> {
    let healthy =
        snapshot.targets.iter().map(|target| &target.facts).filter(|of| of.health.kind == HealthState::Healthy);
    listed(healthy.filter_map(|target| {
        let mut warnings = target.health.findings.iter().filter(|finding| finding.firing && !finding.clearing);
        let warning =
            warnings.find(|of| matches!(of.signal, Some(Signal::RelayBacklog | Signal::RelayBacklogAge)))?;
        Some(format!("{}: {}; its log says why", target.pod, warning.evidence))
    }))
}

/// Without the reasons, whose numbers would cause a write at every report.
fn missing_signals(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) -> Option<String> {
    let key = Key::of(&snapshot.policy);
    let (fleet, grows) = (ctx.fleet(), snapshot.policy.escalation.grow.is_some());
    let of_targets = fleet.watched(&key, now).filter_map(|target| {
        let rules =
            target.list_unevaluated_rules().map(|rule| format!("{} for rule {}", rule.signal.name(), rule.name));
        let lacks_disk =
            grows && target.health.kind == HealthState::Healthy && target.micros(Signal::DiskUsedRatio).is_none();
        let missing: Vec<_> =
            rules.chain(lacks_disk.then(|| "disk_used_ratio for the step grow".to_owned())).collect();
        (!missing.is_empty()).then(|| format!("{} has no value of {}", target.pod.name, missing.join(", ")))
    });
    listed(of_targets).map(|list| format!("{list}; check the policy's sources with `mainstay probe`"))
}

fn describe_unchecked_signatures(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) -> Option<String> {
    let policy = &snapshot.policy;
    let pods = listed(ctx.fleet().list_unchecked_validators(&Key::of(policy), now).into_iter())?;
    let advice = if policy.counts_work() {
        "its metrics cannot be read, or lack those of its client: check the port of the source `work` and spec.client, or disable preset/unsigned"
    } else {
        commits::is_wanted(ctx, policy, &list_members(ctx)).then_some(
            "no node returns the commits or the vote accounts: check that their RPC allows these requests",
        )?
    };
    Some(format!("{pods} may miss duties unnoticed: {advice}"))
}

fn optimism(snapshot: &PolicySnapshot) -> Option<String> {
    let stuck = snapshot
        .targets
        .iter()
        .filter(|of| of.optimism.is_lasting() && of.facts.health.kind == HealthState::Healthy);
    let list = listed(stuck.map(|target| target.facts.pod.clone()))?;
    Some(format!(
        "{list}: follows the chain optimistically, so validators cannot use it; check its execution client"
    ))
}
