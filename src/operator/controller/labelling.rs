//! Puts the label for re-routing on the targets of policies with `reroute.addLabel`.
//!
//! Like the opening of a readiness gate, this is no step and no guard applies: a pause or the emergency stop must not keep a
//! new pod from serving.

use mainstay_core::plan::steps::rotation::labelling::{gets_label, has_to_catch_up, list_pods_to_label};
use std::sync::Arc;

use mainstay_resources::IN_ROTATION;

use super::{context::Context, report};
use crate::cluster::{self, Outcome, watch::Key};

/// Its name in metrics.
const LABEL: &str = "label";
/// How often a pod that catches up is looked at (milliseconds).
pub(super) const CATCHES_UP: u64 = 250;

/// Queues the pods that need the label. It follows each sync, which also repeats a write that failed.
pub(super) fn wake(ctx: &Context) {
    let keys: Vec<_> = list_pods_to_label(&ctx.fleet()).map(|pod| Key::new(&pod.namespace, &pod.name)).collect();
    for key in keys {
        ctx.queues.labels.push(key, ctx.clock.mono());
    }
}

pub(super) async fn reconcile(ctx: Arc<Context>, key: Key) -> Option<u64> {
    // The cache may be newer than the fleet state, and the write is conditional on its version.
    let pod = ctx.stores.pods.get(&key.namespace, &key.name)?;
    let is_excluded = pod.labels.contains_key(IN_ROTATION) || pod.ignored || ctx.installation.is_protected(&pod);
    if !ctx.leads() || is_excluded || !ctx.fleet().members_of(&pod.uid, ctx.now()).any(gets_label) {
        return None;
    }
    if ctx.fleet().members_of(&pod.uid, ctx.now()).any(has_to_catch_up) {
        return Some(CATCHES_UP);
    }
    let outcome = cluster::add_label(&ctx.clients.actuator, &pod).await;
    report::effect(&ctx.metrics, LABEL, outcome.label());
    if !matches!(outcome, Outcome::Done | Outcome::Gone | Outcome::Moved(_)) {
        tracing::warn!(pod = key.name, namespace = key.namespace, %outcome, "could not add the label for re-routing");
    }
    None
}
