//! What is followed of the governance of a Cosmos SDK chain.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Proposals and slashing parameters are read from the `rest` addresses of the references.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Governance {
    /// Accounts whose votes are expected, such as `cosmos1…`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 1, max = 128)))]
    pub voters: Vec<String>,
    /// The images that nodes need for upgrades. `spec.declaredUpgrades` does the same for every family.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub images: Vec<UpgradeImage>,
}

/// An image with which a node passes an upgrade.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct UpgradeImage {
    /// The name of the upgrade in the chain's plan.
    #[schemars(length(min = 1, max = 128))]
    pub upgrade: String,
    /// As in a container or init container of the pod.
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
}
