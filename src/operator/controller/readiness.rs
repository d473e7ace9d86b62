//! Opens the readiness gate of new pods as soon as they are seen, or have caught up after a failure: until then they are
//! not ready.
//!
//! This is not an escalation step and no guard applies: it disrupts nothing, and a pause, the emergency stop or an old
//! schema must not keep a new pod from serving.

use std::sync::Arc;

use mainstay_core::{
    plan::steps::rotation::labelling::{has_to_catch_up, is_about_to_watch},
    pod::{PodView, Switch},
};
use mainstay_resources::reported::{EventAction, EventReason};

use super::{context::Context, labelling::CATCHES_UP, report};
use crate::cluster::{self, Outcome, event::Note, observe::object_ref, watch::Key};

/// Its label in metrics.
const OPEN: &str = "open";
/// Retry delays (milliseconds): the pod changed meanwhile, the outcome is unknown, the change was refused.
const MOVED: u64 = 100;
const UNKNOWN: u64 = 1_000;
const REFUSED: u64 = 60_000;
/// For how long a new pod waits for its policy to see it (milliseconds).
const SEEN_WITHIN: u64 = 3_000;

/// Queues those of these pods whose gate is not open yet.
pub(super) fn wake(ctx: &Context, keys: impl IntoIterator<Item = Key>) {
    let now = ctx.clock.mono();
    for key in keys {
        if ctx.stores.pods.get(&key.namespace, &key.name).is_some_and(|pod| waits(ctx, &pod)) {
            ctx.queues.gates.push(key, now);
        }
    }
}

/// Queues all pods whose gate is not open yet.
pub(super) fn wake_all(ctx: &Context) {
    let now = ctx.clock.mono();
    for pod in ctx.stores.pods.list().iter().filter(|pod| waits(ctx, pod)) {
        ctx.queues.gates.push(Key::new(&pod.namespace, &pod.name), now);
    }
}

fn waits(ctx: &Context, pod: &PodView) -> bool {
    pod.waits_at_its_gate() && !ctx.installation.is_protected(pod)
}

/// Opens the gate of one pod. Returns after how long to try again (milliseconds).
pub async fn reconcile(ctx: Arc<Context>, key: Key) -> Option<u64> {
    let again = open(&ctx, &key).await;
    if again != Some(REFUSED) {
        ctx.known.left_unready.lock().remove(&key);
    }
    again
}

async fn open(ctx: &Context, key: &Key) -> Option<u64> {
    let pod = ctx.stores.pods.get(&key.namespace, &key.name)?;
    if !ctx.leads() || !waits(ctx, &pod) {
        return None;
    }
    let (actuator, now) = (&ctx.clients.actuator, ctx.now().server);
    let is_unjudged =
        pod.created.is_some_and(|at| now.since(at) < SEEN_WITHIN) && is_about_to_watch(&ctx.fleet(), &pod);
    if pod.switch() == Switch::Gate
        && (is_unjudged || ctx.fleet().members_of(&pod.uid, ctx.now()).any(has_to_catch_up))
    {
        return Some(CATCHES_UP);
    }
    let opened =
        cluster::open_gate(actuator, &key.namespace, &key.name, now, &|pod| ctx.installation.is_protected(pod))
            .await;
    let outcome = match opened {
        Ok(outcome) => outcome?,
        Err(error) => {
            tracing::warn!(pod = key.name, namespace = key.namespace, %error, "could not check a readiness gate");
            report::reconcile_error(&ctx.metrics, "gate", "read");
            return Some(UNKNOWN);
        }
    };
    report::effect(&ctx.metrics, OPEN, outcome.label());
    tracing::info!(pod = key.name, namespace = key.namespace, outcome = outcome.label(), "readiness gate update");
    let again = again(&outcome);
    // Sent once per pod: repeating an Event patches it, for which Mainstay has no permission.
    if again == Some(REFUSED) && ctx.known.left_unready.lock().insert(key.clone()) {
        let note = format!(
            "{} stays unready: its readiness gate could not be opened ({outcome}). The chart value \
             rotation.readinessGate grants the permission",
            pod.name
        );
        let reported = Note {
            warning: true,
            reason: EventReason::GateNotOpened,
            action: EventAction::OpenReadinessGate.name().into(),
            note,
        };
        ctx.events.report(&object_ref(&pod), reported).await;
    }
    again
}

/// The retry delay after this outcome (milliseconds).
fn again(outcome: &Outcome) -> Option<u64> {
    match outcome {
        Outcome::Done | Outcome::Gone => None,
        Outcome::Moved(_) => Some(MOVED),
        Outcome::Throttled { retry_after_ms } => Some(*retry_after_ms),
        Outcome::Unknown(_) => Some(UNKNOWN),
        Outcome::Refused(_) | Outcome::Blocked(_) | Outcome::Misconfigured(_) => Some(REFUSED),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_delay_depends_on_the_outcome() {
        for (outcome, expected) in [
            (Outcome::Done, None),
            (Outcome::Gone, None),
            (Outcome::Moved(String::new()), Some(MOVED)),
            (Outcome::Throttled { retry_after_ms: 7 }, Some(7)),
            (Outcome::Unknown(String::new()), Some(UNKNOWN)),
            (Outcome::Refused(String::new()), Some(REFUSED)),
        ] {
            assert_eq!(again(&outcome), expected, "{outcome}");
        }
    }
}
