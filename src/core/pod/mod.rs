//! PURE. What Kubernetes shows of a pod.

mod details;
mod json;
pub mod label_admission;
mod pinned_images;
mod probe;
pub mod readiness;
mod rotation;
mod signing_state;
mod standby;
mod unread_settings;
mod view;

pub use details::{ContainerView, PodDetails, PullState, is_labelled_as_signer, is_pull_failure};
pub(crate) use json::DEFAULT_GRACE;
pub use pinned_images::{PinnedImage, PinnedImages, respell_image};
pub use readiness::Gate;
pub use rotation::{Place, Rotation, ServiceFacts, Services, Switch};
pub use standby::{belongs_to, find_direction, is_replica_of, replica_of};
pub use view::{Owner, PodView, Replica};
