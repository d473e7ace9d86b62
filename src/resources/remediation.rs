//! `NodeRemediation`: the journal. One object per attempt on one target, created before the first side effect.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Duration, GrowAction, MemoryAction, MoveAction, OtherFields, PolicyRef, ResyncAction};

/// One attempt on one target: the action, its reason and its policy. It never changes.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "NodeRemediation",
    plural = "noderemediations",
    shortname = "nrem",
    category = "mainstay",
    namespaced,
    doc = "One attempt to repair one target. It is created before any action is taken.",
    status = "NodeRemediationStatus",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Target", type_ = "string", json_path = ".spec.target.pod"),
    printcolumn(name = "Attempt", type_ = "integer", json_path = ".spec.attempt"),
    printcolumn(name = "Phase", type_ = "string", json_path = ".status.phase"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.reason"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("self == oldSelf").message("a remediation never changes: write a new one instead of changing this"))]
pub struct NodeRemediationSpec {
    /// The network of the target.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub network: String,
    /// The policy that defines the action.
    pub policy: PolicyIdentity,
    /// The target.
    pub target: TargetIdentity,
    /// The action to take.
    pub action: Action,
    /// Number of this attempt on the replica; it only rises. For a user's request it has no meaning: write 1.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub attempt: i32,
    /// When the breach began (Unix milliseconds, API server's clock).
    #[serde(default)]
    pub breach_at: i64,
    /// When the target became unhealthy (Unix milliseconds, API server's clock).
    #[serde(default)]
    pub detected_at: i64,
    /// Names of the rules that fired.
    #[serde(default)]
    #[schemars(length(max = 64), inner(length(max = 80)))]
    pub rules: Vec<String>,
    /// The inputs and guards of the decision as canonical JSON, for `mainstay replay`.
    #[serde(default)]
    #[schemars(length(max = 16_384))]
    pub decision: String,
    /// `mainstay`, or the name of the user who requested the step by creating this object. A user's request bypasses the
    /// mode but no guard, and its action must be exactly that of the policy.
    #[serde(default = "requested_by_mainstay")]
    #[schemars(length(min = 1, max = 512))]
    pub requested_by: String,
}

/// The policy at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PolicyIdentity {
    /// Its name; it is in the namespace of the remediation.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub name: String,
    /// Its uid.
    #[schemars(length(min = 1, max = 36))]
    pub uid: String,
    /// Its generation.
    #[schemars(range(min = 0))]
    pub generation: i64,
}

/// The target of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TargetIdentity {
    /// The replica that the pod belongs to, across restarts: the pod's name if its controller numbers its pods, else the
    /// name of its controller, from the second replica on with a number: `rpc`, `rpc.2`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub slot: String,
    /// The pod's name.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub pod: String,
    /// The pod's uid: no other pod is touched.
    #[schemars(length(min = 1, max = 36))]
    pub uid: String,
}

/// The action to take: exactly one of these fields.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("[has(self.switchUpstream), has(self.reroute), has(self.rejoin), has(self.dialPeers), has(self.clearPackets), has(self.grow), has(self.memory), has(self.upgrade), has(self.pull), has(self.rollback), has(self.rollout), has(self.restart), has(self.move), has(self.resync), has(self.job), has(self.failover), has(self.standby), has(self.page)].filter(x, x).size() == 1").message("exactly one of switchUpstream, reroute, rejoin, dialPeers, clearPackets, grow, memory, upgrade, pull, rollback, rollout, restart, move, resync, job, failover, standby and page"))]
pub struct Action {
    /// Make the pod the only one with the label `mainstay.dev/serving: "true"`.
    pub switch_upstream: Option<RotationAction>,
    /// Take the pod out of its Services, by its label or its readiness gate.
    pub reroute: Option<RotationAction>,
    /// Return the pod to its Services.
    pub rejoin: Option<RotationAction>,
    /// Give the node the addresses of healthy nodes.
    pub dial_peers: Option<RequestAction>,
    /// Ask the relayer to relay the packets that it has missed.
    pub clear_packets: Option<RequestAction>,
    /// Enlarge the volume that holds the chain.
    pub grow: Option<GrowAction>,
    /// Raise the memory limit of a container.
    pub memory: Option<MemoryAction>,
    /// Switch the pod to the declared image of an upgrade.
    pub upgrade: Option<crate::ImageAction>,
    /// Have the pod's machine pull that image ahead.
    pub pull: Option<crate::PullAction>,
    /// Give the pod its image of before a rollout back.
    pub rollback: Option<crate::ImageAction>,
    /// Remove the pod, so that its `StatefulSet` recreates it with a new revision.
    pub rollout: Option<crate::RolloutAction>,
    /// Remove the pod, so that its controller recreates it.
    pub restart: Option<RestartAction>,
    /// Remove the pod from a lost or cordoned machine.
    pub r#move: Option<MoveAction>,
    /// Replace the data of the node.
    pub resync: Option<ResyncAction>,
    /// Run a suspended `CronJob` once.
    pub job: Option<JobAction>,
    /// Let another member of a failover group sign.
    pub failover: Option<FailoverAction>,
    /// Stop the pod's workload, and start another.
    pub standby: Option<StandbyAction>,
    /// Alert an operator.
    pub page: Option<PageAction>,
}

