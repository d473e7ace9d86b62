//! Which pods get the label for re-routing from Mainstay, because their template cannot have it, and which proxies follow it.

use std::{borrow::Cow, sync::Arc};

use mainstay_resources::{IN_ROTATION, PROXY_OF};

use super::{Fleet, PolicyEntry, Replica, replacements::is_needed_before_it_has_caught_up};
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

    /// Whether a proxy closes its connections to a pod of this policy that has left.
    pub fn has_proxy(&self, policy: &Key) -> bool {
        self.proxied.contains(policy)
    }

    pub(super) fn note_proxies(&mut self, pods: &[Arc<PodView>]) {
        let policies = pods.iter().filter_map(|pod| {
            let name = pod.labels.get(PROXY_OF).filter(|_| pod.ready)?;
            Some(Key { namespace: pod.namespace.clone(), name: name.clone() })
        });
        self.proxied = policies.collect();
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
    fn gets_label(&self, key: &Key, entry: &PolicyEntry, target: &Replica) -> bool {
        let has_begun = || {
            self.labelled_workloads
                .get(key)
                .zip(name_workload(&target.pod))
                .is_some_and(|(names, name)| names.contains(&*name))
        };
        needs_label(entry, target) && (entry.policy.mode.acts() || has_begun())
    }
}

fn name_workload(pod: &PodView) -> Option<Cow<'_, str>> {
    pod.workload().or_else(|| Some(pod.owner.as_ref()?.name.as_str().into()))
}

fn adds_label(entry: &PolicyEntry) -> bool {
    entry.policy.escalation.reroute.is_some_and(|step| step.add_label)
}

/// A new pod gets it at once, as from a template, unless it [has to catch up](Fleet::has_to_catch_up). A failing one waits: some operators reset the labels of their pods,
/// which must not return it to its Service.
fn needs_label(entry: &PolicyEntry, target: &Replica) -> bool {
    let pod = &target.pod;
    let takes_part = pod.labels.contains_key(IN_ROTATION) || pod.gate.is_some();
    let is_left_alone = pod.ignored || pod.terminating || pod.finished;
    !takes_part
        && !is_left_alone
        && (target.health.grounds().next().is_none() || is_needed_before_it_has_caught_up(entry, target))
}
