//! What would lose its new pods without Mainstay: a Service that selects a label which only Mainstay gives, and a readiness gate.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::Service;
use kube::{
    Client, ResourceExt,
    api::{GetParams, ListParams},
    core::Request,
};
use mainstay_core::pod::{
    PodView,
    label_admission::{BINDING, BINDINGS, GROUP, LABELS, VERSIONS, gives_label},
};
use mainstay_resources::{IN_ROTATION, NodeHealthPolicy};
use serde_json::Value;

use super::{
    Failed,
    call::find,
    objects::{items, workloads},
    readiness::list_pods,
    scopes,
    services::selects_by,
};

/// `None` if the API server lacks the kind or the object, or the caller the right.
fn unless_absent<T>(answer: kube::Result<T>) -> kube::Result<Option<T>> {
    match answer {
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => Ok(None),
        answer => answer.map(Some),
    }
}

/// The bindings of mutating admission policies, with the version of their API; `None` if there is none to use.
pub async fn list_label_bindings(client: &Client) -> kube::Result<Option<(&'static str, Vec<Value>)>> {
    for version in VERSIONS {
        let request = Request::new(format!("/apis/{GROUP}/{version}/{BINDINGS}")).list(&ListParams::default());
        if let Some(list) =
            unless_absent(client.request::<Value>(request.map_err(kube::Error::BuildRequest)?).await)?
        {
            let mut bindings: Vec<_> = items(&list["items"]).cloned().collect();
            for binding in &mut bindings {
                binding["kind"] = BINDING.into();
            }
            return Ok(Some((version, bindings)));
        }
    }
    Ok(None)
}

/// `None` for the pod of an operator, whose workload Mainstay cannot read.
async fn read_owner(client: &Client, pod: &PodView, params: &GetParams) -> kube::Result<Option<Value>> {
    let owner =
        pod.owner.as_ref().filter(|of| ["StatefulSet", "ReplicaSet", "DaemonSet"].contains(&of.kind.as_str()));
    let Some(owner) = owner else { return Ok(None) };
    let kind = workloads(&pod.namespace, &format!("{}s", owner.kind.to_lowercase()));
    let request = kind.get(&owner.name, params).map_err(kube::Error::BuildRequest)?;
    client.request(request).await.map(Some)
}

async fn has_label_in_template(client: &Client, pod: &PodView, label: &str) -> kube::Result<Option<bool>> {
    let workload = unless_absent(read_owner(client, pod, &GetParams::default()).await)?.flatten();
    Ok(workload.map(|workload| workload["spec"]["template"]["metadata"]["labels"][label] == "true"))
}

/// Whether its own workload selects the pod by the label of the rotation, as Kustomize's `commonLabels` brings about.
/// One that Mainstay may not read could do so.
pub async fn is_owned_by_label(client: &Client, pod: &PodView) -> Result<bool, Failed> {
    // A selector cannot change, so the API server's cache may answer.
    let read = async {
        let selector = match read_owner(client, pod, &GetParams::any()).await {
            Err(kube::Error::Api(status)) if status.code == 403 => return Ok(true),
            owner => owner?.unwrap_or_default()["spec"]["selector"].take(),
        };
        Ok(selector["matchLabels"].get(IN_ROTATION).is_some()
            || items(&selector["matchExpressions"]).any(|term| term["key"] == IN_ROTATION))
    };
    Ok(find("read the workload", read).await? == Some(true))
}

/// Says which Service the successor of a pod would join only through Mainstay, and what to do. `is_labelled`: whether a policy
/// puts labels on pods, which decides where the template is unknown.
pub async fn find_dependent_service(
    client: &Client,
    services: &[Service],
    pod: &PodView,
    is_labelled: bool,
) -> kube::Result<Option<String>> {
    for label in LABELS {
        let Some(service) = services.iter().find(|service| selects_by(service, pod, label)) else { continue };
        if has_label_in_template(client, pod, label).await?.unwrap_or(!is_labelled) {
            continue;
        }
        let bindings = list_label_bindings(client).await?.map(|(_, bindings)| bindings);
        if !bindings.iter().flatten().any(|binding| gives_label(binding, label, &pod.namespace, &pod.labels)) {
            let admission = if bindings.is_some() {
                "apply the admission policy that `mainstay discover` prints, "
            } else {
                ""
            };
            return Ok(Some(format!(
                "new pods join the Service {}/{} only while Mainstay runs: {admission}add the label {label}: \"true\" to their \
                 template, or take it out of the selector",
                pod.namespace,
                service.name_any()
            )));
        }
    }
    Ok(None)
}

/// All of them in these namespaces, or in all if the list is empty; each with what to do.
pub async fn list_dependents(client: &Client, namespaces: &[String]) -> kube::Result<BTreeSet<String>> {
    let (mut found, all) = (BTreeSet::new(), ListParams::default());
    let mut services = BTreeMap::<_, Vec<_>>::new();
    for scope in scopes::<Service>(client, namespaces) {
        for service in unless_absent(scope.list(&all).await)?.into_iter().flatten() {
            services.entry(service.namespace().unwrap_or_default()).or_default().push(service);
        }
    }
    let mut labelled = BTreeSet::new();
    for scope in scopes::<NodeHealthPolicy>(client, namespaces) {
        // A policy that this build cannot read must not block the uninstall.
        for policy in scope.list(&all).await.into_iter().flatten() {
            let steps = policy.spec.remediation.clone().unwrap_or_default();
            if steps.switch_upstream.is_some() || steps.reroute.is_some_and(|reroute| reroute.add_label) {
                labelled.extend(policy.namespace());
            }
        }
    }
    let mut seen = BTreeSet::new();
    for scope in scopes::<Service>(client, namespaces) {
        for pod in list_pods(client, scope.namespace(), |pod| !pod.finished && !pod.terminating).await? {
            let Some(owner) = pod.owner.as_ref().filter(|owner| seen.insert(owner.uid.clone())) else { continue };
            if pod.gate.is_some() {
                found.insert(format!(
                    "new pods of {}/{} get ready only while Mainstay runs: remove the readiness gate from their template",
                    pod.namespace, owner.name
                ));
            }
            let services = services.get(&pod.namespace).map_or(&[][..], Vec::as_slice);
            found.extend(find_dependent_service(client, services, &pod, labelled.contains(&pod.namespace)).await?);
        }
    }
    Ok(found)
}
