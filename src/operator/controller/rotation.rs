//! Checks whether Services match the rotation state of a pod, and restores pods whose policy no longer does.

use std::sync::Arc;

use mainstay_core::{
    facts::{PodFacts, Stop},
    plan::Step,
    pod::{Place, PodView},
    policy::Key,
    remediation::Observation,
};
use mainstay_resources::TargetIdentity;
use mainstay_resources::reported::EventReason;

use super::{context::Context, report};
use crate::cluster::{self, RotationOrder, event::Note, observe::object_ref};

/// Whether every Service matches the step: none lists a removed pod as ready, and all list a restored one.
pub(super) async fn observe(ctx: &Context, namespace: &str, target: &TargetIdentity, step: Step) -> Observation {
    let read = async {
        cluster::read_rotation(
            &ctx.clients.actuator,
            &ctx.list_services(namespace).await?,
            namespace,
            &target.pod,
            ctx.now().server,
        )
        .await
    };
    match read.await {
        Err(error) => Observation::Unknown(error.to_string()),
        Ok(Some((uid, rotation))) if uid == target.uid => match rotation.disagrees(step) {
            Some(service) => {
                let still = if service.serves { "still" } else { "does not yet" };
                let verb = if service.serves { "lists" } else { "list" };
                Observation::NotYet(format!("Service {} {still} {verb} {} as ready", service.name, target.pod))
            }
            None => Observation::Healthy { pod: target.pod.clone(), lasted: u64::MAX },
        },
        Ok(_) => Observation::Unknown("the pod is gone".into()),
    }
}

/// Returns pods to rotation whose policy would not: it or its network is gone, or it no longer
/// selects them or no longer re-routes.
pub(super) async fn sweep(ctx: &Context) {
    // With incomplete caches, a policy that seems gone may exist.
    let own = ctx.own_facts();
    if ctx.stores.waiting().is_some() || !own.schema_current || own.cache_age > FRESH {
        return;
    }
    for pod in ctx.stores.pods.list() {
        if let Some(why) = orphaned(ctx, &pod) {
            bring_back(ctx, &pod, &why).await;
        }
    }
}

/// Maximum age of the pod cache for a change (milliseconds).
const FRESH: u64 = 30_000;

fn orphaned(ctx: &Context, pod: &Arc<PodView>) -> Option<String> {
    let rotation = pod.rotation(ctx.now().server);
    if rotation.place != Place::Out || rotation.by.is_empty() || pod.terminating || pod.ignored {
        return None;
    }
    // An unreadable policy may be the one: the pod stays as it is until that policy is fixed.
    if ctx.stores.policies.invalid().iter().any(|invalid| invalid.key.namespace == pod.namespace) {
        return None;
    }
    let stored = ctx.stores.policies.list();
    let known = stored.iter().find(|policy| policy.metadata.uid.as_ref() == Some(&rotation.by));
    let Some(known) = known.filter(|policy| policy.metadata.deletion_timestamp.is_none()) else {
        return Some("the policy that took it out of rotation is gone".into());
    };
    let name = known.metadata.name.clone().unwrap_or_default();
    let key = Key { namespace: pod.namespace.clone(), name: name.clone() };
    if ctx.stores.lacks_network(&known.spec.network) {
        return Some(format!("network {} of policy {name} is gone", known.spec.network));
    }
    if ctx.fleet().excluded(&key).is_some() {
        return Some(format!("policy {name} is not evaluated"));
    }
    // A stored policy that is invalid keeps its last state.
    let policy = ctx.fleet().policy(&rotation.by)?;
    if policy.escalation.reroute.is_none() || !policy.mode.acts() {
        return Some(format!("policy {name} no longer re-routes"));
    }
    (!policy.selector.matches(&pod.labels)).then(|| format!("policy {name} no longer selects it"))
}

async fn bring_back(ctx: &Context, pod: &PodView, why: &str) {
    let actuator = &ctx.clients.actuator;
    let now = ctx.now().server;
    let live = ctx.read_live(&pod.namespace, &pod.name, now, cluster::Also::default()).await;
    let Ok(live) = live else { return };
    let (Stop::Go, PodFacts::Present(found)) = (live.stop, live.pod) else { return };
    if found.uid != pod.uid || found.rotation.place != Place::Out || found.rotation.by != pod.rotated_by {
        return;
    }
    let (resource_version, switch) = (found.resource_version, found.rotation.switch);
    let order = RotationOrder { resource_version, switch, ..RotationOrder::back(pod, now) };
    let outcome = cluster::rotate(actuator, &order).await;
    report::effect(&ctx.metrics, Step::Rejoin.name(), outcome.label());
    tracing::info!(
        pod = pod.name,
        namespace = pod.namespace,
        why,
        outcome = outcome.label(),
        "return to rotation"
    );
    if outcome == cluster::Outcome::Done {
        let reported = Note {
            warning: false,
            reason: EventReason::InRotation,
            action: Step::Rejoin.name().into(),
            note: format!("{} is back in rotation: {why}", pod.name),
        };
        ctx.events.report(&object_ref(pod), reported).await;
    }
}
