//! What only a request to the API server shows about a target: its log, its machine, its volumes and their snapshots.

use std::sync::Arc;

use super::{Fleet, TargetEntry, TargetKey, seen::sync, snapshot::has_head};
use crate::{
    cause::LoggedCause,
    policy::{Key, Policy},
    signal::{Mono, Signal},
    snapshot::Inspection,
};

/// By then the lines about its last block no longer count as progress (milliseconds).
const STANDS_AFTER: u64 = 6 * 60_000;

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
    /// Until when its log shows that it gets on with its start, or with a sync in which its head stands. Otherwise such lines
    /// are about its blocks or its work in the background. A client without a chain of its own has no long start to lose.
    pub(super) fn find_logged_progress(&self, policy: &Policy, now: Mono) -> Option<Mono> {
        let (run, progress) = self.inspection.as_ref()?.progress?;
        let values = &self.state.latest_values;
        let is_of_this_run = policy.node_container(&self.pod)?.running_since == Some(run);
        let stands = values.last_rise(Signal::Head).is_none_or(|at| now.since(at) >= STANDS_AFTER);
        let counts = !self.run.has_imported() || (stands && sync(values, policy.limits.evidence_max_age, now).0);
        (is_of_this_run && counts && has_head(policy, self) && now < progress.until).then_some(progress.until)
    }

    /// A line of an earlier outage explains nothing.
    pub(super) fn logged_cause(&self) -> Option<&LoggedCause> {
        let logged = self.inspection.as_ref()?.logged.as_ref()?;
        (self.state.healthy_since().is_none() && logged.read_at > self.healthy_at).then_some(logged)
    }
}
