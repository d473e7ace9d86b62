//! Moves the label by which a Service selects the upstream.

use kube::Client;
use mainstay_core::{pod::PodView, signal::Server};
use mainstay_resources::{SERVING, SERVING_SINCE, SERVING_UNTIL};
use serde_json::json;

use super::{Outcome, call::patch_pod, rotate::MANAGER};

/// Sets whether a pod serves, if the pod has not changed since it was read. Only one that was the upstream gets the time
/// at which it stopped: clients may still be connected to it.
pub async fn set_serving(actuator: &Client, pod: &PodView, serves: bool, now: Server) -> Outcome {
    let (now, was_upstream) = (now.0.to_string(), pod.serving_since.is_some());
    let annotations = match (serves, was_upstream) {
        (true, true) if pod.is_serving() => return Outcome::Done,
        (true, _) => json!({SERVING_SINCE: now, SERVING_UNTIL: null}),
        (false, true) => json!({SERVING_SINCE: null, SERVING_UNTIL: now}),
        (false, false) => json!({}),
    };
    let patch = json!({"labels": {SERVING: serves.to_string()}, "annotations": annotations});
    patch_pod(actuator, MANAGER, (&pod.namespace, &pod.name), (&pod.uid, &pod.resource_version), patch).await
}