impl Action {
    /// The change of an upgrade or a rollback.
    pub fn image(&self) -> Option<&crate::ImageAction> {
        self.upgrade.as_ref().or(self.rollback.as_ref())
    }
}

/// Parameters of a change of rotation, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RotationAction {
    /// Time from the change to the update of the endpoints.
    pub within: Duration,
}

/// Parameters of a restart, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestartAction {
    /// How the pod is removed.
    pub method: RestartMethod,
    /// The container that is restarted instead, because the pod has data that would end with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub container: Option<String>,
    /// Time from the end of the old pod to a healthy target.
    pub within: Duration,
    /// How long the new pod must be healthy without interruption.
    pub clear: Duration,
}

/// Parameters of a job, at the time of the decision. The `Job` has the name of the remediation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct JobAction {
    /// Name of the suspended `CronJob` whose template is run.
    #[schemars(length(min = 1, max = 52), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub cron_job: String,
    /// Uid and generation of the `CronJob`, as `UID/GENERATION`: if it has changed since, it is not run.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub revision: String,
    /// Time from the creation of the job to a healthy target.
    pub within: Duration,
    /// How long the target must be healthy without interruption after the job is complete.
    pub clear: Duration,
}

/// Parameters of a failover, at the time of the decision. The `SigningOrder` has the name of the remediation.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FailoverAction {
    /// Name of the `FailoverGroup`.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub group: String,
    /// Name of the `SigningIdentity` whose key the group shares.
    #[schemars(length(min = 1, max = 253))]
    pub identity: String,
    /// The signing term in which the target is the active signer: the order has no effect on a later one.
    #[schemars(range(min = 0))]
    pub epoch: i64,
    /// Time from the order to the takeover by another member.
    pub within: Duration,
    /// If it is a part of a rollout.
    pub rollout: Option<RolloutSwitch>,
}

/// Why a rollout moves the key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutSwitch {
    /// The revision of the target's template.
    #[schemars(length(max = 253))]
    pub revision: String,
    /// Whether the target has that revision, and has failed with it. Otherwise it gets it next.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
}

impl Action {
    /// Whether it moves the key because its signer has failed, and not for a rollout.
    pub fn fails_over_after_a_fault(&self) -> bool {
        self.failover.as_ref().is_some_and(|failover| failover.rollout.is_none())
    }

    /// If it moves the key only to let a rollout go on: the term that it ends.
    pub fn find_planned_switch(&self) -> Option<i64> {
        let failover = self.failover.as_ref()?;
        failover.rollout.as_ref().filter(|switch| !switch.has_failed).map(|_| failover.epoch)
    }
}

/// Parameters of a request to the pod, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RequestAction {
    /// Time from the request to its effect.
    pub within: Duration,
}

/// Parameters of the failover of a relayer, at the time of the decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StandbyAction {
    /// The kind of both workloads.
    pub kind: WorkloadKind,
    /// Name of the workload that is scaled to zero.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub from: String,
    /// Name of the workload that is scaled to one.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub to: String,
    /// Time from the first change to a healthy pod.
    pub within: Duration,
    /// How long that pod must be healthy without interruption.
    pub clear: Duration,
}

