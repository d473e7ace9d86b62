//! The steps that give pods another release.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Duration;

/// Switch a pod to the image that the Network declares for an upgrade, once the pod has stopped at that upgrade.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Upgrade {
    /// Whether one full node or standby keeps its old release and data until the others have passed. Default: true.
    pub hold_back: Option<bool>,
    /// In mode `Approve`, the images that need no further approval. Changing this needs the verb `approve`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 1, max = 512)))]
    pub approved: Vec<String>,
    /// Time from the switch to a node that works again. Default: 2h.
    pub within: Option<Duration>,
}

/// Replace the pods of a `StatefulSet` with `updateStrategy: OnDelete` one at a time, when its template has changed.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rollout {
    /// For how long a new pod must work before the next is replaced. Default: 10m.
    pub soak: Option<Duration>,
    /// Time from the removal of a pod to a healthy replacement. Default: 30m.
    pub within: Option<Duration>,
    /// The former images that can read the data of their successors: a pod that fails gets such an image back. A `*` at the
    /// end stands for any text. It needs the chart's `upgrade.enabled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 2, max = 512)))]
    pub rollback_to: Vec<String>,
}
