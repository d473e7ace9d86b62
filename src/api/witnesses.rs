//! The independent parties that observe a network from outside.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Parties that run `mainstay witness`, and what they observe besides the chain.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
pub struct Witnesses {
    /// Each has one vote. Of at least three, more than half can block steps and raise an alert, never cause a step.
    #[schemars(length(min = 1, max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub parties: Vec<WitnessParty>,
    /// Public RPC addresses of nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 8, max = 256)))]
    pub endpoints: Vec<String>,
    /// Public addresses of the path `/heartbeat` of Mainstay installations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 8, max = 256)))]
    pub heartbeats: Vec<String>,
}

/// One party.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct WitnessParty {
    /// Its name, unique in the network.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Address of its file of statements.
    #[schemars(length(min = 8, max = 256))]
    pub url: String,
    /// Its Ed25519 public key in hexadecimal digits; two while it changes its key.
    #[schemars(length(min = 1, max = 2), inner(length(min = 64, max = 64)))]
    pub keys: Vec<String>,
}
