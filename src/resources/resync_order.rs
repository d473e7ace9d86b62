//! What the operator and the init container `mainstay prepare` say to each other.

use serde::{Deserialize, Serialize};

/// The `ConfigMap` of a namespace that has an order under the name of each pod whose data are to be replaced.
pub const RESYNC_ORDERS: &str = "mainstay-resync";
/// The name of the init container.
pub const PREPARE_CONTAINER: &str = "mainstay-prepare";
/// The method that needs no command of the owner.
pub const RESET: &str = "reset";

/// What to do at the next start of a pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResyncOrder {
    /// Uid of the remediation. An order is carried out once.
    pub id: String,
    /// [`RESET`], or the name of a command of the init container.
    pub method: String,
    /// It is not begun after this time (Unix seconds).
    pub expires: i64,
    pub keep_old_seconds: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusted_block: Option<TrustedBlock>,
}

/// A recent block of a `CometBFT` chain, from which state sync verifies a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TrustedBlock {
    pub height: u64,
    pub hash: String,
    /// The RPC addresses of healthy pods.
    pub servers: Vec<String>,
}

/// The termination message of the init container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResyncReport {
    /// That of the order.
    pub id: String,
    /// Why the data were not replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}
