//! What the targets of a policy need to do their work.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The pods of another policy, without which a target cannot work.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Need {
    /// Name of that policy, in this namespace.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub policy: String,
    /// Which of its pods a target uses.
    #[serde(default, rename = "match")]
    pub matching: Matching,
}

/// Which pods of a needed policy a target uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Matching {
    /// Any that works, as with sentries.
    #[default]
    Any,
    /// The one whose name ends in the same number.
    SameOrdinal,
    /// Another container of its own pod. Both policies may then act on that pod.
    SamePod,
    /// The one with the label `mainstay.dev/serving: "true"`.
    Serving,
}
