//! What the next process of Mainstay needs to continue where this one stops. Each time in it is the number of milliseconds
//! before `writtenAt`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// What Mainstay remembers across its restarts. It is not meant for other programs. Times are milliseconds before `writtenAt`.
#[skip_serializing_none]
#[serde_with::apply(Vec => #[serde(skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct PolicyHistory {
    /// Unix milliseconds by the API server's clock.
    pub written_at: i64,
    /// Since when the policy has been watched.
    pub watched_since: i64,
    /// Those with something to remember, at most 256. The others were healthy.
    pub replicas: Vec<StoredReplica>,
    /// The open outages with their pages, at most 256.
    pub outages: Vec<StoredOutage>,
    /// Since when no pod has worked.
    pub idle_since: Option<i64>,
    /// Since when the policy has had no pod.
    pub empty_since: Option<i64>,
    /// The last height after which the network needed unusually long for a block.
    pub slow_block_after: Option<i64>,
    /// The replicas that the condition `Recurring` names.
    pub recurring: Vec<String>,
    /// The late packet that has waited longest for a relayer.
    pub late_packet: Option<LatePacket>,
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

/// The past of one replica.
#[skip_serializing_none]
#[serde_with::apply(Vec => #[serde(skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredReplica {
    /// As in `spec.target.slot` of a remediation.
    pub replica: String,
    /// Its times without work.
    pub losses: Vec<StoredLosses>,
    /// The start and the end of its last two periods of work, the newest first.
    pub work: Vec<i64>,
    /// The key that it signs with.
    pub key: Option<StoredKey>,
    /// Whether it is a validator client that has stopped attesting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub idle_client: bool,
    /// Its last two kills for lack of memory, in Unix milliseconds.
    pub memory_kills: Vec<i64>,
    /// Its pod, if it had one.
    pub pod: Option<StoredPod>,
}

/// The times of one kind in which a replica has not worked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredLosses {
    /// `Answers`, `Blocks`, `Lag`, `Signatures` or `Other`.
    pub loss: String,
    /// `Proven`, `Symptom`, `Unproven` or `Unobserved`.
    pub proof: String,
    /// The start and the end of each.
    pub spans: Vec<i64>,
}

/// The key of a validator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredKey {
    /// Its address, or the identity of a Solana validator.
    pub address: String,
    /// The blocks that it has missed alone since its last signature.
    pub missed_blocks: i64,
    /// Their milliseconds.
    pub missed_for: i64,
    /// How many validators were absent at its last signature.
    pub usually_absent: i64,
}

/// What holds only for one pod. Most of it ends when a container restarts.
#[skip_serializing_none]
#[serde_with::apply(
    Vec => #[serde(skip_serializing_if = "Vec::is_empty")],
    bool => #[serde(skip_serializing_if = "std::ops::Not::not")],
)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct StoredPod {
    /// Its uid.
    pub uid: String,
    /// The restarts of its containers.
    pub restarts: i64,
    /// Since when it has been watched.
    pub since: i64,
    /// The seconds from its start to its first work, if they make its wait longer.
    pub start_took: Option<i64>,
    /// Its last crashes.
    pub crashes: Vec<i64>,
    /// Its last answer.
    pub answered_at: Option<i64>,
    /// Whether it had a recent block then.
    pub had_recent_block: bool,
    /// Whether it has ever done its work.
    pub has_worked: bool,
    /// Whether its newest period of work still lasted.
    pub works: bool,
    /// Whether it has been seen to start.
    pub saw_start: bool,
    /// When its port was last closed in that start.
    pub closed_at: Option<i64>,
    /// Its head, unless that kept up with the network.
    pub head: Option<StoredHead>,
    /// The rules that it breaches, beside those that `losses` stands for.
    pub breaches: Vec<StoredBreach>,
    /// The counters of its work, if one of them stands.
    pub counters: Vec<StoredCounter>,
    /// Its ages that Mainstay measures itself, such as `last_signed_age`.
    pub ages: Vec<StoredAge>,
}

/// The head of a node beside that of its network.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredHead {
    /// Its last height.
    pub height: i64,
    /// Its lag when it reached that.
    pub last: StoredLag,
    /// Its lags in the last minutes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lags: Vec<StoredLag>,
    /// The lag with which it began to lose ground.
    pub loses_from: Option<StoredLag>,
    /// Since when the network has had a block that it lacks.
    pub overtaken_at: Option<i64>,
    /// Since when its blocks have been old when it got them.
    pub far_behind_since: Option<i64>,
}

/// How far a node was behind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredLag {
    /// The lag.
    pub blocks: i64,
    /// Its time.
    pub at: i64,
}

/// A breach of a rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredBreach {
    /// The name of the rule.
    pub rule: String,
    /// Its start.
    pub since: i64,
    /// The milliseconds in which it was observed.
    pub lasted: i64,
}

/// A counter of signatures.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredCounter {
    /// Its value, if it had to rise.
    pub count: Option<i64>,
    /// The milliseconds for which it had not.
    pub pause: i64,
}

/// The time since a pod last did a part of its work.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct StoredAge {
    /// The name of the signal.
    pub signal: String,
    /// Its value in milliseconds.
    pub age: i64,
    /// The counter of that work, if there is one. While it stays the same, the age has gone on growing.
    pub count: Option<i64>,
}

/// The outage of one replica, which owns its page.
#[skip_serializing_none]
#[serde_with::apply(bool => #[serde(skip_serializing_if = "std::ops::Not::not")])]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct StoredOutage {
    /// As in `spec.target.slot` of a remediation.
    pub replica: String,
    /// The pod that its page names.
    pub pod: String,
    /// The id of its incident.
    pub incident: String,
    /// Its start.
    pub since: i64,
    /// The start that a person is shown.
    pub fault_since: i64,
    /// `Failing`, `Working`, `Absent` or `Missing`.
    pub state: String,
    /// Since when it has worked, or not worked.
    pub state_since: i64,
    /// Its cause.
    pub cause: String,
    /// The evidence for the cause.
    pub evidence: String,
    /// In place of the usual advice.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub advice: String,
    /// Whether the cause needs a person.
    pub lasting: bool,
    /// Whether the cause is a guess.
    pub guess: bool,
    /// Whether the pod may have a signing key.
    pub may_sign: bool,
    /// `Notice`, `Own`, `OfStep` or `Shared`; missing while none is due.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub page: String,
    /// The name of that step, or the end of the key of that shared page.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub page_of: String,
    /// When the page of a network or of another policy last covered it.
    pub covered_at: Option<i64>,
    /// Whether it works in between.
    pub intermittent: bool,
    /// `Crashes` or `Failures`, if one pod has these again and again.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub repeats: String,
    /// The uid of that pod.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub repeats_in: String,
    /// When an init container was last seen running.
    pub initialised_at: Option<i64>,
}
