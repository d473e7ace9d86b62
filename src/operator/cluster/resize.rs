//! Changes the memory of a running pod, by its subresource `resize` (Kubernetes 1.33).

use kube::{Client, api::Patch};
use mainstay_core::pod::{ContainerView, PodView};
use mainstay_resources::Size;
use serde_json::json;

use super::{
    Outcome, Verb,
    call::patching,
    objects::{self, MANAGER, collection},
};

/// A request that equals the limit rises with it, because a resize cannot change the pod's class of service.
pub async fn set_memory_limit(
    actuator: &Client,
    pod: &PodView,
    container: &ContainerView,
    limit: Size,
) -> Outcome {
    let mut resources = json!({"limits": {"memory": limit}});
    if container.memory_request == container.memory_limit {
        resources["requests"] = json!({"memory": limit});
    }
    let list = if container.is_sidecar { "initContainers" } else { "containers" };
    let change = json!({"metadata": {"uid": pod.uid, "resourceVersion": pod.resource_version},
        "spec": {list: [{"name": container.name, "resources": resources}]}});
    let pods = collection(&pod.namespace, "pods");
    let request = pods.patch_subresource("resize", &pod.name, &patching(MANAGER), &Patch::Strategic(change));
    objects::send(actuator, Verb::Write, request).await
}
