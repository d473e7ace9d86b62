//! The images with which pods that are gone have worked, until their successors appear.

use std::collections::BTreeMap;

use super::{PodView, TargetEntry, slot_of, snapshot::awaits_first_block};
use crate::{policy::Policy, signal::Mono};

/// In milliseconds.
const KEPT: u64 = 600_000;

#[derive(Debug, Default)]
pub(super) struct FormerImages(BTreeMap<String, (String, Mono)>);

impl FormerImages {
    /// A pod that has never worked passes on what it knew of its predecessor.
    pub fn note(&mut self, policy: &Policy, gone: &TargetEntry, now: Mono) {
        let has_worked = gone.healthy_at > Mono(0) && !awaits_first_block(policy, gone);
        let own =
            policy.node_container(&gone.pod).filter(|_| has_worked).map(|container| container.image.as_str());
        if let Some(image) = own.or(gone.former_image.as_deref()) {
            self.0.insert(slot_of(&gone.pod).into_owned(), (image.to_owned(), now));
        }
    }

    pub fn forget_old(&mut self, now: Mono) {
        self.0.retain(|_, (_, at)| now.since(*at) < KEPT);
    }

    /// The image of the pod before this one, if that was another.
    pub fn find(&self, policy: &Policy, pod: &PodView) -> Option<Box<str>> {
        let (former, _) = self.0.get(&*slot_of(pod))?;
        (policy.node_container(pod)?.image != *former).then(|| former.as_str().into())
    }
}
