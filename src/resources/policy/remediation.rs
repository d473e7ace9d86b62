//! The escalation: steps in a fixed order, least disruptive first.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Grow, Memory, Move, PortName, Resync, Rollout, Upgrade};
use crate::{Duration, WorkloadKind};

/// The steps that Mainstay may take, least disruptive first. An omitted step is skipped, except `page`.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Remediation {
    /// Keep the label `mainstay.dev/serving: "true"` on exactly one healthy pod, for the Service of relayers, oracles and
    /// validator clients. Only for `FullNode`.
    pub switch_upstream: Option<SwitchUpstream>,
    /// Take the pod out of its Services, and back in when it is healthy. Only for `FullNode` and `Sentry`, and only for pods
    /// with the label `mainstay.dev/in-rotation: "true"` in their template and a Service that selects by it, or with a
    /// readiness gate of that name.
    pub reroute: Option<Reroute>,
    /// Give a `CometBFT` node that has no peers, or gets no blocks, the addresses of healthy nodes. It needs `rpc.unsafe`.
    pub dial_peers: Option<DialPeers>,
    /// Ask Hermes to relay the packets that it has missed, before it is restarted for them. It needs Hermes' REST API.
    pub clear_packets: Option<ClearPackets>,
    /// Enlarge the volume that holds the chain before it is full. It needs the chart's `grow.enabled`.
    pub grow: Option<Grow>,
    /// Raise the memory limit after repeated memory kills. It needs the chart's `memory.enabled`.
    pub memory: Option<Memory>,
    /// Pull the image that the Network declares for an upgrade, and switch each pod to it after its own halt. Only for
    /// `FullNode`, `Sentry` and `Validator`. It needs the chart's `upgrade.enabled`.
    pub upgrade: Option<Upgrade>,
    /// Under `updateStrategy: OnDelete`, replace outdated pods one at a time, and stop at the first that fails.
    pub rollout: Option<Rollout>,
    /// Remove the pod, so that its controller recreates it.
    pub restart: Option<Restart>,
    /// Remove the pod from a lost or cordoned machine. Not for `Signer`; for `Validator` only with `sharedSlashingProtection`.
    /// It needs the chart's `move.enabled`.
    pub r#move: Option<Move>,
    /// Replace corrupt or hopelessly old data. For `FullNode`, `Sentry`, and a `Validator` whose signing state is kept. It
    /// needs the chart's `resync.enabled`.
    pub resync: Option<Resync>,
    /// Run a suspended `CronJob` of this namespace once, for example to resync or to restore a snapshot. Not for `Validator`
    /// and
    /// `Signer`.
    pub job: Option<Job>,
    /// Let another member of a `FailoverGroup` sign, when restarts are used up or cannot help. Only for `Validator` and
    /// `Signer`.
    pub failover: Option<Failover>,
    /// Scale a workload to zero and its standby to one, when a restart has not helped or is not possible. Only for `Relayer`,
    /// and for `Validator` with `sharedSlashingProtection`.
    pub standby: Option<Standby>,
    /// Alert an operator when no other step is left, or when a target does not work and no repair is under way. Every
    /// policy does, in every mode, unless it turns that off here.
    pub page: Option<Page>,
}

/// Take the pod out of its Services, and back in when it is healthy.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.stay) || !self.stay.matches('^[0-9]{1,6}(ms|s|m|h)$') || duration(self.stay) >= duration('5s')").message("stay: at least 5s").field_path(".stay"))]
pub struct Reroute {
    /// How long a ready pod may breach `preset/silent`, `preset/stalled` or `preset/behind` before it leaves its Services,
    /// if that is sooner than the rule fires. Not in mode `Approve`. Default: the preset's.
    pub after: Option<Duration>,
    /// How long the pod may recover out of rotation before the next step. Default: the preset's.
    pub within: Option<Duration>,
    /// Maximum number in one incident. Default: the preset's.
    #[schemars(range(min = 1, max = 10))]
    pub attempts: Option<i32>,
    /// Minimum time in rotation, and out of it. Default: the preset's.
    pub stay: Option<Duration>,
    /// Take out a target on another chain (severity `Quarantine`) even if it is the last ready pod of its Service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub quarantine_the_last: bool,
    /// Put the label `mainstay.dev/in-rotation` on targets that lack it. New pods should get it from their template or an
    /// admission policy, or they get no traffic while Mainstay is down. Only a policy that acts begins to label a workload.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub add_label: bool,
}

