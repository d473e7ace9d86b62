//! What only a request to the API server shows about a target: its log, its machine, its volumes and their snapshots.

use std::sync::Arc;

use super::{Fleet, TargetKey};
use crate::{policy::Key, signal::Mono, snapshot::Inspection};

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
        Some(target.past.work.map_or(target.first_seen, |health| health.until))
    }
}
