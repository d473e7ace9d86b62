//! What the repairs of disks, memory, machines and data need to know.

use std::collections::BTreeMap;

use mainstay_resources::Size;

use super::CronJobFacts;
use crate::{
    cause::LoggedCause,
    signal::{Mono, Server},
};

/// A part that is `None` was not asked for, and an error says why it could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inspection {
    pub read_at: Mono,
    pub logged: Option<LoggedCause>,
    pub quote: Option<crate::signal::log::Quote>,
    /// Of the run of the node's container that began at this time.
    pub progress: Option<(Server, crate::signal::log::LoggedProgress)>,
    pub machine: Option<Result<Machine, String>>,
    /// The claim that holds the chain.
    pub claim: Option<Result<Claim, String>>,
    pub snapshots: Option<Result<Vec<VolumeSnapshot>, String>>,
    /// Those of the sources of `resync`, by name.
    pub cron_jobs: BTreeMap<String, CronJobFacts>,
}

/// The Kubernetes node of a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Machine {
    /// Since when it has not been ready; 0 if its Node is gone.
    pub lost_since: Option<Server>,
    pub is_cordoned: bool,
    /// A claim of the pod whose volume only this machine can mount.
    pub local_claim: Option<String>,
    /// One that a second machine can write at the same time, or whose volume is unknown.
    pub shared_claim: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    pub name: String,
    pub uid: String,
    /// For preconditions.
    pub resource_version: String,
    pub request: Size,
    /// `None` until it is bound.
    pub capacity: Option<Size>,
    /// The name of its `PersistentVolume`; empty until it is bound.
    pub volume: String,
    pub is_terminating: bool,
    /// The size in the template of the `StatefulSet` that has made it.
    pub template: Option<Size>,
    /// When Mainstay last raised its request.
    pub grown_at: Option<Server>,
    /// Whether another program enlarges it.
    pub has_other_resizer: bool,
    /// Since when its volume is larger, and its file system is not.
    pub file_system_pending_since: Option<Server>,
    /// Why the storage driver cannot enlarge it.
    pub resize_refusal: Option<String>,
}

/// One that is ready to use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeSnapshot {
    pub name: String,
    pub labels: BTreeMap<String, String>,
    /// The claim that it was taken of; empty if it was imported.
    pub claim: String,
    pub taken_at: Server,
    pub size: Size,
}
