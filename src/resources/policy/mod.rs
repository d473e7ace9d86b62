//! `NodeHealthPolicy`: when a set of nodes is healthy, and what Mainstay may do otherwise.

mod forecast;
mod guard;
mod needs;
mod releases;
mod remediation;
mod repairs;
mod rules;
mod signals;
mod state;
mod status;
mod telemetry;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

pub use forecast::{Anomalies, Forecast, Level};
pub use guard::{Approvals, Budget, DutyGuard, Guard, ProgressGuard, QuorumGuard, Schedule, Storm, Window};
pub use needs::{Matching, Need};
pub use releases::{Rollout, Upgrade};
pub use remediation::*;
pub use repairs::{DataSource, Grow, LogLine, Memory, Move, Resync, ResyncCause, SnapshotSource};
pub use rules::{Absent, Breaching, Clear, Diverged, HealthRule, Severity, Stalled};
pub use signals::{Combine, PRESET_RULES, SIGNAL_NAMES, SignalName, SignalSource, TIME_SIGNALS, ValueUnit};
pub use state::{LatePacket, PolicyState};
pub use status::{
    Counts, ExpectedDuty, FormerImage, HeldGuard, LearnedPort, LostTime, NodeHealthPolicyStatus, OutageStatus,
    Protection, ReplicaRecord, RestartWait, TargetStatus,
};
pub use telemetry::{
    CometBftSource, Exporter, FeedSource, HttpJsonSource, IbcChain, IbcSource, PortName, PortSource,
    PrometheusSource, ScrapeSource, SolanaSource, TelemetrySource, WalletSource,
};

/// Texts that CEL's `duration()` parses without an error. The rule of `Duration` is stricter.
const TIME: &str = "^[0-9]{1,6}(ms|s|m|h)$";

/// When a set of pods is healthy, and what Mainstay may do when one is not.
#[skip_serializing_none]
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "NodeHealthPolicy",
    plural = "nodehealthpolicies",
    shortname = "nhp",
    category = "mainstay",
    namespaced,
    doc = "Defines when a set of blockchain nodes is healthy, and what Mainstay may do when one is not.",
    status = "NodeHealthPolicyStatus",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Network", type_ = "string", json_path = ".spec.network"),
    printcolumn(name = "Role", type_ = "string", json_path = ".spec.role"),
    printcolumn(name = "Mode", type_ = "string", json_path = ".spec.mode"),
    printcolumn(name = "Targets", type_ = "integer", json_path = ".status.counts.targets"),
    printcolumn(name = "Healthy", type_ = "integer", json_path = ".status.counts.healthy"),
    printcolumn(name = "Unhealthy", type_ = "integer", json_path = ".status.counts.unhealthy"),
    printcolumn(name = "Acting", type_ = "integer", json_path = ".status.counts.acting"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.joins) || size(self.joins) == 0 || self.role in ['Relayer', 'Oracle']").message("joins is for the roles Relayer and Oracle: a node belongs to one network").field_path(".joins"))]
