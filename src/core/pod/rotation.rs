//! Whether a pod is in its Services.

use serde::{Deserialize, Serialize};

/// Whether a pod serves in its Services, and how that is controlled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Rotation {
    #[serde(default)]
    pub switch: Switch,
    pub place: Place,
    /// Uid of the policy that last changed it; empty if none did.
    pub by: String,
    /// Time since that change (milliseconds, API server's clock), or else the pod's age.
    pub since: u64,
    /// The Services that select the pod while it is in rotation.
    pub services: Services,
    /// Whether its own readiness probe has taken it out of its Services.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fails_its_probe: bool,
    /// Whether its workload selects it by the label and would disown it, or may not be read. Only a live read knows that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_owned_by_label: bool,
}

/// What decides whether a pod serves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Switch {
    /// The label by which Services select. Without it, a pod keeps serving: it fails open.
    #[default]
    Label,
    /// A readiness gate: a pod that is out of rotation is not ready for any Service. It fails closed.
    Gate,
}

/// Whether the label or the readiness gate puts a pod into rotation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Place {
    /// Mainstay does not control whether the pod serves.
    #[default]
    Nowhere,
    In,
    Out,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Services {
    /// Not read: the cache has only pods.
    #[default]
    Unread,
    Read(Vec<ServiceFacts>),
}

/// A Service that selects the pod while it is in rotation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceFacts {
    pub name: String,
    /// Whether the pod is one of its ready endpoints.
    pub serves: bool,
    /// How many other pods are ready endpoints.
    pub others: u32,
}