/// A kind of workload that Mainstay can scale.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum WorkloadKind {
    /// A `Deployment`.
    #[default]
    Deployment,
    /// A `StatefulSet`.
    StatefulSet,
}

/// How a pod is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum RestartMethod {
    /// By the Eviction API, which respects disruption budgets.
    Eviction,
    /// By a graceful DELETE with preconditions: for validators, whose disruption budgets often allow no eviction.
    Delete,
}

/// Parameters of an alert.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PageAction {
    /// Names of the sinks.
    #[serde(default)]
    #[schemars(length(max = 16), inner(length(max = 63)))]
    pub sinks: Vec<String>,
    /// Text of the alert.
    #[serde(default)]
    #[schemars(length(max = 2048))]
    pub text: String,
}

/// Progress of an attempt.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeRemediationStatus {
    /// Its phase.
    #[serde(default)]
    pub phase: Phase,
    /// Reason of the phase in one word, such as the guard that blocked it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Explanation of the phase.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// Deadline of the current phase (Unix milliseconds, API server's clock).
    pub deadline: Option<i64>,
    /// When the API server accepted the removal of the pod (Unix milliseconds, API server's clock).
    pub acted_at: Option<i64>,
    /// For a step with several changes: how many are made, once that is more than the first.
    pub stage: Option<u8>,
    /// The pod that replaced the target, once it is healthy.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub replacement: String,
    /// The other pods that this step took out of rotation, or returned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub other_pods: Vec<String>,
    /// Every change of phase, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub timeline: Vec<Transition>,
    /// Fields of a later version.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: OtherFields,
}

/// The phases of an attempt.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
pub enum Phase {
    /// It was created; no action was taken.
    #[default]
    Pending,
    /// Mode `Approve`: it waits for approval; no action was taken.
    AwaitingApproval,
    /// It has a concurrency lock; the action may or may not have been taken.
    Acting,
    /// The action was accepted; the health of the target is being observed.
    Verifying,
    /// The target is healthy again, or the alert was delivered.
    Succeeded,
    /// The target is not healthy, or its health is unknown.
    Failed,
    /// The target changed before the action: no action was taken.
    Superseded,
    /// A guard blocked the action: no action was taken.
    Withdrawn,
    /// Mode `DryRun`: it was only recorded.
    DryRun,
}

/// One change of phase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Transition {
    /// The phase that began.
    pub phase: Phase,
    /// When, by the API server's clock.
    pub at: Time,
    /// Reason of the phase in one word.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Fields of a later version.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: OtherFields,
}

impl Phase {
    /// Whether no other phase follows.
    #[must_use]
    pub fn is_final(self) -> bool {
        match self {
            Self::Pending | Self::AwaitingApproval | Self::Acting | Self::Verifying => false,
            Self::Succeeded | Self::Failed | Self::Superseded | Self::Withdrawn | Self::DryRun => true,
        }
    }
}

impl NodeRemediation {
    /// How the ledger names it.
    pub fn reference(&self) -> crate::RemediationRef {
        crate::RemediationRef {
            namespace: self.metadata.namespace.clone().unwrap_or_default(),
            name: self.metadata.name.clone().unwrap_or_default(),
            uid: self.metadata.uid.clone().unwrap_or_default(),
        }
    }

    /// The current phase.
    #[must_use]
    pub fn phase(&self) -> Phase {
        self.status.as_ref().map_or_default(|status| status.phase)
    }

    /// Whether it belongs to this policy.
    #[must_use]
    pub fn serves(&self, policy: &PolicyRef) -> bool {
        self.spec.policy.uid == policy.uid
    }

    /// The id of its incident. Requests, planned steps and the entries of earlier releases have none.
    #[must_use]
    pub fn incident(&self) -> Option<&str> {
        self.metadata.labels.as_ref()?.get(crate::INCIDENT).map(String::as_str)
    }
}

/// `requestedBy` of remediations that no user requested.
pub const MAINSTAY: &str = "mainstay";

fn requested_by_mainstay() -> String {
    MAINSTAY.into()
}

impl NodeRemediationSpec {
    /// Whether a user requested it.
    #[must_use]
    pub fn by_hand(&self) -> bool {
        self.requested_by != MAINSTAY
    }
}
