//! Takes pods in and out of rotation, by the label that Services select or by the readiness gate. Nothing else of a pod is
//! written.

use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client, ResourceExt, api::ListParams};
use mainstay_core::{
    pod::{PodView, Switch},
    signal::Server,
};
use mainstay_resources::{IN_ROTATION, ROTATED_AT, ROTATED_BY};
use serde_json::json;

use super::{Outcome, call::patch_pod, listed, readiness, scopes};

/// The field manager.
pub(super) const MANAGER: &str = "mainstay-rotation";
/// The most rounds for pods that change while they are brought back.
const ROUNDS: usize = 5;

/// Which pod to take in or out of rotation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RotationOrder {
    pub namespace: String,
    pub pod: String,
    /// Precondition: no other pod is changed.
    pub uid: String,
    /// Precondition: the pod has not changed since it was read.
    pub resource_version: String,
    /// Whether the label or the readiness gate controls its rotation.
    pub switch: Switch,
    pub serves: bool,
    /// The uid of the policy that decided; empty if none did.
    pub policy: String,
    /// Now, by the API server's clock.
    pub now: Server,
}

impl RotationOrder {
    /// Back into rotation, in the name of the policy that took the pod out.
    pub fn back(pod: &PodView, now: Server) -> Self {
        Self {
            namespace: pod.namespace.clone(),
            pod: pod.name.clone(),
            uid: pod.uid.clone(),
            resource_version: pod.resource_version.clone(),
            switch: pod.switch(),
            serves: true,
            policy: pod.rotated_by.clone(),
            now,
        }
    }
}

/// Changes the rotation of a pod, if the pod has not changed. Open connections are kept.
pub async fn rotate(actuator: &Client, order: &RotationOrder) -> Outcome {
    match order.switch {
        Switch::Label => label(actuator, order).await,
        Switch::Gate => readiness::turn(actuator, order).await,
    }
}

async fn label(actuator: &Client, order: &RotationOrder) -> Outcome {
    let patch = json!({
        "labels": {IN_ROTATION: order.serves.to_string()},
        "annotations": {ROTATED_BY: order.policy, ROTATED_AT: order.now.0.to_string()},
    });
    let (pod, version) = ((&*order.namespace, &*order.pod), (&*order.uid, &*order.resource_version));
    patch_pod(actuator, MANAGER, pod, version, patch).await
}

/// Puts the label on a pod, if the pod has not changed. That is no change of rotation, after which it would have to stay.
pub async fn add_label(actuator: &Client, pod: &PodView) -> Outcome {
    let patch = json!({"labels": {IN_ROTATION: "true"}});
    patch_pod(actuator, MANAGER, (&pod.namespace, &pod.name), (&pod.uid, &pod.resource_version), patch).await
}

/// Brings back every pod that Mainstay took out of rotation, for use before it is uninstalled. Covers these namespaces, or
/// all if the list is empty. Returns the number of pods.
pub async fn bring_all_back(client: &Client, namespaces: &[String], now: Server) -> Result<usize, kube::Error> {
    let scopes: Vec<Api<Pod>> = scopes(client, namespaces);
    let mut back = 0;
    // A pod that changes meanwhile is tried again.
    for _ in 0..ROUNDS {
        let mut left = 0;
        for scope in &scopes {
            for order in out(client, scope, now).await? {
                match rotate(client, &order).await {
                    Outcome::Done => back += 1,
                    Outcome::Gone => {}
                    outcome => {
                        tracing::warn!(pod = order.pod, namespace = order.namespace, %outcome, "not back in rotation");
                        left += 1;
                    }
                }
            }
        }
        if left == 0 {
            break;
        }
    }
    Ok(back)
}

