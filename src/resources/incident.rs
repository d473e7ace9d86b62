//! Incidents as the status of a policy or of a network has them. For display only: no decision reads them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// What is wrong now, in the words of its alert. Replicas that stop working together, for one cause, are one incident.
#[skip_serializing_none]
#[serde_with::apply(
    String => #[serde(default, skip_serializing_if = "String::is_empty")],
    Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")],
    bool => #[serde(default, skip_serializing_if = "std::ops::Not::not")],
)]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IncidentStatus {
    /// Its alerts have this id, and its remediations in the label `mainstay.dev/incident`.
    pub id: String,
    /// What does not work, such as `val-0 does not sign, 28 blocks missed`.
    #[serde_with(skip_apply)]
    pub effect: String,
    /// What still works.
    pub context: String,
    /// When it began.
    pub since: Option<Time>,
    /// When its evidence was read.
    pub observed_at: Option<Time>,
    /// Its replicas, at most 32.
    pub replicas: Vec<String>,
    /// Their pods, which may be gone.
    pub pods: Vec<String>,
    /// The number of its replicas.
    pub count: Option<i32>,
    /// The worst health state of its pods.
    pub health: String,
    /// Whether its pods work again. It ends when that has lasted.
    pub recovered: bool,
    /// Of a network: the type of the condition that it explains.
    pub condition: String,
    /// Its cause, such as `Hung`, `DiskFull` or `UpgradeNeeded`.
    pub cause: String,
    /// Whether the cause is a guess.
    pub guess: bool,
    /// The evidence for the cause, in plain words.
    pub cause_message: String,
    /// The policy of the failing pod that its pods need.
    pub caused_by: String,
    /// What Mainstay does: `Repairing`, `Waiting`, `Blocked` or `None`.
    pub activity: String,
    /// What comes next, or why nothing does.
    pub next: String,
    /// When that is due; for a repair or a guard, when it ends.
    pub next_at: Option<Time>,
    /// The steps that may still follow, in their order.
    pub steps: Vec<String>,
    /// When a person has to act: `Now`, `Later` or `None`.
    pub attention: String,
    /// What that person has to do.
    pub advice: String,
}

/// An incident about which a person was paged. The journal has only those that led to a step.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PagedIncident {
    /// Its alerts have this id, and its remediations in the label `mainstay.dev/incident`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// What did not work at the time of the page.
    pub effect: String,
    /// Its replicas, at most 32.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replicas: Vec<String>,
    /// Its cause.
    pub cause: String,
    /// Whether the cause is a guess.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guess: bool,
    /// The evidence for the cause.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause_message: String,
    /// When it began.
    pub since: Time,
    /// When the page was sent.
    pub paged_at: Time,
    /// When its replicas worked again, or were removed.
    pub until: Option<Time>,
}
