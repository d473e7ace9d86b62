//! Changes the images of a pod, and has its kubelet pull one ahead.

use kube::{Client, api::Patch};
use mainstay_core::encoding::to_hex;
use mainstay_resources::{ImageAction, PULL_CONTAINER, TargetIdentity};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{
    Outcome, Verb,
    call::patching,
    objects::{self, MANAGER, collection, items},
};

/// For a pod that names no user, or root.
const UNPRIVILEGED_USER: u64 = 65_532;

async fn read_target(actuator: &Client, namespace: &str, target: &TargetIdentity) -> Result<Value, Outcome> {
    let found = objects::get(actuator, "read the pod", &collection(namespace, "pods"), &target.pod).await;
    let found = found.map_err(super::Failed::before_write)?;
    found.filter(|pod| pod["metadata"]["uid"] == target.uid).ok_or(Outcome::Gone)
}

/// The kubelet restarts the running containers among them. An init container that has ended does not run again.
pub async fn switch_image(
    actuator: &Client,
    namespace: &str,
    target: &TargetIdentity,
    action: &ImageAction,
) -> Outcome {
    let pod = match read_target(actuator, namespace, target).await {
        Ok(pod) => pod,
        Err(outcome) => return outcome,
    };
    let (mut spec, mut has_new_image) = (serde_json::Map::new(), false);
    for list in ["containers", "initContainers"] {
        let containers = || items(&pod["spec"][list]);
        has_new_image |= containers().any(|container| container["image"] == action.to);
        let old = containers().filter(|container| container["image"] == action.from);
        let changes: Vec<_> =
            old.map(|container| json!({"name": container["name"], "image": action.to})).collect();
        spec.extend((!changes.is_empty()).then(|| (list.to_owned(), changes.into())));
    }
    if spec.is_empty() {
        return if has_new_image {
            Outcome::Done
        } else {
            Outcome::Refused("something else has changed the image".into())
        };
    }
    let change = json!({"metadata": {"resourceVersion": pod["metadata"]["resourceVersion"]}, "spec": spec});
    let request = collection(namespace, "pods").patch(&target.pod, &patching(MANAGER), &Patch::Strategic(change));
    objects::send(actuator, Verb::Write, request).await
}

/// An ephemeral container is pulled on the pod's machine with the pod's credentials, and keeps the kubelet from collecting
/// the image. No image can make `/dev/null` a program, so nothing runs.
pub async fn pull_image(
    actuator: &Client,
    namespace: &str,
    target: &TargetIdentity,
    node: &str,
    image: &str,
) -> Outcome {
    let pod = match read_target(actuator, namespace, target).await {
        Ok(pod) => pod,
        Err(outcome) => return outcome,
    };
    let (spec, name) =
        (&pod["spec"], format!("{PULL_CONTAINER}{}", to_hex(&Sha256::digest(image)[..4]).to_lowercase()));
    if items(&spec["ephemeralContainers"]).any(|container| container["name"] == name) {
        return Outcome::Done;
    }
    let node = items(&spec["containers"]).find(|container| container["name"] == node).unwrap_or(spec);
    // What the restricted Pod Security Standard asks for. OpenShift also wants the pod's own user.
    let user = [node, spec].into_iter().find_map(|of| of["securityContext"]["runAsUser"].as_u64());
    let security = json!({"runAsUser": user.filter(|user| *user > 0).unwrap_or(UNPRIVILEGED_USER), "runAsNonRoot": true,
        "allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}});
    let container = json!({"name": name, "image": image, "command": ["/dev/null"], "securityContext": security,
        "imagePullPolicy": node["imagePullPolicy"].as_str().unwrap_or("IfNotPresent")});
    let change = json!({"metadata": {"resourceVersion": pod["metadata"]["resourceVersion"]},
        "spec": {"ephemeralContainers": [container]}});
    let (pods, change) = (collection(namespace, "pods"), Patch::Strategic(change));
    objects::send(
        actuator,
        Verb::Write,
        pods.patch_subresource("ephemeralcontainers", &target.pod, &patching(MANAGER), &change),
    )
    .await
}