#[x_kube(validation = Rule::new("!has(self.remediation) || !has(self.remediation.reroute) || self.role in ['FullNode', 'Sentry']").message("reroute is for the roles FullNode and Sentry: a Service cannot choose between pods of other roles; to re-route the nodes that a relayer or an oracle uses, write it in the policy of those nodes").field_path(".remediation"))]
#[x_kube(validation = Rule::new("!has(self.remediation) || !has(self.remediation.job) || !(self.role in ['Validator', 'Signer'])").message("job is not for the roles Validator and Signer: a job that restores older data could restore an older signing state, which leads to double signing").field_path(".remediation"))]
#[x_kube(validation = Rule::new("!has(self.remediation) || !has(self.remediation.failover) || self.role in ['Validator', 'Signer']").message("failover is for the roles Validator and Signer: other roles have no key that only one pod may use; leave it out, their pods are re-routed and restarted").field_path(".remediation"))]
#[x_kube(validation = Rule::new("!has(self.remediation) || !has(self.remediation.move) || !(self.role in ['Validator', 'Signer']) || (self.role == 'Validator' && has(self.sharedSlashingProtection) && self.sharedSlashingProtection)").message("move is not for the roles Validator and Signer: a machine that cannot be reached may still sign; use failover, or sharedSlashingProtection for an Ethereum client without keys").field_path(".remediation"))]
#[x_kube(validation = Rule::new("!has(self.remediation) || !has(self.remediation.resync) || self.role in ['FullNode', 'Sentry', 'Validator']").message("resync is for the roles FullNode, Sentry and Validator: other roles have no chain data").field_path(".remediation"))]
#[x_kube(validation = Rule::new("!has(self.guard) || !has(self.guard.approvals) || self.mode == 'Approve'").message("guard.approvals goes with mode Approve: write mode: Approve, or leave it out").field_path(".guard"))]
#[x_kube(validation = Rule::new(fresh_enough()).message("every and timeout of a source (the preset's: 5s and 2s) must together not exceed guard.evidenceMaxAge (the preset's: 30s), or all evidence would be too old: write a smaller every or a larger evidenceMaxAge"))]
pub struct NodeHealthPolicySpec {
    /// Name of the `Network` of these nodes. It must allow this namespace.
    #[schemars(length(min = 1, max = 253))]
    pub network: String,
    /// For a relayer or an oracle: other networks that it needs. Mainstay takes no action on it while one of them is
    /// stalled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 1, max = 253)))]
    pub joins: Vec<String>,
    /// What the targets need: a signer, sentries, a beacon node, an execution client, RPC nodes. While that fails, it is
    /// repaired and the target is left alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub needs: Vec<Need>,
    /// What the pods do on that network. The preset follows from family and role.
    pub role: Role,
    /// Selects pods of this namespace. It must require at least one label.
    #[x_kube(validation = Rule::new("(has(self.matchLabels) && size(self.matchLabels) > 0) || (has(self.matchExpressions) && self.matchExpressions.exists(e, e.operator == 'In' || e.operator == 'Exists'))").message("name at least one label that a pod must carry, under matchLabels or as In or Exists under matchExpressions: an empty selector would mean every pod"))]
    #[schemars(schema_with = "selector_schema")]
    pub selector: LabelSelector,
    /// Whether Mainstay only observes, or also acts.
    #[serde(default)]
    pub mode: Mode,
    /// If several policies act on one pod, only the one with the highest priority does; with equal priorities none does.
    #[serde(default)]
    #[schemars(range(min = -1000, max = 1000))]
    pub priority: i32,
    /// The software of its pods, such as `{name: horcrux}`, whose metrics show their work. Default for nodes: the Network's.
    pub client: Option<Box<crate::ClientSpec>>,
    /// Sources in addition to the preset's; a source of the same name replaces the preset's.
    #[serde(default)]
    #[schemars(length(max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub telemetry: Vec<TelemetrySource>,
    /// Rules in addition to the preset's, which are named `preset/NAME`: a rule of the same name replaces it, `disabled`
    /// removes it.
    #[serde(default)]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub rules: Vec<HealthRule>,
    /// Name of the pods' volume that holds the chain. Default: their only claim, or the one named `data`, `storage`,
    /// `chain-data`, `ledger` or `datadir`.
    #[schemars(length(min = 1, max = 63))]
    pub volume: Option<String>,
    /// Names of ephemeral volumes, such as an `emptyDir`, whose data a step may drop. No step removes a pod that has chain data or
    /// slashing protection on another one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 1, max = 63)))]
    pub disposable_volumes: Vec<String>,
    /// States that settings which Mainstay cannot read, in a `ConfigMap`, a Secret or a file, do not make these pods sign, so that
    /// `move` and `resync` may act. It does not count against a key that a pod shows. Default: false.
    pub without_keys: Option<bool>,
    /// For a validator client of Ethereum: states that all its instances sign through the same Web3Signer or Dirk, and that all
    /// instances of a Web3Signer share one slashing database, so that `move` and `standby` may act. Default: false.
    pub shared_slashing_protection: Option<bool>,
    /// States that the rollup has no other sequencer, in this cluster or elsewhere, so that a stopped one may be restarted.
    /// Default: false.
    pub only_sequencer: Option<bool>,
    /// Lines in addition to the known ones, which are looked for in the termination message of an unhealthy pod and, with the
    /// chart's `logs.enabled`, in the end of its log.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub log_lines: Vec<LogLine>,
    /// What follows from an unusual value of a signal without a threshold; never an action. Default: `Notify`.
    pub anomalies: Option<Anomalies>,
    /// Shortens the `for` of critical rules to a quarter of the downtime after which the chain jails a validator, but not
    /// below 30s. It needs `governance` in the network. Default: false.
    pub adapt_to_slashing: Option<bool>,
    /// The escalation: the steps that Mainstay may take, least disruptive first. An omitted step is skipped. Default: the
    /// preset's.
    pub remediation: Option<Remediation>,
    /// Guards and limits. Omitted fields have the preset's values.
    #[serde(default)]
    pub guard: Guard,
    /// Sinks of the operator's configuration that receive notices of remediations, and alerts. Default: its `defaultSinks`.
    #[serde(default)]
    #[schemars(length(max = 16), inner(length(min = 1, max = 63)))]
    pub notify: Vec<String>,
}

