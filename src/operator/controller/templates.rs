//! Reads the templates of the pods whose policy has the step `rollout` or `failover`. Mainstay does not watch workloads.

use std::collections::BTreeMap;

use mainstay_core::{
    plan::steps::rollout::order::TEMPLATES_EVERY, plan::steps::rollout::order::list_outdated, policy::Key,
    signal::Mono, snapshot::PolicySnapshot,
};

use super::context::Context;
use crate::cluster;

pub(super) fn next_reading(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) -> Option<Mono> {
    let steps = &snapshot.policy.escalation;
    (steps.rollout.is_some() || steps.failover.is_some()).then_some(())?;
    Some(ctx.fleet().templates_read_at(&Key::of(&snapshot.policy)).map_or(now, |at| at.plus(TEMPLATES_EVERY)))
}

/// After a failure the last reading stays, and soon counts for nothing.
pub(super) async fn read_if_due(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) {
    if next_reading(ctx, snapshot, now).is_none_or(|due| due > now) {
        return;
    }
    let key = Key::of(&snapshot.policy);
    let owners = snapshot.targets.iter().filter_map(|target| target.pod.owner.as_ref());
    let sets: BTreeMap<_, _> = owners.filter(|of| of.kind == "StatefulSet").map(|of| (&of.uid, of)).collect();
    let mut templates = BTreeMap::new();
    for (uid, owner) in sets {
        match cluster::read_template(&ctx.clients.actuator, &key.namespace, owner).await {
            Ok(template) => templates.extend(template.map(|template| (uid.clone(), template))),
            Err(error) => return tracing::debug!(policy = %key, "{error}"),
        }
    }
    ctx.fleet().file_templates(&key, templates, now);
    if ctx.fleet().scope(&key, ctx.now()).is_some_and(|scope| list_outdated(scope).next().is_some()) {
        ctx.queues.policies.push(key, ctx.clock.mono());
    }
}
