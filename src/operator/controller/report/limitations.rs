//! The condition `Limited`: what a policy could not do if a pod failed now.

use std::sync::Arc;

use mainstay_core::{
    limitations::{Cluster, limitations, list_protection},
    plan::{DecisionContext, Hours, steps::Right},
    pod::{Place, Services},
    policy::Key,
    signal::Now,
    snapshot::PolicySnapshot,
};
use mainstay_resources::{
    FailoverGroup, NetworkLedgerSpec,
    policy::Protection,
    reported::{ConditionReason, ConditionType},
};

use super::conditions::{NewCondition, listed};
use crate::{
    cluster,
    controller::{context::Context, growth_trials},
};

/// Services are not cached, and are read again after this long (milliseconds).
const SERVICES_READ_EVERY: u64 = 600_000;
/// A user who has just added one looks at the status.
const MISSING_SERVICE_READ_EVERY: u64 = 25_000;

pub(super) async fn condition(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    now: Now,
) -> (NewCondition, Vec<Protection>) {
    let (policy, key) = (&snapshot.policy, Key::of(&snapshot.policy));
    let lacks_service = lacks_service(ctx, snapshot, &key, now).await;
    let growth_obstacle = Box::pin(growth_trials::find_obstacle(ctx, snapshot, now.mono)).await;
    let has_worked = ctx.known.outages().get(&key).is_some_and(|(_, outages)| outages.has_worked());
    let (has_answered, nodes, needs) = {
        let fleet = ctx.fleet();
        (fleet.any_answered(&key), fleet.count_nodes(&policy.network), fleet.explain_needs(policy))
    };
    // Limits that pass with time are no limitation, so the ledger and the windows are left out.
    let (ledger, hours) = (NetworkLedgerSpec::default(), Hours::default());
    let decisions = &DecisionContext::new(snapshot, &ctx.installation.name, ledger, hours, ctx.own_facts(), now);
    let has_sink = !ctx.sinks_of(policy).is_empty();
    let granted: Vec<_> = Right::ALL.into_iter().filter(|right| ctx.fleet().is_granted(*right)).collect();
    let any_answered = has_answered || has_worked;
    let cluster = Cluster {
        decisions,
        has_sink,
        any_answered,
        nodes,
        lacks_service,
        growth_obstacle: growth_obstacle.as_deref(),
        needs: &needs,
        granted: &granted,
        now: now.mono,
    };
    let found = limitations(policy, Some(&snapshot.network), Some(&cluster));
    let is_named = |group: &Arc<FailoverGroup>| {
        group.metadata.namespace.as_ref() == Some(&key.namespace)
            && group.metadata.name.as_ref() == policy.escalation.failover.as_ref().map(|step| &step.group)
    };
    let has_group = super::incidents::list_groups(ctx).iter().any(is_named);
    let condition = NewCondition {
        kind: ConditionType::Limited,
        holds: Some(!found.is_empty()),
        reason: found.first().map_or(ConditionReason::None, |first| first.reason),
        message: listed(found.iter().map(|of| format!("{}: {}", of.field, of.message))).unwrap_or_default(),
    };
    (condition, list_protection(policy, &found, Some(&cluster), has_group))
}

/// Whether no Service follows the rotation of the first pod that takes part in it.
async fn lacks_service(ctx: &Context, snapshot: &PolicySnapshot, key: &Key, now: Now) -> bool {
    let matters = snapshot.policy.escalation.reroute.is_some() && snapshot.targets.len() > 1;
    let first = snapshot.targets.iter().find(|target| matters && target.live.pod.place() != Place::Nowhere);
    let Some(target) = first else { return false };
    let known = ctx.known.lacks_service().get(key).copied();
    if let Some((_, lacks)) = known.filter(|(read_at, lacks)| {
        now.mono.since(*read_at) < if *lacks { MISSING_SERVICE_READ_EVERY } else { SERVICES_READ_EVERY }
    }) {
        return lacks;
    }
    let lacks =
        match cluster::read_rotation(&ctx.clients.actuator, &key.namespace, &target.facts.pod, now.server).await {
            Ok(Some((_, rotation))) => rotation.services == Services::Read(Vec::new()),
            Ok(None) | Err(_) => known.is_some_and(|(_, lacks)| lacks),
        };
    ctx.known.lacks_service().insert(key.clone(), (now.mono, lacks));
    lacks
}
