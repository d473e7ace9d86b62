//! The steps that repair what a restart cannot, and the lines by which a policy recognises their causes.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::{Duration, Percent, Size};

/// Enlarge the volume that holds the chain before it is full.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Grow {
    /// The largest size that Mainstay requests.
    pub max: Size,
    /// Grow when more than this share is used. Default: 80%.
    pub above: Option<Percent>,
    /// Also grow a volume that is half full, and forecast to be full within this time. Default: 24h.
    pub full_within: Option<Duration>,
    /// The share of its capacity that is added. Default: 25%.
    pub by: Option<Percent>,
    /// Time from the request to the larger file system. Default: 30m.
    pub within: Option<Duration>,
    /// Minimum time between two growths of one volume; at least 10m. Default: 6h.
    pub cooldown: Option<Duration>,
    /// Also grow a claim that no `StatefulSet` has made. If it is in Git, its next sync fails until the new size is
    /// committed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_claim: bool,
}

/// Raise the memory limit of a container that was killed for memory twice in an hour.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Memory {
    /// The highest limit that Mainstay sets.
    pub max: Size,
    /// Name of the container. Default: the one with the port of the policy's first source.
    #[schemars(length(min = 1, max = 63))]
    pub container: Option<String>,
    /// The share of its limit that is added. Default: 25%.
    pub by: Option<Percent>,
}

/// Remove a pod that signs nothing from a lost machine, or an unhealthy one from a cordoned machine.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Move {
    /// For how long the machine must not have been ready. Default: 2m.
    pub after: Option<Duration>,
    /// Time from the removal of the pod to a healthy replacement. Default: 20m.
    pub within: Option<Duration>,
}

/// Replace the chain data of a node.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Resync {
    /// Where the data come from. If one does not help, the next is tried.
    #[schemars(length(min = 1, max = 4))]
    pub from: Vec<DataSource>,
    /// The causes that lead to it. Default: `DataCorrupt`, `WrongState` and `Behind`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4))]
    pub causes: Vec<ResyncCause>,
    /// Also resync a node that has no sibling, so that no healthy node shows that its release works.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_sibling: bool,
    /// Also replace the data of a node that may be an archive by a source that may lack its history.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub discard_history: bool,
    /// Also replace, in place, the data of a validator whose signing state is a file among them. That file is kept.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keep_signing_state: bool,
    /// For how long the old data are kept; at most 168h. Default: 72h.
    pub keep_old: Option<Duration>,
    /// Time from the first change to a healthy node. Default: 6h.
    pub within: Option<Duration>,
    /// For how long a source is not used again for one replica; at most 168h. Default: 24h.
    pub cooldown: Option<Duration>,
}

/// A cause against which new data help.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum ResyncCause {
    /// Its log or its last exit says that its database is damaged.
    DataCorrupt,
    /// Its state or its blocks differ from the chain's.
    WrongState,
    /// It is further behind than `within`, and will not catch up in that time; or it cannot start from the genesis file.
    Behind,
    /// It stands still or crashes for an unknown reason, and a restart has not helped.
    Stalled,
}

/// A source of data: exactly one of these fields.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.prepare) != has(self.snapshot)").message("exactly one of prepare and snapshot"))]
pub struct DataSource {
    /// What the init container `mainstay-prepare` does: `reset`, or the name of one of its commands.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub prepare: Option<String>,
    /// Another volume, made from a `VolumeSnapshot` of this namespace.
    pub snapshot: Option<SnapshotSource>,
}

/// Selects the newest `VolumeSnapshot` that is ready, and was taken before the node failed.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotSource {
    /// Labels that it must have.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16, "additionalProperties" = {"type": "string", "maxLength": 63}))]
    pub match_labels: BTreeMap<String, String>,
    /// Its highest age. Default: 48h.
    pub max_age: Option<Duration>,
    /// A suspended `CronJob` that mounts the claim `mainstay-resync-POLICY`, and removes the keys of the node whose snapshot
    /// it was. Without it, only snapshots of the target's own claim are used.
    #[schemars(length(min = 1, max = 52), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub cron_job: Option<String>,
}

/// A line by which a client reports why it fails.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LogLine {
    /// A text that no healthy node prints. Letter case does not matter.
    #[schemars(length(min = 8, max = 200))]
    pub contains: String,
    /// What it means: `DiskFull`, `OutOfMemory`, `DataCorrupt`, `WrongState`, `UpgradeNeeded`, `Upstream`, `Partner`, `Key`,
    /// `Wallet` or `Configuration`.
    #[schemars(length(max = 32))]
    pub cause: String,
}