/// Remove the pod, so that its controller recreates it.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.within) || !self.within.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.within) >= duration('10s') && duration(self.within) <= duration('168h'))").message("within: between 10s and 168h").field_path(".within"))]
pub struct Restart {
    /// Time from the end of the old pod to a healthy target. If Mainstay gives the pod more than its own grace period, the
    /// difference counts against this, down to 5m. Default: the preset's.
    pub within: Option<Duration>,
    /// A shorter grace period, of 1s at least, for a pod that has accepted connections and given no answer for its wait, or for two
    /// minutes. Any other pod gets its full period, and so does a member of a failover group. Default: 5s where a kill loses nothing.
    pub grace_if_hung: Option<Duration>,
    /// Maximum number of restarts in one incident. Default: the preset's, which a replica gets back after some minutes of work.
    #[schemars(range(min = 1, max = 10))]
    pub attempts: Option<i32>,
    /// Restart again only if the node was healthy after the last restart. Default: true, unless `attempts` is set.
    pub only_if_helped: Option<bool>,
    /// If all full nodes stand while the references advance, restart one as a trial, and the others only if that has helped.
    /// Default: false.
    pub trial_if_all_stand: Option<bool>,
    /// Minimum time between two restarts of one replica. Default: the preset's, which ends after a few minutes of work.
    pub cooldown: Option<Duration>,
    /// How the cooldown grows with every restart of an incident. Default: the preset's.
    pub backoff: Option<Backoff>,
}

/// Run a suspended `CronJob` once, when restarts are used up or cannot help.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.within) || !self.within.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.within) >= duration('1m') && duration(self.within) <= duration('168h'))").message("within: between 1m and 168h").field_path(".within"))]
pub struct Job {
    /// Name of the `CronJob`. It must be suspended: Mainstay runs no other.
    #[schemars(length(min = 1, max = 52), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub cron_job: String,
    /// Time from the creation of the job to a healthy target. Default: 1h.
    pub within: Option<Duration>,
    /// Maximum number of jobs in one incident. Default: 1.
    #[schemars(range(min = 1, max = 5))]
    pub attempts: Option<i32>,
    /// Minimum time between two jobs for one replica. Default: 1h.
    pub cooldown: Option<Duration>,
    /// How the cooldown grows with every job of an incident. Default: twice as long each time, at most 4h.
    pub backoff: Option<Backoff>,
}

/// Let another member of a `FailoverGroup` sign, when restarts are used up or cannot help.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.within) || !self.within.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.within) >= duration('30s') && duration(self.within) <= duration('24h'))").message("within: between 30s and 24h: the previous signer needs ten seconds of it to seal its term").field_path(".within"))]
pub struct Failover {
    /// Name of the group, in this namespace.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub group: String,
    /// Fail over before a restart if another member is ready, and restart the former signer afterwards. The preset's
    /// budget is doubled for that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub first: bool,
    /// Time from the order to the takeover by another member. Default: 2m.
    pub within: Option<Duration>,
    /// Maximum number of failovers in one incident. Default: as many as the budget allows.
    #[schemars(range(min = 1, max = 5))]
    pub attempts: Option<i32>,
    /// Minimum time between two failovers away from one replica. Default: none.
    pub cooldown: Option<Duration>,
}

/// Keep the label `mainstay.dev/serving: "true"` on exactly one healthy pod.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SwitchUpstream {
    /// Sets of labels, the most wanted first. Pods that have none of them come last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "label_sets_schema")]
    pub prefer: Vec<BTreeMap<String, String>>,
    /// For how long a more wanted pod must be healthy, and the upstream must have served, before the first takes its place.
    /// Default: 1h.
    pub stay: Option<Duration>,
}

fn label_sets_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "array",
        "maxItems": 8,
        "items": {"type": "object", "maxProperties": 16, "additionalProperties": {"type": "string", "maxLength": 63}},
    })
}

/// Give a `CometBFT` node the addresses of healthy nodes.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DialPeers {
    /// The policy of those nodes, in this namespace and on this network, with the role `Sentry` or `FullNode`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub from: String,
    /// Their peer-to-peer port, by number or name. Default: 26656.
    pub port: Option<PortName>,
}

/// Ask Hermes to relay the packets that it has missed.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClearPackets {
    /// The port of its REST API, by number or name. Default: 3000.
    pub port: Option<PortName>,
}

/// Move a relayer's work between two workloads of this namespace, of which one has one replica and the other none. The
/// policy must select the pods of both.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Standby {
    /// The kind of both.
    #[serde(default)]
    pub kind: WorkloadKind,
    /// Name of the workload that usually runs.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub primary: String,
    /// Name of the one that takes over.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secondary: String,
    /// Go back to the primary when the secondary has been healthy for this long. Default: only when it fails.
    pub return_after: Option<Duration>,
}

/// How a cooldown grows.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Backoff {
    /// Each cooldown is the previous one times this factor.
    #[schemars(range(min = 1, max = 10))]
    pub factor: i32,
    /// Longest cooldown.
    pub max: Duration,
}

/// Alert an operator.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Page {
    /// `false`: no alert is sent about a single target. Default: true.
    pub enabled: Option<bool>,
}
