//! What is read from the API server right before a step.

use serde::{Deserialize, Serialize};

use crate::{
    pod::{Place, Rotation},
    signal::PeerObservation,
};

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Live {
    pub stop: Stop,
    pub pod: PodFacts,
    /// The controller of the pod.
    pub workload: WorkloadFacts,
    /// The Kubernetes node of the pod.
    pub node: NodeFacts,
    #[serde(default)]
    pub cron_job: CronJobFacts,
    #[serde(default)]
    pub group: GroupFacts,
    #[serde(default, rename = "vantage")]
    pub peers: PeerView,
}

/// The `CronJob` of the step `job`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum CronJobFacts {
    /// Not read: the cache has only pods, and few policies have a job.
    #[default]
    Unread,
    Absent,
    /// Mainstay may not read it.
    Forbidden,
    RunsByItself,
    Busy,
    /// It is suspended and can be run; has its uid and generation, as `UID/GENERATION`.
    Ready(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stop {
    Go,
    /// With the reason that was given.
    Stopped(String),
}

/// The pod that has the target's name now.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PodFacts {
    Gone,
    /// It may be another pod than the target.
    Present(PodPresent),
}

impl PodFacts {
    pub const fn present(&self) -> Option<&PodPresent> {
        if let Self::Present(pod) = self { Some(pod) } else { None }
    }

    pub fn place(&self) -> Place {
        self.present().map_or(Place::Nowhere, |pod| pod.rotation.place)
    }

    pub(crate) fn is_in_crash_loop(&self) -> bool {
        self.present().is_some_and(|pod| pod.crash_loop)
    }
}

// Each flag belongs to one guard.
#[expect(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodPresent {
    pub uid: String,
    /// For preconditions.
    pub resource_version: String,
    pub terminating: bool,
    /// Whether it has the annotation `mainstay.dev/ignore`.
    pub ignored: bool,
    /// Whether it has a controller that recreates it.
    pub controlled: bool,
    pub protected: bool,
    pub host_network: bool,
    pub crash_loop: bool,
    /// The termination grace period (seconds).
    pub grace: u64,
    /// Time since it started (milliseconds, API server's clock).
    pub age: u64,
    pub rotation: Rotation,
}

/// The controller of the pod.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WorkloadFacts {
    Settled,
    /// A rollout is in progress, or a revision waits for an operator.
    RollingOut(String),
    /// A rollout is in progress, and the pod would return with the revision that it has.
    Updated(String),
}

/// The Kubernetes node of the pod.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum NodeFacts {
    Ready,
    /// Cordoned, not ready or gone.
    Unfit(String),
}

/// The `FailoverGroup` of the policy, with the signing record of its identity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum GroupFacts {
    /// Not read: the cache has only pods, and few policies have a group.
    #[default]
    Unread,
    Absent,
    /// Mainstay may not read it.
    Forbidden,
    /// Group, identity and network do not belong together; says how.
    Foreign(String),
    /// The identity has no signing record yet.
    NoRecord,
    /// The signing record cannot be read; says why.
    Unreadable(String),
    /// Signing is locked out; says why.
    Shut(String),
    /// A handover is in progress or ordered; says which.
    Moving(String),
    /// This other member is the active signer.
    NotHolder(String),
    NoStandby,
    /// The target is the active signer, and another member could take over.
    #[serde(rename_all = "camelCase")]
    Ready {
        identity: String,
        /// The signing term of the target.
        epoch: i64,
        /// Whether a failover needs no operator.
        automatic: bool,
    },
}

/// What the other replicas report about a target.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PeerView {
    /// Not asked: only a target that does not answer needs it, and the cache has only pods.
    #[default]
    Unread,
    Unfound(String),
    /// The report of each ready replica; empty if there is no other.
    Asked(Vec<PeerReport>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PeerReport {
    pub replica: String,
    /// Its observation, or why there is none.
    #[serde(rename = "told")]
    pub reported: Result<PeerObservation, String>,
}
