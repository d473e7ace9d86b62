//! Moves the label by which a Service selects the upstream.

use kube::Client;
use mainstay_core::{pod::PodView, signal::Server};
use mainstay_resources::{SERVING, SERVING_SINCE, SERVING_UNTIL};
use serde_json::json;

use super::{Outcome, call::patch_pod, readiness::list_pods, rotate::MANAGER};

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

/// For an uninstall: nothing would move the label when the only upstream fails. Covers these namespaces, or all.
pub async fn let_all_serve(client: &Client, namespaces: &[String], now: Server) -> Result<(), kube::Error> {
    let is_idle = |pod: &PodView| pod.labels.contains_key(SERVING) && !pod.is_serving() && !pod.terminating;
    for scope in super::scopes::<k8s_openapi::api::core::v1::Pod>(client, namespaces) {
        for pod in list_pods(client, scope.namespace(), is_idle).await? {
            let outcome = set_serving(client, &pod, true, now).await;
            if !matches!(outcome, Outcome::Done | Outcome::Gone) {
                tracing::warn!(pod = pod.name, namespace = pod.namespace, %outcome, "is not an upstream again");
            }
        }
    }
    Ok(())
}
