//! `NetworkLedger`: the record from which all limits are computed. Only Mainstay writes it, by PUT with resourceVersion.
//!
//! Times are milliseconds since the Unix epoch by the API server's clock, never by the local one.

use std::collections::BTreeMap;

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::OtherFields;

/// Concurrency locks and recent actions of the `Network` with the same name.
#[derive(CustomResource, KubeSchema, Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "NetworkLedger",
    plural = "networkledgers",
    category = "mainstay",
    doc = "Concurrency locks and recent actions of one Network; all limits depend on it. Only Mainstay writes it.",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Installation", type_ = "string", json_path = ".spec.installation"),
    printcolumn(name = "First seat", type_ = "string", json_path = ".spec.seats[*].slot"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct NetworkLedgerSpec {
    /// The installation that owns this network, as `namespace/name`. No other one acts on it.
    #[serde(default)]
    #[schemars(length(max = 253))]
    pub installation: String,
    /// When that installation was uninstalled (milliseconds, API server's clock); 0 while it is installed.
    #[serde(default)]
    pub retired_at: i64,
    /// The concurrency locks, one for each action in progress.
    #[serde(default)]
    #[schemars(length(max = 64))]
    pub seats: Vec<LedgerSeat>,
    /// The actions within the longest budget, oldest first.
    #[serde(default)]
    #[schemars(length(max = 256))]
    pub actions: Vec<ActionRecord>,
    /// The attempts on each replica, kept across restarts of pods and of Mainstay.
    #[serde(default)]
    #[schemars(length(max = 256))]
    pub slots: Vec<SlotRecord>,
    /// Fields of a later version.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: OtherFields,
}

impl NetworkLedgerSpec {
    /// A field that this version does not know. It may stand for a limit.
    #[must_use]
    pub fn later_field(&self) -> Option<&str> {
        let seats = self.seats.iter().map(|seat| &seat.other);
        let actions = self.actions.iter().map(|action| &action.other);
        let slots = self.slots.iter().map(|slot| &slot.other);
        std::iter::once(&self.other).chain(seats).chain(actions).chain(slots).find_map(OtherFields::first)
    }
}

/// A concurrency lock: the permission for one action in progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LedgerSeat {
    /// The replica on which the action is taken.
    #[schemars(length(max = 253))]
    pub slot: String,
    /// The remediation that owns the lock.
    pub remediation: RemediationRef,
    /// The policy of that remediation.
    pub policy: PolicyRef,
    /// When it was taken (milliseconds, API server's clock).
    pub since: i64,
    /// Latest expected end of its remediation (milliseconds, API server's clock).
    pub deadline: i64,
    /// The replica's `lastAt` before the lock was taken; it is restored if no action was taken.
    pub previous_at: i64,
    /// The step that the lock permits. With `stepName`, only whether it counts against `maxConcurrent`.
    #[serde(default)]
    pub step: SeatStep,
    /// The name of the step, if `step` has no value for it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 32))]
    pub step_name: String,
    /// For a change of rotation, the Services whose endpoints change: each allows one change at a time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 63)))]
    pub services: Vec<String>,
    /// Fields of a later version.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: OtherFields,
}

/// The step that a lock permits.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
pub enum SeatStep {
    /// A restart: it counts against `maxConcurrent`.
    #[default]
    Restart,
    /// A pod is taken out of its Services.
    Reroute,
    /// A pod returns to its Services.
    Rejoin,
    /// A job: it counts against `maxConcurrent`.
    Job,
    /// A failover: it counts against `maxConcurrent`, because for some time no member signs.
    Failover,
}

impl SeatStep {
    /// Whether the replica is unavailable during the step.
    #[must_use]
    pub const fn disrupts(self) -> bool {
        match self {
            Self::Restart | Self::Job | Self::Failover => true,
            Self::Reroute | Self::Rejoin => false,
        }
    }
}

/// A remediation by name and uid.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RemediationRef {
    /// Its namespace.
    #[schemars(length(max = 63))]
    pub namespace: String,
    /// Its name.
    #[schemars(length(max = 63))]
    pub name: String,
    /// Its uid.
    #[schemars(length(max = 36))]
    pub uid: String,
}

/// A policy by name and uid.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyRef {
    /// Its namespace.
    #[schemars(length(max = 63))]
    pub namespace: String,
    /// Its name.
    #[schemars(length(max = 253))]
    pub name: String,
    /// Its uid.
    #[schemars(length(max = 36))]
    pub uid: String,
}

/// One action that counts against budgets.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ActionRecord {
    /// Uid of the policy that requested it.
    #[schemars(length(max = 36))]
    pub policy: String,
    /// Uid of the remediation.
    #[schemars(length(max = 36))]
    pub remediation: String,
    /// Hash of the replica's name in 16 digits, to keep the ledger small.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 16))]
    pub slot: String,
    /// When its lock was taken (milliseconds, API server's clock).
    pub at: i64,
    /// Whether it was only recorded (mode `DryRun`).
    #[serde(default)]
    pub simulated: bool,
    /// Fields of a later version.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: OtherFields,
}

/// The attempts of one policy on one replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SlotRecord {
    /// Uid of the policy.
    #[schemars(length(max = 36))]
    pub policy: String,
    /// The replica.
    #[schemars(length(max = 253))]
    pub slot: String,
    /// Whether these steps were only recorded (mode `DryRun`).
    #[serde(default)]
    pub simulated: bool,
    /// Number of the last attempt; only rises.
    pub attempt: i32,
    /// Number of restarts in this incident.
    pub restarts: i32,
    /// Number of times that it was taken out of rotation in this incident.
    #[serde(default)]
    pub reroutes: i32,
    /// Number of jobs in this incident.
    #[serde(default)]
    pub jobs: i32,
    /// Number of failovers away from it in this incident.
    // Omitted when 0, to keep the ledger small.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub failovers: i32,
    /// The attempts of every other step in this incident, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub steps: BTreeMap<String, StepRecord>,
    /// Whether an alert was sent in this incident.
    #[serde(default)]
    pub paged: bool,
    /// Whether no further attempt is made in this incident, because the last one could not be verified.
    #[serde(default)]
    pub exhausted: bool,
    /// When the last step began (milliseconds, API server's clock).
    pub last_at: i64,
    /// Fields of a later version.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: OtherFields,
}

/// The attempts of one step on one replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StepRecord {
    /// Number of attempts in this incident.
    pub attempts: i32,
    /// When the last one began (milliseconds, API server's clock).
    pub last_at: i64,
}

// serde passes a reference.
#[expect(clippy::trivially_copy_pass_by_ref)]
const fn is_zero(number: &i32) -> bool {
    *number == 0
}
