//! The changes that a remediation makes to a pod, a claim or a volume. Values are absolute, so that each can be repeated.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::{Duration, RestartMethod, Size};

/// A `PersistentVolumeClaim` of the remediation's namespace.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClaimRef {
    /// Its name.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub name: String,
    /// Its uid: no other claim is touched.
    #[schemars(length(min = 1, max = 36))]
    pub uid: String,
}

/// Parameters of the growth of a volume, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GrowAction {
    /// The claim whose request is raised.
    pub claim: ClaimRef,
    /// Its capacity before.
    pub from: Size,
    /// The size that is requested.
    pub to: Size,
    /// Time from the request to the larger file system.
    pub within: Duration,
}

/// Parameters of a higher memory limit, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MemoryAction {
    /// Name of the container.
    #[schemars(length(min = 1, max = 63))]
    pub container: String,
    /// The limit in the pod's template. A later pod that begins with it gets the higher limit too.
    pub template: Size,
    /// Its limit before.
    pub from: Size,
    /// Its new limit.
    pub to: Size,
    /// Time from the change until the container has run for some minutes.
    pub within: Duration,
}

/// Parameters of the move of a pod, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MoveAction {
    /// The Kubernetes node that it leaves.
    #[schemars(length(min = 1, max = 253))]
    pub node: String,
    /// How the pod is removed. After `Delete`, which is for a lost machine, it is deleted by force if it does not end.
    pub method: RestartMethod,
    /// Time from the removal of the pod to a healthy target.
    pub within: Duration,
    /// How long the new pod must be healthy without interruption.
    pub clear: Duration,
}

/// Parameters of a resync, at the time of the decision.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.prepare) != has(self.snapshot)").message("exactly one of prepare and snapshot"))]
pub struct ResyncAction {
    /// What the init container `mainstay-prepare` does at the next start of the pod.
    #[schemars(length(min = 1, max = 63))]
    pub prepare: Option<String>,
    /// The volume that takes the place of the pod's.
    pub snapshot: Option<VolumeSwap>,
    /// Whether nothing shows that the data are at fault. The init container then puts the old ones back if the new ones fail.
    pub trial: Option<bool>,
    /// For how long the old data are kept.
    pub keep_old: Duration,
    /// Time from the first change to a healthy target.
    pub within: Duration,
    /// How long the new pod must be healthy without interruption.
    pub clear: Duration,
}

/// The exchange of a volume for one that is made from a snapshot.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VolumeSwap {
    /// Name of the `VolumeSnapshot`.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// The size of the new volume.
    pub size: Size,
    /// The claim that is deleted, so that its `StatefulSet` makes another.
    pub claim: ClaimRef,
    /// The `PersistentVolume` with the old data.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub volume: String,
    /// The suspended `CronJob` that prepares the new volume.
    #[schemars(length(min = 1, max = 52))]
    pub cron_job: Option<String>,
    /// Its uid and generation, as `UID/GENERATION`.
    #[schemars(length(max = 64))]
    pub revision: Option<String>,
}
