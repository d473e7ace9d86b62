//! `PersistentVolumeClaim`s: their state, their growth, and those that a resync makes and deletes.

use kube::{Client, core::Request};
use mainstay_core::{facts::Claim, pod::PodView, signal::Server};
use mainstay_resources::{ClaimRef, Size, VolumeSwap};
use serde_json::{Value, json};

use super::{
    Failed, Outcome, Verb,
    call::posting,
    objects::{self, MANAGER, collection, items, size, text, time},
    outcome::bounded,
};

/// Annotation on a claim: when Mainstay last raised its request (Unix milliseconds, API server's clock).
const GROWN_AT: &str = "mainstay.dev/grown-at";
/// Annotation on a staging claim, and on both volumes of a swap: uid of the remediation.
pub(super) const RESYNC: &str = "mainstay.dev/resync";
/// By which pvc-autoresizer knows its claims.
const OTHER_RESIZER: &str = "resize.topolvm.io/storage_limit";
/// The scheduler sets it for a class that waits for its first consumer. No pod mounts a staging claim without a job.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

fn claims(namespace: &str) -> Request {
    collection(namespace, "persistentvolumeclaims")
}

async fn get(client: &Client, namespace: &str, name: &str) -> Result<Option<Value>, Failed> {
    objects::get(client, "read the claim", &claims(namespace), name).await
}

/// Without the size of its template.
pub async fn read_claim(client: &Client, namespace: &str, name: &str) -> Result<Option<Claim>, Failed> {
    Ok(get(client, namespace, name).await?.as_ref().map(decode))
}

fn decode(claim: &Value) -> Claim {
    let (metadata, status) = (&claim["metadata"], &claim["status"]);
    let condition =
        |kind: &str| items(&status["conditions"]).find(|of| of["type"] == kind && of["status"] == "True");
    let error = condition("ControllerResizeError").or_else(|| condition("NodeResizeError"));
    let is_infeasible = text(&status["allocatedResourceStatuses"]["storage"]).ends_with("Infeasible");
    Claim {
        name: text(&metadata["name"]).into(),
        uid: text(&metadata["uid"]).into(),
        resource_version: text(&metadata["resourceVersion"]).into(),
        request: size(&claim["spec"]["resources"]["requests"]["storage"]).unwrap_or(Size(0)),
        capacity: size(&status["capacity"]["storage"]),
        volume: text(&claim["spec"]["volumeName"]).into(),
        is_terminating: metadata["deletionTimestamp"].is_string(),
        template: None,
        grown_at: text(&metadata["annotations"][GROWN_AT]).parse().ok().map(Server),
        has_other_resizer: metadata["annotations"][OTHER_RESIZER].is_string(),
        file_system_pending_since: condition("FileSystemResizePending")
            .and_then(|of| time(&of["lastTransitionTime"])),
        resize_refusal: is_infeasible.then(|| {
            error.map_or_else(|| "the storage driver refuses".into(), |of| bounded(text(&of["message"])))
        }),
    }
}

/// The spec that a `StatefulSet` gives a claim. That of an existing claim may differ: either may have been changed.
#[derive(Clone, Debug)]
pub struct ClaimTemplate(pub(super) Value);

impl ClaimTemplate {
    pub fn size(&self) -> Option<Size> {
        size(&self.0["resources"]["requests"]["storage"])
    }
}

/// `None` if no `StatefulSet` makes this claim of the pod.
pub async fn read_claim_template(
    client: &Client,
    pod: &PodView,
    claim: &str,
) -> Result<Option<ClaimTemplate>, Failed> {
    let Some(owner) = pod.owner.as_ref().filter(|owner| owner.kind == "StatefulSet") else { return Ok(None) };
    let sets = objects::workloads(&pod.namespace, "statefulsets");
    let set = objects::get(client, "read the StatefulSet", &sets, &owner.name).await?.unwrap_or_default();
    let mut templates = items(&set["spec"]["volumeClaimTemplates"]);
    let template = templates.find(|of| format!("{}-{}", text(&of["metadata"]["name"]), pod.name) == claim);
    Ok(template.map(|template| ClaimTemplate(template["spec"].clone())))
}

/// Raises its request, if it has not changed since it was read.
pub async fn grow_claim(actuator: &Client, namespace: &str, claim: &Claim, to: Size, now: Server) -> Outcome {
    let change = json!({"metadata": {"annotations": {GROWN_AT: now.0.to_string()}},
        "spec": {"resources": {"requests": {"storage": to}}}});
    objects::merge(actuator, &claims(namespace), &claim.name, &claim.resource_version, change).await
}

pub async fn delete_claim(actuator: &Client, namespace: &str, claim: &ClaimRef) -> Outcome {
    objects::delete(actuator, &claims(namespace), &claim.name, &claim.uid, None).await
}

/// The claim through which a resync gets its new volume. A policy has one at a time.
#[derive(Clone, Debug)]
pub struct StagingClaim<'a> {
    pub namespace: &'a str,
    pub name: String,
    /// Uid of the remediation.
    pub resync: &'a str,
}

impl StagingClaim<'_> {
    /// `None` if this resync has none.
    pub async fn read(&self, client: &Client) -> Result<Option<Claim>, Failed> {
        let found = get(client, self.namespace, &self.name).await?;
        Ok(found.filter(|claim| claim["metadata"]["annotations"][RESYNC] == self.resync).as_ref().map(decode))
    }

    /// Makes it so that the next claim of the pod can bind to its volume, for a machine like the pod's.
    pub async fn create(&self, actuator: &Client, swap: &VolumeSwap, pod: &PodView) -> Outcome {
        let old = match (self.read(actuator).await, get(actuator, self.namespace, &swap.claim.name).await) {
            (Ok(Some(_)), _) => return Outcome::Done,
            (Ok(None), Ok(Some(old))) if old["metadata"]["uid"] == swap.claim.uid => old,
            (Ok(None), Ok(_)) => return Outcome::Refused(format!("claim {} was replaced", swap.claim.name)),
            (Err(failed), _) | (_, Err(failed)) => return failed.before_write(),
        };
        let template = match read_claim_template(actuator, pod, &swap.claim.name).await {
            Ok(Some(template)) => template,
            Ok(None) => {
                return Outcome::Refused(format!("no StatefulSet would make claim {} again", swap.claim.name));
            }
            Err(failed) => return failed.before_write(),
        };
        let mut spec = json!({"resources": {"requests": {"storage": swap.size}},
            "dataSource": {"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": swap.name}});
        // Only the old driver can read the snapshot, and a reserved volume binds whatever its class.
        spec["storageClassName"] = old["spec"]["storageClassName"].clone();
        for field in ["accessModes", "volumeMode", "volumeAttributesClassName"] {
            spec[field] = template.0[field].clone();
        }
        let mut metadata = json!({"name": self.name, "annotations": {RESYNC: self.resync}});
        if let Some(node) = &pod.node {
            metadata["annotations"][SELECTED_NODE] = json!(node);
        }
        let claim =
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec});
        let request = claims(self.namespace).create(&posting(MANAGER), claim.to_string().into_bytes());
        objects::send(actuator, Verb::Write, request).await
    }

    pub async fn delete(&self, actuator: &Client, found: &Claim) -> Outcome {
        objects::delete(actuator, &claims(self.namespace), &self.name, &found.uid, None).await
    }
}
