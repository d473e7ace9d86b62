//! The condition `Limited`: what a policy could not do if a pod failed now.

use std::sync::Arc;

use mainstay_core::{
    incident::Outages,
    limitations::{Cluster, Limitation, limitations, list_protection},
    plan::{DecisionContext, Hours, steps::Right},
    policy::Key,
    policy::Step,
    signal::Now,
    snapshot::PolicySnapshot,
};
use mainstay_resources::{
    FailoverGroup, NetworkLedgerSpec,
    policy::Protection,
    reported::{ConditionReason, ConditionType},
};

use super::conditions::{NewCondition, listed};
use crate::controller::{context::Context, growth_trials, obstacles};

pub(super) async fn condition(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    now: Now,
) -> (NewCondition, Vec<Protection>) {
    let (policy, key) = (&snapshot.policy, Key::of(&snapshot.policy));
    let service_obstacle = obstacles::read_service_obstacle(ctx, snapshot, now.mono).await;
    let eviction_obstacle = obstacles::read_eviction_obstacle(ctx, snapshot, now.mono).await;
    let dependent_service = obstacles::read_dependent_service(ctx, snapshot, now.mono).await;
    let growth_obstacle = Box::pin(growth_trials::find_obstacle(ctx, snapshot, now.mono)).await;
    let has_worked = ctx.known.incidents.lock().of(&key).is_some_and(Outages::has_worked);
    let (has_answered, nodes, observers) = ctx
        .fleet()
        .scope(&key, now)
        .map_or_default(|scope| (scope.any_answered(), scope.count_nodes(), scope.count_observers()));
    let needs = ctx.fleet().explain_needs(policy);
    // Limits that pass with time are no limitation, so the ledger and the windows are left out.
    let (ledger, hours) = (NetworkLedgerSpec::default(), Hours::default());
    let decisions = &DecisionContext::new(snapshot, &ctx.installation.name, ledger, hours, ctx.own_facts(), now);
    let has_sink = !ctx.sinks_of(policy).is_empty();
    let granted: Vec<_> = Right::ALL.into_iter().filter(|right| ctx.fleet().is_granted(*right)).collect();

    let unread_chains = ctx.fleet().find_unread_chains(&key);
    let any_answered = has_answered || has_worked;
    let cluster = Cluster {
        decisions,
        has_sink,
        any_answered,
        nodes,
        observers,
        service_obstacle: service_obstacle.as_ref(),
        eviction_obstacle: eviction_obstacle.as_ref(),
        growth_obstacle: growth_obstacle.as_deref(),
        unread_chains: unread_chains.as_deref(),
        needs: &needs,
        granted: &granted,
        now: now.mono,
    };
    let risk = |message| Limitation { reason: ConditionReason::NeedsMainstay, field: "spec.remediation", message };
    let mut found = Vec::from_iter(dependent_service.map(risk));
    found.extend(limitations(policy, Some(&snapshot.network), Some(&cluster)));
    let is_named = |group: &Arc<FailoverGroup>| {
        group.metadata.namespace.as_ref() == Some(&key.namespace)
            && group.metadata.name.as_ref() == policy.escalation.failover.as_ref().map(|step| &step.group)
    };
    let has_group = ctx.stores.list_groups().iter().any(is_named);
    let message = listed(found.iter().map(|of| format!("{}: {}", of.field, of.message)));
    let reason = found.first().map_or(ConditionReason::None, |first| first.reason);
    let condition = NewCondition::when(message, ConditionType::Limited, reason, ConditionReason::None);
    let mut protection = list_protection(policy, &found, Some(&cluster), has_group);
    if let Some(reroute) = protection.iter_mut().find(|of| of.step == Step::Reroute.name()) {
        reroute.has_proxy = ctx.fleet().has_proxy(&key);
    }
    (condition, protection)
}
