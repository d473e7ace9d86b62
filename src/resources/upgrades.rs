//! The upgrades that the owner of a network declares, and the actions that change the release of a pod.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::{Duration, RestartMethod};

/// Begins the name of the ephemeral container by which a kubelet pulls an image ahead.
pub const PULL_CONTAINER: &str = "mainstay-pull-";

/// The image for an upgrade, its height or time, or both. Each client of a network has an entry of its own.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[x_kube(validation = Rule::new("!has(self.height) || !has(self.time)").message("write height or time, not both"))]
#[x_kube(validation = Rule::new("has(self.image) || has(self.height) || has(self.time)").message("write an image, a height or a time"))]
pub struct DeclaredUpgrade {
    /// Its name; the one in the chain's plan, if there is a plan.
    #[schemars(length(min = 1, max = 128))]
    pub name: String,
    /// The image for pods that run another one of the same repository. A digest is safer than a tag.
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^[A-Za-z0-9][-A-Za-z0-9._:/@]*$"))]
    pub image: Option<String>,
    /// The repository that the pods run now, if `image` is of another.
    #[schemars(length(min = 1, max = 512))]
    pub replaces: Option<String>,
    /// The first block or slot that needs the new release, if the chain's plan cannot be read.
    #[schemars(range(min = 1))]
    pub height: Option<i64>,
    /// When it activates, such as `2027-03-01T12:00:00Z`.
    #[schemars(extend("maxLength" = 64))]
    pub time: Option<Time>,
}

/// Parameters of a pull ahead of an upgrade, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct PullAction {
    /// The image that the pod's machine pulls.
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
    /// Time until the machine has it.
    pub within: Duration,
}

/// Parameters of a change of a pod's image, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct ImageAction {
    /// The name of the upgrade; for a rollback, the revision of the `StatefulSet` that has failed.
    #[schemars(length(min = 1, max = 253))]
    pub release: String,
    /// The image in the pod's template. A later pod that begins with it is changed too.
    #[schemars(length(min = 1, max = 512))]
    pub template: String,
    /// Every container and init container with this image is changed.
    #[schemars(length(min = 1, max = 512))]
    pub from: String,
    /// The new image.
    #[schemars(length(min = 1, max = 512))]
    pub to: String,
    /// Time from the change to a healthy target.
    pub within: Duration,
    /// How long the target must be healthy without interruption.
    pub clear: Duration,
}

/// Parameters of the replacement of one pod in a rollout, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct RolloutAction {
    /// The revision of the `StatefulSet` that the next pod has.
    #[schemars(length(min = 1, max = 253))]
    pub revision: String,
    /// The image of the node before.
    #[schemars(length(max = 512))]
    pub from: String,
    /// Its image in that revision.
    #[schemars(length(max = 512))]
    pub to: String,
    /// How the pod is removed.
    pub method: RestartMethod,
    /// Time from the removal of the pod to a healthy target.
    pub within: Duration,
    /// How long the new pod must be healthy without interruption.
    pub clear: Duration,
}
