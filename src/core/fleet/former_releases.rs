//! The releases with which pods that are gone have worked, until their successors appear.

use std::collections::BTreeMap;

use super::{TargetEntry, slot_of, snapshot::awaits_first_block};
use crate::{pod::PodView, policy::Policy, signal::Mono};

/// In milliseconds.
const KEPT: u64 = 600_000;
/// For this long after a change of the image, a failure may be its fault.
const SUSPECT_FOR: u64 = 6 * 3_600_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Release {
    /// Of the node's container.
    pub image: String,
    /// Of its `StatefulSet`.
    pub revision: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct FormerReleases {
    of_last_pods: BTreeMap<String, (Release, Mono)>,
    /// By replica and image, when its last healthy pod with that image ended. That outlasts the restarts since.
    good_images: BTreeMap<String, BTreeMap<String, Mono>>,
}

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
        if let Some(release) =
            release.as_ref().filter(|_| has_worked && now.since(gone.healthy_at) < crate::work::RECOVERY)
        {
            self.good_images
                .entry(slot_of(&gone.pod).into_owned())
                .or_default()
                .insert(release.image.clone(), now);
        }
        self.of_last_pods.extend(release.map(|release| (slot_of(&gone.pod).into_owned(), (release, now))));
    }

    pub fn forget_old(&mut self, now: Mono) {
        self.of_last_pods.retain(|_, (_, at)| now.since(*at) < KEPT);
        self.good_images.retain(|_, images| {
            images.retain(|_, at| now.since(*at) < SUSPECT_FOR);
            !images.is_empty()
        });
    }

    /// The last other image with which its replica has worked.
    pub fn find_good_image(&self, pod: &PodView, image: &str, now: Mono) -> Option<&String> {
        let others = self
            .good_images
            .get(&*slot_of(pod))?
            .iter()
            .filter(|(other, at)| *other != image && now.since(**at) < SUSPECT_FOR);
        others.max_by_key(|(_, at)| **at).map(|(other, _)| other)
    }

    /// The release of the pod before this one, if that was another.
    pub fn find(&self, policy: &Policy, pod: &PodView) -> Option<Box<Release>> {
        let (former, _) = self.of_last_pods.get(&*slot_of(pod))?;
        (Release::of(policy, pod)? != *former).then(|| Box::new(former.clone()))
    }
}
