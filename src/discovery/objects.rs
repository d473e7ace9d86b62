//! The parts of Kubernetes objects that several modules read or write. A rendered manifest may have anything, so they stay JSON.

use mainstay_core::client::{items, list_config_maps, text};
use mainstay_resources::{GROUP, VERSION};
use serde_json::{Value, json};

pub(crate) const PROBES: [&str; 3] = ["readinessProbe", "livenessProbe", "startupProbe"];

pub(crate) fn name_of(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}

pub(crate) fn namespace_of(object: &Value) -> &str {
    text(&object["metadata"]["namespace"])
}

pub(crate) fn list_all_containers(pod: &Value) -> impl Iterator<Item = &Value> {
    items(&pod["initContainers"]).iter().chain(items(&pod["containers"]))
}

pub(crate) fn list_mounts(container: &Value) -> impl Iterator<Item = &Value> {
    items(&container["volumeMounts"]).iter()
}

/// `volume`: its name.
pub(crate) fn has_mount(container: &Value, volume: &Value) -> bool {
    list_mounts(container).any(|mount| mount["name"] == *volume)
}

/// The `ConfigMap`s that a container mounts or takes variables from.
pub(crate) fn list_used_config_maps<'a>(container: &'a Value, pod: &'a Value) -> impl Iterator<Item = &'a str> {
    let (mounted, with_variables) = list_config_maps(container, pod);
    mounted.into_iter().chain(with_variables)
}

pub(crate) fn read_image_tag(container: &Value) -> Option<&str> {
    Some(text(&container["image"]).split('@').next()?.rsplit_once(':')?.1)
}

/// The port of the pods to which a port of a Service leads.
pub(crate) fn read_target_port(port: &Value) -> &Value {
    if port["targetPort"].is_null() { &port["port"] } else { &port["targetPort"] }
}

pub(crate) fn restricts_ingress(network_policy: &Value) -> bool {
    let kinds = items(&network_policy["spec"]["policyTypes"]);
    kinds.is_empty() || kinds.iter().any(|kind| kind == "Ingress")
}

pub(crate) fn allows_namespace(network: &Value, namespace: &str) -> bool {
    items(&network["spec"]["allowedNamespaces"]).iter().any(|allowed| allowed == namespace)
}

/// An object with these further fields. A kind of the whole cluster gets no namespace.
pub(crate) fn describe_object(kind: &str, namespace: &str, name: &str, mut fields: Value) -> Value {
    let version: &str = match kind {
        "Network" | "NodeHealthPolicy" | "FailoverGroup" | "SigningIdentity" => &format!("{GROUP}/{VERSION}"),
        "Role" | "RoleBinding" | "ClusterRole" | "ClusterRoleBinding" => "rbac.authorization.k8s.io/v1",
        "Deployment" | "StatefulSet" => "apps/v1",
        "CronJob" => "batch/v1",
        "NetworkPolicy" => "networking.k8s.io/v1",
        "PodDisruptionBudget" => "policy/v1",
        _ => "v1",
    };
    (fields["apiVersion"], fields["kind"], fields["metadata"]["name"]) =
        (json!(version), json!(kind), json!(name));
    if !kind.starts_with("Cluster") && !["Namespace", "Network", "SigningIdentity"].contains(&kind) {
        fields["metadata"]["namespace"] = json!(namespace);
    }
    fields
}
