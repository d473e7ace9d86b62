//! Policies whose workloads, if they are in the input too, have data that would end with a pod.

use mainstay_core::{
    client::{CONTAINER_RESTART_ADVICE, text},
    pod::PodView,
};
use serde_json::{Value, json};

use super::{Finding, Weight, object::Object};

/// The pod of a workload, named by that workload; `None` for another object.
pub fn read_pod(object: &Value) -> Option<PodView> {
    let (kind, metadata) = (text(&object["kind"]), &object["metadata"]);
    let pod = match kind {
        "Pod" => object,
        "StatefulSet" | "Deployment" | "DaemonSet" => &object["spec"]["template"],
        _ => return None,
    };
    let name = format!("{kind} {}", text(&metadata["name"]));
    let metadata =
        json!({"name": name, "namespace": text(&metadata["namespace"]), "labels": pod["metadata"]["labels"]});
    serde_json::from_value(json!({"metadata": metadata, "spec": pod["spec"]})).ok()
}

pub fn find(objects: &[Object], pods: &[PodView]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (object, (_, policy)) in objects.iter().filter_map(|object| Some((object, object.policy.as_ref()?))) {
        let own = &policy.id.namespace;
        let is_selected = |pod: &&PodView| {
            (pod.namespace == *own || pod.namespace.is_empty() || own.is_empty())
                && policy.selector.matches(&pod.labels)
        };
        findings.extend(pods.iter().filter(is_selected).filter_map(|pod| {
            let loss = policy.explain_data_loss(pod)?;
            let message =
                format!("no step removes a pod of {}, because {loss}; {CONTAINER_RESTART_ADVICE}", pod.name);
            Some(object.finding(Weight::Warning, "spec.selector", message))
        }));
    }
    findings
}
