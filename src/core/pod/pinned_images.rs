//! The restart of a container within its pod. Kubernetes has no request for that, but the kubelet restarts a container whose
//! image is spelled differently (1.33, `HashContainer`). So Mainstay pins the image to the digest that it runs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::policy::upgrade::image;

/// The annotation `mainstay.dev/pinned-images`, by container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinnedImages(pub BTreeMap<String, PinnedImage>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinnedImage {
    pub original: String,
    pub pinned: String,
    /// Its uid. One remediation restarts a container once.
    pub remediation: String,
    /// The container's count before.
    pub restarts: u64,
}

impl PinnedImages {
    pub fn parse(annotation: Option<&str>) -> Self {
        annotation.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    /// The image as it was spelled before: a restart is no change of release.
    pub fn unpin<'a>(&'a self, container: &str, image: &'a str) -> &'a str {
        self.0.get(container).filter(|pin| pin.pinned == image).map_or(image, |pin| &pin.original)
    }

    /// The remediation that has last restarted the container, once the kubelet has done so.
    pub(super) fn find_restart(&self, container: &str, restarts: u64) -> Option<&str> {
        self.0.get(container).filter(|pin| restarts > pin.restarts).map(|pin| pin.remediation.as_str())
    }
}

/// Another name for what the container runs. `None` if the runtime knows no digest in that repository, as for an image from an
/// archive: the kubelet would stop the container, and find nothing to start.
pub fn respell_image(current: &str, image_id: &str) -> Option<String> {
    // cri-dockerd puts a scheme before it.
    let (known_as, digest) = image_id.rsplit("://").next()?.split_once('@')?;
    let (name, tag) = image::split(current);
    let tagged = format!("{name}:{}@{digest}", if tag.is_empty() { "pinned" } else { tag });
    let other = if tagged == current { format!("{name}@{digest}") } else { tagged };
    (image::repository(known_as) == image::repository(current)).then_some(other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_can_be_respelled_again_and_again_if_its_repository_has_the_digest() {
        let respell = |image: &String| respell_image(image, "docker.io/library/geth@sha256:0a");
        let all: Vec<_> = std::iter::successors(Some("geth:v1".to_owned()), respell).skip(1).take(4).collect();
        assert_eq!(all, ["geth:v1@sha256:0a", "geth@sha256:0a", "geth:pinned@sha256:0a", "geth@sha256:0a"]);
        for id in ["", "sha256:0a", "docker.io/library/import-2027-01-01@sha256:0a"] {
            assert_eq!(respell_image("geth:v1", id), None);
        }
    }
}
