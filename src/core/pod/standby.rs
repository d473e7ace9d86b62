//! The two workloads of the step `standby`, and their pods.

use mainstay_resources::{WorkloadKind, policy::Standby};

use super::PodView;
use crate::policy::Policy;

/// The name of the only replica of a workload.
pub fn replica_of(kind: WorkloadKind, workload: &str) -> String {
    match kind {
        WorkloadKind::Deployment => workload.to_owned(),
        WorkloadKind::StatefulSet => format!("{workload}-0"),
    }
}

/// Whether a pod is of this workload.
pub fn belongs_to(pod: &PodView, kind: WorkloadKind, workload: &str) -> bool {
    pod.slot().is_some_and(|slot| is_replica_of(&slot, kind, workload))
}

/// After a rollout, the only pod of a Deployment may have a number.
pub fn is_replica_of(slot: &str, kind: WorkloadKind, workload: &str) -> bool {
    let rest = slot.strip_prefix(&replica_of(kind, workload));
    rest.is_some_and(|rest| rest.is_empty() || rest.strip_prefix('.').is_some_and(|of| of.parse::<u32>().is_ok()))
}

/// The workload of a replica, and the other.
pub fn find_direction<'a>(step: &'a Standby, slot: &str) -> Option<(&'a str, &'a str)> {
    let (primary, secondary) = (step.primary.as_str(), step.secondary.as_str());
    [(primary, secondary), (secondary, primary)].into_iter().find(|(from, _)| is_replica_of(slot, step.kind, from))
}

impl Policy {
    /// Whether a replica is scaled to zero on purpose, because one of these pods has its work.
    pub fn is_idle_workload<'a>(&self, slot: &str, mut pods: impl Iterator<Item = &'a PodView>) -> bool {
        let Some(step) = &self.escalation.standby else { return false };
        find_direction(step, slot)
            .is_some_and(|(_, other)| pods.any(|pod| !pod.terminating && belongs_to(pod, step.kind, other)))
    }
}
