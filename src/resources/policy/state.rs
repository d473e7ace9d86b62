//! What the next process of Mainstay needs to continue where this one stops.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What Mainstay remembers across its restarts. It is not meant for other programs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct PolicyState {
    /// The format of `data`. A process that does not know it observes everything anew.
    pub version: i32,
    /// Unix milliseconds by the API server's clock.
    pub written_at: i64,
    /// Its replicas and their outages as JSON, at most 512 KiB. Times are milliseconds before `writtenAt`.
    pub data: String,
}

/// A packet, by the end of the channel that has sent it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct LatePacket {
    /// The name of the Network.
    pub network: String,
    /// With its port, as in `transfer/channel-0`.
    pub channel: String,
    /// Its sequence number.
    pub sequence: i64,
}