/// The orders that bring back each pod that Mainstay took out of rotation, by label or readiness gate.
async fn out(client: &Client, scope: &Api<Pod>, now: Server) -> Result<Vec<RotationOrder>, kube::Error> {
    let mut orders = Vec::new();
    for pod in listed(scope, &ListParams::default().labels(&format!("{IN_ROTATION}=false"))).await? {
        let by = pod.annotations().get(ROTATED_BY).cloned();
        let Some(policy) = by.filter(|_| pod.metadata.deletion_timestamp.is_none()) else { continue };
        orders.push(RotationOrder {
            namespace: pod.namespace().unwrap_or_default(),
            pod: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            resource_version: pod.resource_version().unwrap_or_default(),
            switch: Switch::Label,
            serves: true,
            policy,
            now,
        });
    }
    let shut = readiness::shut(client, scope.namespace()).await?;
    orders.extend(shut.iter().map(|pod| RotationOrder { switch: Switch::Gate, ..RotationOrder::back(pod, now) }));
    Ok(orders)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::cluster::fake::{Answer, Fake};

    pub fn order(serves: bool) -> RotationOrder {
        RotationOrder {
            namespace: "cosmos".into(),
            pod: "full-1".into(),
            uid: "u1".into(),
            resource_version: "41".into(),
            switch: Switch::Label,
            serves,
            policy: "p1".into(),
            now: Server(1_800_000_000_000),
        }
    }

    #[tokio::test]
    async fn only_the_label_of_the_given_pod_is_written() {
        let meta = json!({"metadata": {"name": "full-1"}});
        let (client, fake) = Fake::answering([Answer::json(200, meta), Answer::status(409, "Conflict")]);
        assert_eq!(rotate(&client, &order(false)).await, Outcome::Done);
        assert_eq!(rotate(&client, &order(true)).await.label(), "moved");
        let requests = fake.requests();
        assert_eq!(requests[0].line(), "PATCH /api/v1/namespaces/cosmos/pods/full-1");
        assert_eq!(requests[0].content_type, "application/merge-patch+json");
        assert_eq!(
            requests[0].body,
            json!({"metadata": {
                "uid": "u1", "resourceVersion": "41", "labels": {"mainstay.dev/in-rotation": "false"},
                "annotations": {"mainstay.dev/rotated-by": "p1", "mainstay.dev/rotated-at": "1800000000000"},
            }})
        );
        assert_eq!(requests[1].body["metadata"]["labels"]["mainstay.dev/in-rotation"], "true");
    }

    #[tokio::test]
    async fn pods_out_of_rotation_are_brought_back() {
        let meta = |name: &str, annotations: &serde_json::Value| {
            json!({"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata", "metadata": {"name": name,
                "namespace": "cosmos", "uid": "u1", "resourceVersion": "7", "annotations": annotations}})
        };
        let ours = meta("full-1", &json!({"mainstay.dev/rotated-by": "p1"}));
        let theirs = meta("full-2", &json!({}));
        let (client, fake) = Fake::answering([
            Answer::list(&[ours.clone(), theirs.clone()], ""),
            Answer::list(&[], ""),
            Answer::status(409, "Conflict"),
            Answer::list(&[ours, theirs], ""),
            Answer::list(&[], ""),
            Answer::json(200, json!({"metadata": {"name": "full-1"}})),
        ]);
        let back = bring_all_back(&client, &["cosmos".into()], Server(7)).await.unwrap();
        assert_eq!((back, fake.requests().len()), (1, 6), "a label that Mainstay did not set is kept");
        assert_eq!(fake.requests()[5].body["metadata"]["labels"]["mainstay.dev/in-rotation"], "true");
    }

    #[tokio::test]
    async fn deleted_namespace_is_skipped() {
        let (client, fake) = Fake::answering([Answer::status(403, "Forbidden"), Answer::status(403, "Forbidden")]);
        assert_eq!(bring_all_back(&client, &["gone".into()], Server(7)).await.unwrap(), 0);
        assert_eq!(fake.requests().len(), 2);
        let (client, _) = Fake::answering([Answer::status(403, "Forbidden")]);
        assert!(bring_all_back(&client, &[], Server(7)).await.is_err(), "an error without a list of namespaces");
    }
}
