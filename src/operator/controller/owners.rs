//! A workload that selects its pods by the label of the rotation would disown one that leaves. Each pod may have a workload of
//! its own, so these are read several at a time, and while the pods are only suspect.

use std::sync::Arc;

use futures::future::join_all;
use mainstay_core::{
    health::HealthState,
    pod::{Place, PodView, Switch},
    snapshot::PolicySnapshot,
};

use super::context::Context;

const AT_ONCE: usize = 8;
/// No read begins after this time (milliseconds).
const WITHIN: u64 = 3_000;

/// `None` if the rotation changes no label of the pod.
fn find_owner(pod: &PodView) -> Option<&str> {
    Some(&pod.owner.as_ref().filter(|_| pod.switch() == Switch::Label)?.uid)
}

impl Context {
    /// Leaves out the pods whose workload would disown them, or was not read in time.
    pub(super) async fn keep_owned_pods(&self, pods: Vec<Arc<PodView>>) -> Vec<Arc<PodView>> {
        let (until, mut kept) = (self.clock.mono().plus(WITHIN), Vec::new());
        for some in pods.chunks(AT_ONCE) {
            if self.clock.mono() >= until {
                break;
            }
            kept.extend(join_all(some.iter().map(|pod| self.keep_if_owned(pod))).await.into_iter().flatten());
        }
        kept
    }

    async fn keep_if_owned(&self, pod: &Arc<PodView>) -> Option<Arc<PodView>> {
        let Some(owner) = find_owner(pod) else { return Some(Arc::clone(pod)) };
        (!self.is_owned_by_label(owner, pod).await.ok()?).then(|| Arc::clone(pod))
    }

    /// The API server has time for this before the steps are due.
    pub(super) async fn read_owners_of_suspects(&self, snapshot: &PolicySnapshot) {
        let suspects = snapshot.targets.iter().filter(|target| {
            target.facts.health.kind == HealthState::Suspect && target.live.pod.place() == Place::In
        });
        let pods: Vec<_> = suspects.map(|target| Arc::clone(&target.pod)).collect();
        if snapshot.policy.escalation.reroute.is_some()
            && pods.windows(2).any(|pair| find_owner(&pair[0]) != find_owner(&pair[1]))
        {
            self.keep_owned_pods(pods).await;
        }
    }
}
