//! The releases with which the earlier pods of a replica have worked.

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};

use super::Replica;
use crate::{health::RECOVERY, pod::PodView, policy::Policy, signal::Mono};

/// For this long after a change of the image, a failure may be its fault.
const SUSPECT_FOR: Duration = Duration::from_hours(6);
/// For this long a change is named beside a fault that keeps returning.
const NAMED_FOR: Duration = Duration::from_hours(7 * 24);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// Of the node's container.
    pub image: String,
    /// Of its `StatefulSet`.
    pub revision: Option<String>,
}

#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Releases {
    /// The last one that has worked in an earlier pod, if the present pod has another.
    pub former: Option<Box<Release>>,
    /// Set when a pod ends or is stored: its own if it has worked, and whether it did so to the end.
    own: Option<Box<(Release, bool)>>,
    /// The images that have worked to the end of a pod, each with that time.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    good_images: BTreeMap<String, Mono>,
    /// The one that the replica has left last, and when.
    left: Option<Box<(Release, Mono)>>,
}

impl Release {
    fn of(policy: &Policy, pod: &PodView) -> Option<Self> {
        Some(Self { image: policy.node_container(pod)?.image.clone(), revision: pod.revision().map(Into::into) })
    }
}

impl Releases {
    /// Notes the pod that follows one which was last seen at `ended_at`. A pod that has never worked passes on what it knew.
    pub(super) fn begin_pod(&mut self, policy: &Policy, pod: &PodView, ended_at: Mono, now: Mono) {
        self.good_images.retain(|_, at| now.time_since(*at) < SUSPECT_FOR);
        if let Some((release, has_worked_to_the_end)) = self.own.take().map(|own| *own) {
            self.good_images.extend(has_worked_to_the_end.then(|| (release.image.clone(), ended_at)));
            self.former = Some(Box::new(release));
        }
        self.former.take_if(|former| Release::of(policy, pod).is_none_or(|own| own == **former));
        if let Some(former) =
            self.former.as_deref().filter(|of| self.left.as_ref().is_none_or(|left| left.0 != **of))
        {
            self.left = Some(Box::new((former.clone(), now)));
        }
    }
}

impl Replica {
    pub(super) fn note_own_release(&mut self, policy: &Policy, now: Mono) {
        let has_worked = self.healthy_at > Mono(0) && !self.awaits_first_block(policy);
        let release = Release::of(policy, &self.pod).filter(|_| has_worked);
        self.past.releases.own = release.map(|release| Box::new((release, now.since(self.healthy_at) < RECOVERY)));
    }

    /// The last other image with which it has worked, and until when, if that is not long ago.
    pub fn find_good_image(&self, policy: &Policy, now: Mono) -> Option<(&String, Mono)> {
        let mut images = self.past.releases.good_images.iter().peekable();
        let own = images.peek().and_then(|_| policy.node_container(&self.pod))?;
        let others = images.filter(|(image, at)| **image != own.image && now.time_since(**at) < SUSPECT_FOR);
        others.max_by_key(|(_, at)| **at).map(|(image, at)| (image, *at))
    }

    /// With its time.
    pub fn describe_last_change(&self, policy: &Policy, now: Mono) -> Option<(String, Mono)> {
        let (former, at) = self.past.releases.left.as_deref().filter(|(_, at)| now.time_since(*at) < NAMED_FOR)?;
        let what = match (Release::of(policy, &self.pod)?, &former.revision) {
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