/// What the pods of a policy do on their network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Role {
    /// Follows the chain and serves it to others.
    FullNode,
    /// Connects a validator to the public network.
    Sentry,
    /// Holds a consensus key and signs.
    Validator,
    /// Keeps a key and signs for a validator.
    Signer,
    /// Carries messages between networks.
    Relayer,
    /// Publishes external data, such as prices, on a network.
    Oracle,
}

/// Whether Mainstay only observes, or also acts.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
pub enum Mode {
    /// Reports health only.
    Observe,
    /// Records each step that it would take, and takes none.
    #[default]
    DryRun,
    /// Takes a step only after users have approved it.
    Approve,
    /// Takes steps automatically.
    Enforce,
}

impl Mode {
    /// Whether steps are taken, and not only recorded.
    #[must_use]
    pub const fn acts(self) -> bool {
        match self {
            Self::Approve | Self::Enforce => true,
            Self::Observe | Self::DryRun => false,
        }
    }
}

/// CEL: the interval and timeout of every source fit into the maximum age of evidence. Malformed durations have their own
/// message.
fn fresh_enough() -> String {
    let age = written("self.guard", "evidenceMaxAge", "30s");
    let (every, timeout) = (written("s", "every", "5s"), written("s", "timeout", "2s"));
    format!(
        "(self.telemetry.exists(s, s.name == 'rpc') || !{age}.matches('{TIME}') || duration({age}) >= duration('7s')) && \
         self.telemetry.all(s, !({age}.matches('{TIME}') && {every}.matches('{TIME}') && {timeout}.matches('{TIME}')) || \
         duration({every}) + duration({timeout}) <= duration({age}))"
    )
}

/// CEL: the duration of a field, or the preset's.
fn written(object: &str, field: &str, preset: &str) -> String {
    format!("(has({object}.{field}) ? {object}.{field} : '{preset}')")
}

/// `LabelSelector` with bounds, from which the API server estimates the cost of its rule.
fn selector_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object",
        "properties": {
            "matchLabels": {
                "type": "object",
                "maxProperties": 16,
                "additionalProperties": {"type": "string", "maxLength": 63},
            },
            "matchExpressions": {
                "type": "array",
                "maxItems": 16,
                "items": {
                    "type": "object",
                    "required": ["key", "operator"],
                    "x-kubernetes-validations": [{
                        "rule": "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)",
                        "message": "In and NotIn need values, Exists and DoesNotExist have none",
                    }],
                    "properties": {
                        "key": {"type": "string", "minLength": 1, "maxLength": 317},
                        "operator": {"type": "string", "enum": ["In", "NotIn", "Exists", "DoesNotExist"]},
                        "values": {"type": "array", "maxItems": 64, "items": {"type": "string", "maxLength": 63}},
                    },
                },
            },
        },
    })
}
