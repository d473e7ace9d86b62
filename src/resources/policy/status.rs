//! Status of a policy. It is for display, except for what a new process cannot observe again: `state`, `learnedPorts`, `signers`,
//! `expectedDuties`, `replicas` and the ages of the conditions.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// Observed state of the targets, written by the leader on changes.
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeHealthPolicyStatus {
    /// The generation of the spec that this status describes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Number of targets in each health state.
    #[serde(default)]
    pub counts: Counts,
    /// The targets that are not healthy, at most 32.
    pub targets: Vec<TargetStatus>,
    /// The replicas that have not worked for a minute or have an alert, at most 32.
    pub outages: Vec<OutageStatus>,
    /// What is wrong now, the most urgent first, at most 16.
    pub incidents: Vec<crate::IncidentStatus>,
    /// The last 20 incidents about which a person was paged, oldest first.
    pub paged_incidents: Vec<crate::PagedIncident>,
    /// Whether a pod that failed now would be restarted, re-routed, failed over and paged, as far as its role allows these.
    pub protection: Vec<Protection>,
    /// How long its pods may do no work before they are restarted, and why; at most 8 entries for each kind of failure.
    pub waits: Vec<RestartWait>,
    /// Whether a target has ever answered on the ports that the policy has now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub answered_before: bool,
    /// The ports of sources that name none, where they are not the usual ones.
    pub learned_ports: Vec<LearnedPort>,
    /// The replicas that have ever shown voting power, validator keys or membership in a failover group. They are never moved
    /// or resynced. `*` stands for all, if there are more than 256.
    pub signers: Vec<String>,
    /// The validators that have had duties, and are down without them; at most 256.
    pub expected_duties: Vec<ExpectedDuty>,
    /// What `move` and `resync` have to know of a node that is down, for at most 256 replicas. A policy without these steps
    /// lists only those that have failed.
    pub replicas: Vec<ReplicaRecord>,
    /// For `rollout.rollbackTo`, the images that replicas have left within 6 hours; at most 256.
    pub former_images: Vec<FormerImage>,
    /// What Mainstay remembers across its restarts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<super::PolicyState>,
    /// What release 0.5.0 remembered. It is read once, and replaced by `state`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "crate::failover::any_object")]
    pub history: Option<serde_json::Value>,
    /// `Ready`, `Healthy`, `Acting`, `Down`, `Limited`, `TelemetryLost`, `Paused`, `Conflict`, `StormActive`, `SinksReady`,
    /// `Invalid`, `DiskWatched`; while they are true, `PortMismatch`, `RepairBlocked`, `AheadOfTemplate`,
    /// `VolumesLeft`, `RunningOut`, `Recurring`, `Forecast` and `Anomalous`.
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
}

/// Whether one step would happen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Protection {
    /// `restart`, `reroute`, `failover`, `standby` or `page`.
    pub step: String,
    /// Whether it would, for some pods and faults at least.
    pub happens: bool,
    /// The one change that would let it happen, or happen for the other pods and faults too.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub change: String,
    /// For `reroute`: whether a pod with the label `mainstay.dev/proxy-of` is ready, which closes open connections.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_proxy: bool,
}

/// The time for which some pods may fail in one way before they are restarted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestartWait {
    /// `Hang` or `NoAttestations`.
    pub failure: String,
    /// The wait.
    pub seconds: i32,
    /// Why it is that long.
    pub reason: String,
    /// At most 16. Without any, it is about all pods that no other entry names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pods: Vec<String>,
}

/// A full node or sentry that has answered.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaRecord {
    /// The name of its pods.
    pub name: String,
    /// Whether its earliest block is the first of the chain. Missing if it has not reported one.
    pub has_first_block: Option<bool>,
    /// When it last worked. While it does, this is written every five minutes.
    pub worked_at: Option<Time>,
    /// The image that its container ran then.
    pub image: Option<String>,
    /// The revision of its `StatefulSet` that it had then.
    pub revision: Option<String>,
    /// Whether it has failed since with that revision, so that a later one is not the cause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed: bool,
}

