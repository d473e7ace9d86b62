//! The releases with which pods that are gone have worked, until their successors appear.

use std::collections::BTreeMap;

use super::{TargetEntry, slot_of, snapshot::awaits_first_block};
use crate::{pod::PodView, policy::Policy, signal::Mono};

/// In milliseconds.
const KEPT: u64 = 600_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Release {
    /// Of the node's container.
    pub image: String,
    /// Of its `StatefulSet`.
    pub revision: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct FormerReleases(BTreeMap<String, (Release, Mono)>);

impl Release {
    fn of(policy: &Policy, pod: &PodView) -> Option<Self> {
        Some(Self { image: policy.node_container(pod)?.image.clone(), revision: pod.revision().map(Into::into) })
    }
}

impl FormerReleases {
    /// A pod that has never worked passes on what it knew of its predecessor.
    pub fn note(&mut self, policy: &Policy, gone: &TargetEntry, now: Mono) {
        let has_worked = gone.healthy_at > Mono(0) && !awaits_first_block(policy, gone);
        let release =
            if has_worked { Release::of(policy, &gone.pod) } else { gone.former_release.as_deref().cloned() };
        self.0.extend(release.map(|release| (slot_of(&gone.pod).into_owned(), (release, now))));
    }

    pub fn forget_old(&mut self, now: Mono) {
        self.0.retain(|_, (_, at)| now.since(*at) < KEPT);
    }

    /// The release of the pod before this one, if that was another.
    pub fn find(&self, policy: &Policy, pod: &PodView) -> Option<Box<Release>> {
        let (former, _) = self.0.get(&*slot_of(pod))?;
        (Release::of(policy, pod)? != *former).then(|| Box::new(former.clone()))
    }
}
