//! The releases with which pods that are gone have worked, until their successors appear.

use std::collections::BTreeMap;

use jiff::Timestamp;
use mainstay_resources::{Time, policy::FormerImage};

use super::{Fleet, TargetEntry, slot_of, snapshot::awaits_first_block};
use crate::{
    pod::PodView,
    policy::{Key, Policy},
    signal::{Mono, Now},
};

/// In milliseconds.
const KEPT: u64 = 600_000;
/// For this long after a change of the image, a failure may be its fault.
const SUSPECT_FOR: u64 = 6 * 3_600_000;
/// For this long it is named beside a fault that keeps returning.
const NAMED_FOR: u64 = 7 * 24 * 3_600_000;
/// In the status of a policy.
const MOST_LISTED: usize = 256;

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
    /// By replica and image, until when it is worth a return. That outlasts the restarts since.
    good_images: BTreeMap<String, BTreeMap<String, Mono>>,
    /// By replica, the release that it has left last, and when.
    changes: BTreeMap<String, (Release, Mono)>,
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
                .insert(release.image.clone(), now.plus(SUSPECT_FOR));
        }
        self.of_last_pods.extend(release.map(|release| (slot_of(&gone.pod).into_owned(), (release, now))));
    }

    pub fn restore(&mut self, stored: &[FormerImage], now: Now) {
        for FormerImage { replica, image, until } in stored {
            if let Some(left) = SUSPECT_FOR.checked_sub(now.wall.0.abs_diff(until.0.as_millisecond())) {
                self.good_images
                    .entry(replica.clone())
                    .or_default()
                    .entry(image.clone())
                    .or_insert(now.mono.plus(left));
                let changed_at = Mono(now.mono.0.saturating_sub(SUSPECT_FOR - left));
                let former = || (Release { image: image.clone(), revision: None }, changed_at);
                self.changes.entry(replica.clone()).or_insert_with(former);
            }
        }
    }

    pub fn forget_old(&mut self, now: Mono) {
        self.changes.retain(|_, (_, at)| now.since(*at) < NAMED_FOR);
        self.of_last_pods.retain(|_, (_, at)| now.since(*at) < KEPT);
        self.good_images.retain(|_, images| {
            images.retain(|_, until| now < *until);
            !images.is_empty()
        });
    }

    /// The last other image with which its replica has worked.
    pub fn find_good_image(&self, pod: &PodView, image: &str, now: Mono) -> Option<&String> {
        let others =
            self.good_images.get(&*slot_of(pod))?.iter().filter(|(other, until)| *other != image && now < **until);
        others.max_by_key(|(_, until)| **until).map(|(other, _)| other)
    }

    /// Notes a new pod, and returns the release of the one before it if that was another.
    pub fn note_new(&mut self, policy: &Policy, pod: &PodView, now: Mono) -> Option<Box<Release>> {
        let replica = slot_of(pod);
        let (former, _) = self.of_last_pods.get(&*replica)?;
        Release::of(policy, pod).filter(|own| own != former)?;
        if self.changes.get(&*replica).is_none_or(|(left, _)| left != former) {
            self.changes.insert(replica.into_owned(), (former.clone(), now));
        }
        Some(Box::new(former.clone()))
    }

    /// With its time.
    pub fn describe_last_change(&self, policy: &Policy, pod: &PodView) -> Option<(String, Mono)> {
        let (former, at) = self.changes.get(&*slot_of(pod))?;
        let what = match (Release::of(policy, pod)?, &former.revision) {
            (Release { image, .. }, _) if image != former.image => {
                format!("its image changed from {} to {image}", former.image)
            }
            (Release { revision: Some(to), .. }, Some(from)) if to != *from => {
                format!("its template changed from revision {from} to {to}")
            }
            _ => return None,
        };
        Some((what, *at))
    }
}

impl Fleet {
    /// For the status of a policy. What is `known` there keeps its time, so that no drift of a clock causes a write.
    pub fn list_former_images(&self, key: &Key, known: &[FormerImage], now: Now) -> Vec<FormerImage> {
        let Some(entry) = self.policies.get(key).filter(|entry| entry.policy.escalation.rollout.is_some()) else {
            return Vec::new();
        };
        let releases = &entry.former_releases;
        let describe = |target: &TargetEntry| {
            let (replica, current) =
                (slot_of(&target.pod).into_owned(), &entry.policy.node_container(&target.pod)?.image);
            let image = releases.find_good_image(&target.pod, current, now.mono)?.clone();
            let age = SUSPECT_FOR.saturating_sub(releases.good_images.get(&replica)?.get(&image)?.since(now.mono));
            let until = Time(Timestamp::from_second(now.wall.0.saturating_sub_unsigned(age) / 1_000).ok()?);
            let listed = known.iter().find(|listed| listed.replica == replica && listed.image == image);
            Some(listed.cloned().unwrap_or(FormerImage { replica, image, until }))
        };
        entry.targets.values().filter_map(|target| describe(target)).take(MOST_LISTED).collect()
    }
}
