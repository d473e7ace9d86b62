//! Changes the images of a pod, and has its kubelet pull one ahead.

use kube::{Client, api::Patch};
use mainstay_core::{
    client::text,
    encoding::to_lower_hex,
    pod::{PinnedImage, PinnedImages, PodView, respell_image},
};
use mainstay_resources::{ImageAction, PINNED_IMAGES, PULL_CONTAINER, TargetIdentity};
use serde::Deserialize as _;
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

/// By a strategic merge patch, which merges containers by their names.
async fn change_pod(actuator: &Client, namespace: &str, pod: &str, change: Value) -> Outcome {
    let request = collection(namespace, "pods").patch(pod, &patching(MANAGER), &Patch::Strategic(change));
    objects::send(actuator, Verb::Write, request).await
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
    let pins = read_pins(&pod);
    let has =
        |container: &Value, image: &str| pins.unpin(text(&container["name"]), text(&container["image"])) == image;
    for list in ["containers", "initContainers"] {
        let containers = || items(&pod["spec"][list]);
        has_new_image |= containers().any(|container| has(container, &action.to));
        let old = containers().filter(|container| has(container, &action.from));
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
    change_pod(actuator, namespace, &target.pod, change).await
}

fn read_pins(pod: &Value) -> PinnedImages {
    PinnedImages::parse(pod["metadata"]["annotations"][PINNED_IMAGES].as_str())
}

#[derive(Debug)]
pub struct ContainerRestart<'a> {
    pub namespace: &'a str,
    pub target: &'a TargetIdentity,
    /// That of the pod which the guards have seen.
    pub resource_version: &'a str,
    pub container: &'a str,
    /// Its uid.
    pub remediation: &'a str,
    /// Whether it waits until the disruption budgets would allow an eviction.
    pub respects_budgets: bool,
}

/// Pins the image to the digest that it runs. The same write records the remediation, so that a repetition changes nothing.
pub async fn restart_container(actuator: &Client, restart: &ContainerRestart<'_>) -> Outcome {
    let ContainerRestart { namespace, target, resource_version, container, remediation, respects_budgets } =
        *restart;
    let pod = match read_target(actuator, namespace, target).await {
        Ok(pod) => pod,
        Err(outcome) => return outcome,
    };
    let mut pins = read_pins(&pod);
    if pins.0.get(container).is_some_and(|pin| pin.remediation == remediation) {
        return Outcome::Done;
    }
    let [spec, status] = [&pod["spec"]["containers"], &pod["status"]["containerStatuses"]]
        .map(|list| items(list).find(|entry| entry["name"] == container).unwrap_or(&Value::Null));
    let current = text(&spec["image"]);
    let (Some(pinned), Ok(view)) = (respell_image(current, text(&status["imageID"])), PodView::deserialize(&pod))
    else {
        return Outcome::Refused(format!("the kubelet reports no digest for the container {container}"));
    };
    let allowed = if respects_budgets { super::try_eviction(actuator, &view).await } else { Outcome::Done };
    if allowed != Outcome::Done {
        return allowed;
    }
    let spec = json!({"containers": [{"name": container, "image": pinned}]});
    let (original, restarts) =
        (pins.unpin(container, current).to_owned(), status["restartCount"].as_u64().unwrap_or(0));
    pins.0.insert(container.into(), PinnedImage { original, pinned, remediation: remediation.into(), restarts });
    let metadata =
        json!({"resourceVersion": resource_version, "annotations": {PINNED_IMAGES: json!(pins).to_string()}});
    change_pod(actuator, namespace, &target.pod, json!({"metadata": metadata, "spec": spec})).await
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
    let (spec, name) = (&pod["spec"], format!("{PULL_CONTAINER}{}", to_lower_hex(&Sha256::digest(image)[..4])));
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
    let request = pods.patch_subresource("ephemeralcontainers", &target.pod, &patching(MANAGER), &change);
    objects::send(actuator, Verb::Write, request).await
}
