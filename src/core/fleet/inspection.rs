//! What only a request to the API server shows about a target: its log, its machine, its volumes and their snapshots.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::Size;

use super::{Fleet, Key, TargetEntry, TargetKey};
use crate::{
    cause::LoggedCause,
    plan::CronJobFacts,
    signal::{Mono, Server},
};

/// A part that is `None` was not asked for, and an error says why it could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inspection {
    pub read_at: Mono,
    pub logged: Option<LoggedCause>,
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

impl Fleet {
    /// Returns whether anything but its time has changed.
    pub fn file_inspection(&mut self, key: &TargetKey, inspection: Inspection) -> bool {
        let target = self.policies.get_mut(&key.policy).and_then(|entry| entry.targets.get_mut(&key.uid));
        let Some(target) = target else { return false };
        let before =
            target.inspection.as_deref().map(|of| Inspection { read_at: inspection.read_at, ..of.clone() });
        let has_changed = before.as_ref() != Some(&inspection);
        target.inspection = Some(Arc::new(inspection));
        has_changed
    }

    /// When the replica of a target last worked; if this process has not seen that, when it first saw the pod. That is good
    /// enough to read its log, and not to choose its data.
    pub fn last_worked(&self, policy: &Key, uid: &str) -> Option<Mono> {
        let entry = self.policies.get(policy)?;
        let target = entry.targets.get(uid)?;
        Some(entry.history.health[target.slot].map_or(target.first_seen, |health| health.until))
    }
}

impl TargetEntry {
    /// A line of an earlier outage explains nothing.
    pub(super) fn logged_cause(&self) -> Option<&LoggedCause> {
        let logged = self.inspection.as_ref()?.logged.as_ref()?;
        (self.state.healthy_since().is_none() && logged.read_at > self.healthy_at).then_some(logged)
    }
}
