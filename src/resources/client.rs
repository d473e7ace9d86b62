//! The software of a node or a signer, as data: how it is asked, how it starts, and what shows its work.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::{Duration, policy::SignalSource};

/// A shipped client by its name, with the fields that differ; or all of your own client.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientSpec {
    /// Such as `bitcoin`, `near` or `horcrux`. A client with `requests` of its own takes nothing from a shipped one.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Names of its program, or words in the name of its image, by which `discover` finds it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 2, max = 63)))]
    pub programs: Vec<String>,
    /// The usual port of its API.
    #[schemars(range(min = 1))]
    pub port: Option<u16>,
    /// Where requests without a `path` go. The address of a reference includes it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 256))]
    pub api_path: String,
    /// The usual port of its metrics. Default: `port`.
    #[schemars(range(min = 1))]
    pub metrics_port: Option<u16>,
    /// Default: `/metrics`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 256))]
    pub metrics_path: String,
    /// What nodes and references are asked, in this order. The first reads `head`. They are sent in every mode: name only
    /// requests that change nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 6))]
    pub requests: Vec<ClientRequest>,
    /// Parts of the errors that it answers with while it starts, as `mainstay probe` prints them. Such a node is not restarted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 8, max = 100)))]
    pub starting: Vec<String>,
    /// How long its start usually takes at most. Default: the preset's.
    pub warm_up: Option<Duration>,
    /// The time that it needs to end without damage to its data.
    pub grace: Option<Duration>,
    /// What its restart costs, and so how long a hang may last: `Low` 20s, `Medium` 1m (a validator: 45s), `High` 3m.
    /// Default: that of the
    /// software that the policy's sources read, or else `High`.
    pub restart_cost: Option<RestartCost>,
    /// The `blockTime` of a Network that has none.
    pub block_time: Option<Duration>,
    /// The `blocks` of a Network that has none.
    pub blocks: Option<BlockTiming>,
    /// Hashes are compared this many blocks below the head, where honest nodes no longer differ. Default: 64.
    pub final_after: Option<u16>,
    /// The metrics that show the work of a validator or a signer.
    pub work: Option<ClientWork>,
}

/// What a restart costs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum RestartCost {
    /// It starts within seconds, and has no database of a chain.
    Low,
    /// It starts quickly, and has a database that may pause.
    Medium,
    /// It is slow or costly to start.
    High,
}

/// When a chain makes blocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum BlockTiming {
    /// About every `blockTime`.
    #[default]
    Regular,
    /// Every `blockTime` on average, as with proof of work. A halt takes at least twenty of them.
    Random,
    /// Only for transactions. No pause is a halt, unless `stalledAfter` differs from its default.
    OnDemand,
}

/// A GET, a JSON-RPC call or a POST. In `path`, `params` and `body`, `{height}` and `{hexHeight}` stand for the compared height
/// in a request with `hash`, and else for the head.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientRequest {
    /// Below the port of a node, and below the address of a reference. Default: `apiPath`.
    #[schemars(length(max = 256))]
    pub path: Option<String>,
    /// A JSON-RPC method. Pointers then begin with `/result`.
    #[schemars(length(min = 1, max = 128))]
    pub method: Option<String>,
    /// The parameters of the method: a JSON list or object in a string. Default: `"[]"`.
    #[schemars(length(max = 1024))]
    pub params: Option<String>,
    /// JSON in a string, for a POST that is no JSON-RPC call.
    #[schemars(length(max = 1024))]
    pub body: Option<String>,
    /// Whether the pointers name headers of the answer, in lower case, instead of parts of its body.
    pub in_headers: Option<bool>,
    /// The signals in the answer, each with a pointer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub signals: Vec<SignalSource>,
    /// A JSON pointer to the chain id.
    #[schemars(length(max = 200))]
    pub chain_id: Option<String>,
    /// A JSON pointer to the hash of the block at `{height}`.
    #[schemars(length(max = 200))]
    pub hash: Option<String>,
}

/// Metrics are named as in `votes_total{kind="own"}`. `or` joins several, and their series are added up; `== 2` counts those
/// with that value; a label's value without quotes is that of another label.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientWork {
    /// Each of them has to rise.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4))]
    pub counters: Vec<WorkCounter>,
    /// The longest ordinary pause of a counter; 10s to 6h. Default: 15s, or three blocks.
    pub within: Option<Duration>,
    /// What the first rise after a start may take in addition; at most 6h.
    pub start_delay: Option<Duration>,
    /// Whether validators leave and join the active set in turn, so that this is no reason to page.
    pub rotates: Option<bool>,
    /// Its head, for a validator without an API.
    #[schemars(length(max = 400))]
    pub head: Option<String>,
    /// Above 0 while its beacon node fails.
    #[schemars(length(max = 400))]
    pub beacon_node_fails: Option<String>,
    /// Above 0 while it waits for something else that a restart cannot give it.
    #[schemars(length(max = 400))]
    pub unready: Option<String>,
    /// For a member of a quorum.
    pub quorum: Option<QuorumMetrics>,
}

/// This must rise while that is set.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkCounter {
    /// A count of its own signatures.
    #[schemars(length(max = 400))]
    pub rises: Option<String>,
    /// Instead of `rises`: the seconds since the last one.
    #[schemars(length(max = 400))]
    pub age: Option<String>,
    /// Above 0 while it has duties. Default: from its first signature on.
    #[schemars(length(max = 400))]
    pub r#while: Option<String>,
    /// A pause counts only while this rises too, besides the head of the chain.
    #[schemars(length(max = 400))]
    pub with: Option<String>,
}

/// What a member reports of its quorum; `{}` if nothing.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuorumMetrics {
    /// The number of members that a signature needs.
    #[schemars(length(max = 400))]
    pub threshold: Option<String>,
    /// The seconds since the whole quorum last signed. It is enough if one member knows that.
    #[schemars(length(max = 400))]
    pub signature_age: Option<String>,
    /// Metrics with a series for each member. One takes part if all of them are above 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4), inner(length(max = 400)))]
    pub members: Vec<String>,
    /// The label of these series that names the member.
    #[schemars(length(max = 63))]
    pub member_label: Option<String>,
    /// The one that names the member which is asked.
    #[schemars(length(max = 63))]
    pub own_label: Option<String>,
}
