//! Which Services ought to lose a failing pod.

use serde_json::Value;

use crate::{
    client::{items, text},
    policy::{is_metrics_name, is_private_port},
};

/// What keeps re-routing from reaching all clients of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceObstacle {
    NoneFollows,
    /// This Service does not follow, while another does.
    KeepsThePod(String),
}

/// Whether it gives each pod its own name.
pub fn names_single_pods(service: &Value) -> bool {
    service["spec"]["clusterIP"] == "None"
        || !service["spec"]["selector"]["statefulset.kubernetes.io/pod-name"].is_null()
}

/// By name and number.
pub fn list_service_ports(service: &Value) -> impl Iterator<Item = (&str, u16)> {
    items(&service["spec"]["ports"]).iter().map(|port| {
        (text(&port["name"]), port["port"].as_u64().and_then(|number| number.try_into().ok()).unwrap_or(0))
    })
}

/// Whether it has a port that is not for peers, signers, the Engine API or metrics.
pub fn has_client_port(service: &Value) -> bool {
    list_service_ports(service).any(|(name, number)| {
        !is_metrics_name(name)
            && (!is_private_port(Some(name), number) || name.contains("grpc") || name.contains("ws"))
    })
}
