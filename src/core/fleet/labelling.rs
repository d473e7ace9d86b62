//! Which pods get the label for re-routing from Mainstay, because their template cannot have it.

use std::{borrow::Cow, sync::Arc};

use mainstay_resources::IN_ROTATION;

use super::{Fleet, PolicyEntry, TargetEntry};
use crate::{pod::PodView, policy::Key};

impl Fleet {
    /// The pods that need the label now.
    pub fn pods_to_label(&self) -> impl Iterator<Item = &Arc<PodView>> {
        self.policies.iter().filter(|(_, entry)| adds_label(entry)).flat_map(move |(key, entry)| {
            entry
                .targets
                .values()
                .filter(move |target| self.gets_label(key, entry, target))
                .map(|target| &target.pod)
        })
    }

    /// Whether this pod (uid) is among them.
    pub fn is_to_label(&self, uid: &str) -> bool {
        let mut entries =
            self.selecting.get(uid).into_iter().flatten().filter_map(|key| self.policies.get_key_value(key));
        entries.any(|(key, entry)| {
            adds_label(entry) && entry.targets.get(uid).is_some_and(|target| self.gets_label(key, entry, target))
        })
    }

    /// They are remembered because all pods of a workload may be replaced at once.
    pub(super) fn note_labelled_workloads(&mut self) {
        self.labelled_workloads.retain(|key, _| self.policies.get(key).is_some_and(adds_label));
        for (key, entry) in self.policies.iter().filter(|(_, entry)| adds_label(entry)) {
            let labelled = entry.targets.values().filter(|target| target.pod.labels.contains_key(IN_ROTATION));
            let names = labelled.filter_map(|target| name_workload(&target.pod)).map(Cow::into_owned);
            self.labelled_workloads.entry(key.clone()).or_default().extend(names);
        }
    }

    /// Only an acting policy begins to label a workload, because only users who may delete pods can write one. It goes on in
    /// every mode: otherwise the next rollout after a return to `Observe` would empty the Services.
    fn gets_label(&self, key: &Key, entry: &PolicyEntry, target: &TargetEntry) -> bool {
        let has_begun = || {
            self.labelled_workloads
                .get(key)
                .zip(name_workload(&target.pod))
                .is_some_and(|(names, name)| names.contains(&*name))
        };
        needs_label(target) && (entry.policy.mode.acts() || has_begun())
    }
}

fn name_workload(pod: &PodView) -> Option<Cow<'_, str>> {
    pod.workload().or_else(|| Some(pod.owner.as_ref()?.name.as_str().into()))
}

fn adds_label(entry: &PolicyEntry) -> bool {
    entry.policy.escalation.reroute.is_some_and(|step| step.add_label)
}

/// A new pod gets it at once, as from a template. A failing one waits: some operators reset the labels of their pods,
/// which must not return it to its Service.
fn needs_label(target: &TargetEntry) -> bool {
    let pod = &target.pod;
    let takes_part = pod.labels.contains_key(IN_ROTATION) || pod.gate.is_some();
    let is_left_alone = pod.ignored || pod.terminating || pod.finished;
    !takes_part && !is_left_alone && target.state.health().grounds().next().is_none()
}
