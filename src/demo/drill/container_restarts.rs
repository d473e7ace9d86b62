//! PURE. The kubelet restarts a container whose image is spelled differently, and starts the new process only when the old one
//! has ended.

use std::collections::BTreeMap;

use super::{
    SECOND,
    fleet::{Change, Fleet, ListedPod},
    node::Moment,
};

/// The default of Kubernetes, after which a hung process is killed.
const GRACE: u64 = 30 * SECOND;

/// By the uid of a pod: the remediation that has last restarted its container, and when the old process is killed.
#[derive(Default)]
pub(super) struct ContainerRestarts(BTreeMap<String, (String, Option<u64>)>);

impl ContainerRestarts {
    pub fn follow(&mut self, fleet: &mut Fleet<'_>, pods: &[ListedPod<'_>], at: Moment) -> Vec<Change> {
        let mut changes = Vec::new();
        for (pod, remediation) in pods.iter().filter_map(|pod| Some((pod, pod.restarted_by.as_ref()?))) {
            let Some(node) = fleet.nodes.iter().position(|node| node.has_pod(pod.uid)) else { continue };
            let (known, killed_at) = self.0.entry(pod.uid.into()).or_default();
            if known != remediation {
                (*known, *killed_at) = (remediation.clone(), Some(at.now + GRACE));
                changes.push(Change::ContainerStopped { node, uid: pod.uid.into() });
            } else if killed_at
                .take_if(|killed_at| at.now >= *killed_at || !fleet.nodes[node].is_hung(at.now))
                .is_some()
            {
                fleet.nodes[node].restart_with_new_image(at);
                changes.push(Change::PodReplaced { node, ended_a_fault: fleet.note_restart(node, at.now) });
            }
        }
        changes
    }
}