/// An image with which a replica worked to the end.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FormerImage {
    /// The replica, as in `spec.target.slot` of a remediation.
    pub replica: String,
    /// That of the node's container.
    pub image: String,
    /// When its last pod with that image ended.
    pub until: Time,
}

/// A validator that has had duties.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ExpectedDuty {
    /// The replica, as in `spec.target.slot` of a remediation.
    pub replica: String,
    /// The address of its key, if its software names one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub key: String,
    /// Whether it lacked them when it last answered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lost: bool,
}

/// The port at which a source was found to answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LearnedPort {
    /// Name of the source.
    pub source: String,
    /// A container port of the targets.
    pub port: super::PortName,
}

/// Number of targets in each health state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Counts {
    /// All targets.
    #[serde(default)]
    pub targets: i32,
    /// Targets whose critical rules are all evaluated, and none is breached.
    #[serde(default)]
    pub healthy: i32,
    /// Targets with a breached critical rule that does not fire yet.
    #[serde(default)]
    pub suspect: i32,
    /// Targets with a firing critical rule.
    #[serde(default)]
    pub unhealthy: i32,
    /// Targets with a critical rule that cannot be evaluated.
    #[serde(default)]
    pub unknown: i32,
    /// Targets with a remediation in progress.
    #[serde(default)]
    pub acting: i32,
}

/// A target that is not healthy.
#[skip_serializing_none]
#[serde_with::apply(String => #[serde(default, skip_serializing_if = "String::is_empty")])]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetStatus {
    /// The pod's name.
    #[serde_with(skip_apply)]
    pub pod: String,
    /// Why it does not work, such as `Hung`, `DiskFull` or `UpgradeNeeded`.
    pub cause: String,
    /// The evidence for the cause, in plain words.
    pub cause_message: String,
    /// What a person can do about the cause.
    pub advice: String,
    /// Its health state.
    #[serde_with(skip_apply)]
    pub verdict: String,
    /// Start of this health state.
    pub since: Option<Time>,
    /// The evidence for the health state.
    pub evidence: String,
    /// The next step, such as `restart` or `page`.
    pub next: String,
    /// The guard that blocks the next step.
    pub guard: String,
    /// Why it blocks the step.
    pub guard_message: String,
    /// When it stops blocking the step, if known.
    pub until: Option<Time>,
    /// Every guard that blocks the next step, in the order of evaluation; all others of that step pass.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub holding: Vec<HeldGuard>,
    /// What its present fault has cost.
    pub lost_time: Option<LostTime>,
    /// Whether it is a sequencer that was not active when it last answered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stopped_sequencer: bool,
}

/// The time in which a pod was seen not to work.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LostTime {
    /// Its sum.
    pub seconds: i32,
    /// The last observation.
    pub until: Time,
}

/// A replica that does not work, whatever happens to its pods. It ends after a minute of work.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OutageStatus {
    /// The replica, as in `spec.target.slot` of a remediation.
    pub replica: String,
    /// Its pod, which may be gone.
    pub pod: String,
    /// Why it does not work.
    pub cause: String,
    /// When it stopped working.
    pub since: Time,
    /// The severity of its own alert, `page` or `notify`, while it has one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub alert: String,
    /// The id of its incident.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub incident: String,
    /// The end of the key of a page that it shares with other replicas.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub shared_page: String,
    /// Whether it works in between.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub intermittent: bool,
}

/// A guard that blocks a step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HeldGuard {
    /// Its name.
    pub guard: String,
    /// Why it blocks the step.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// When it stops blocking the step, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Time>,
}

impl TargetStatus {
    /// The value of `next` while a remediation is in progress.
    pub const UNDER_WAY: &str = "under way";
    /// The same while it waits for approval.
    pub const AWAITS_APPROVAL: &str = "an answer to its approval request";
}
