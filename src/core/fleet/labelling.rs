//! Which pods get the label for re-routing from Mainstay, because their template cannot have it.

use std::sync::Arc;

use mainstay_resources::IN_ROTATION;

use super::{Fleet, PolicyEntry, TargetEntry};
use crate::pod::PodView;

impl Fleet {
    /// The pods that need the label now.
    pub fn pods_to_label(&self) -> impl Iterator<Item = &Arc<PodView>> {
        let targets =
            self.policies.values().filter(|entry| adds_label(entry)).flat_map(|entry| entry.targets.values());
        targets.filter(|target| needs_label(target)).map(|target| &target.pod)
    }

    /// Whether this pod (uid) is among them.
    pub fn is_to_label(&self, uid: &str) -> bool {
        let entries = self.selecting.get(uid).into_iter().flatten().filter_map(|key| self.policies.get(key));
        entries
            .filter(|entry| adds_label(entry))
            .filter_map(|entry| entry.targets.get(uid))
            .any(|target| needs_label(target))
    }
}

/// Only users who may delete pods can write an acting policy; others must not be able to change pods through Mainstay.
fn adds_label(entry: &PolicyEntry) -> bool {
    entry.policy.mode.acts() && entry.policy.escalation.reroute.is_some_and(|step| step.add_label)
}

/// A new pod gets it at once, as from a template. A failing one waits: some operators reset the labels of their pods,
/// which must not return it to its Service.
fn needs_label(target: &TargetEntry) -> bool {
    let pod = &target.pod;
    let takes_part = pod.labels.contains_key(IN_ROTATION) || pod.gate.is_some();
    let is_left_alone = pod.ignored || pod.terminating || pod.finished;
    !takes_part && !is_left_alone && target.state.health().grounds().next().is_none()
}
