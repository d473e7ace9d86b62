//! Everything that a decision is based on.

use mainstay_resources::{NetworkLedgerSpec, reported::Cause};
use serde::{Deserialize, Serialize};

use super::{
    Blocked, Switch,
    guards::{failover::GroupFacts, peers::PeerView},
    ledger::budget::Spending,
};
use crate::{
    fleet::EphemeralData,
    health::{Finding, TargetHealth},
    outage::OutageFacts,
    policy::{NetworkPlan, Policy},
    signal::{Mono, Now, Server},
    steps::{Step, Trigger},
};

#[derive(Clone, Debug)]
pub struct Facts<'a> {
    pub policy: &'a Policy,
    pub network: &'a NetworkPlan,
    /// As last read; the concurrency lock itself is taken by compare-and-swap.
    pub ledger: &'a NetworkLedgerSpec,
    /// This installation, as `namespace/name`.
    pub installation: &'a str,
    pub target: &'a TargetFacts,
    pub fleet: FleetFacts,
    pub chain: &'a ChainFacts,
    /// The other networks that the target depends on.
    pub joined: &'a [JoinedFacts],
    /// Read live before an act; from the cache when a step is proposed.
    pub live: &'a Live,
    pub hours: &'a Hours,
    pub own: OwnFacts,
    pub now: Now,
}

// The flags are independent of each other.
#[expect(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TargetFacts {
    /// The place that it fills, across restarts.
    pub slot: String,
    pub pod: String,
    pub uid: String,
    #[serde(rename = "verdict")]
    pub health: TargetHealth,
    /// Whether the node reports that it is catching up.
    pub syncing: bool,
    /// When its head last rose, or when it was first seen.
    pub head_risen_at: Mono,
    #[serde(default, skip_serializing_if = "SyncFacts::is_head")]
    pub sync: SyncFacts,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace: Option<Pace>,
    #[serde(default, skip_serializing_if = "Start::is_done")]
    pub start: Start,
    /// Time since its containers started (milliseconds, API server's clock); `None` if none runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running_for: Option<u64>,
    /// Whether its port accepts connections, and has not answered once since the problem began.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hung: bool,
    /// Whether it does not answer and is not ready either, so that the fault is not in Mainstay's network.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub down: bool,
    /// Whether it is ready and drops connections, and nothing shows that its process is the reason.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_off: bool,
    /// Whether this pod has not been seen healthy once, or its head has never risen.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_healthy: bool,
    /// When it was first seen with this uid.
    pub first_seen: Mono,
    /// How long it had been healthy before (milliseconds), across pods of the slot; 0 if it never was.
    pub health_before: u64,
    /// When that health began. Steps since then belong to this incident, however long the health lasted.
    pub healthy_since: Mono,
    /// Whether this pod is the result of a restart that is still being verified.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_verification: bool,
    /// Whether its replica has ever shown a signing key. Only for policies with `move` or `resync`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_signed: bool,
    /// Why it may have one that it has not shown. Only for the same policies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_key: Option<String>,
    /// What a removal of the pod would drop without the consent of its policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ephemeral_data: Option<Box<EphemeralData>>,
    /// What its log shows, if a restart cannot repair that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logged_fault: Option<String>,
    /// How it has failed since its release changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bad_release: Option<String>,
    /// Whether the step was requested manually, so that the mode does not matter.
    pub by_hand: bool,
    /// What stopped the last attempt after its guards had let it pass, if an operator may have to act: a disruption budget,
    /// a full ledger, or a refusal of the API server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// The partner that is at fault if this target fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dependency: Option<Dependency>,
    /// The proposal, its own or that of a validator that needs it, that its restart should wait for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duty: Option<Blocked>,
    /// What shows that something else sets the replicas of a relayer and its standby.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas_reset: Option<String>,
    /// Whether the last failover of a relayer has failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_failed_standby: bool,
    /// The steps whose last attempt was withdrawn a short time ago.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withdrawn: Vec<(Step, Blocked)>,
    /// The steps that are due whatever its health, the gentlest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub triggers: Vec<Trigger>,
    #[serde(default, skip_serializing_if = "OutageFacts::is_empty")]
    pub outage: OutageFacts,
    /// Whether the rivals have the same priority, so that no policy acts.
    pub contested: bool,
    /// Other policies (`namespace/name`) that act on the pod and keep this one from it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rivals: Vec<String>,
}

/// A pod that a target needs, and that fails or has only just recovered.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Dependency {
    pub cause: Cause,
    /// The name of its policy.
    pub policy: String,
    pub why: String,
    /// For one that has recovered, when the target should have too.
    pub until: Option<Mono>,
}

/// The targets of the policy, counted. "Others" are all but the target of the decision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FleetFacts {
    pub targets: u32,
    /// Others that are healthy and have no concurrency lock.
    pub healthy_others: u32,
    pub unknown: u32,
    pub unhealthy: u32,
    pub suspect: u32,
    /// Since when another target has been continuously healthy: the longest such time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy_since: Option<Mono>,
    /// Unhealthy targets on the same Kubernetes node, itself among them.
    #[serde(default)]
    pub unhealthy_here: u32,
    #[serde(default)]
    pub well_elsewhere: u32,
    /// Unhealthy targets in the same zone, itself among them; 0 if its zone is unknown.
    #[serde(default)]
    pub unhealthy_in_zone: u32,
    #[serde(default)]
    pub well_in_zone: u32,
    /// How many more targets there are than ten minutes ago; 0 shortly after the policy was first seen.
    #[serde(default)]
    pub new_targets: u32,
    /// Whether every target that was restarted in its current incident has recovered.
    #[serde(default)]
    pub trial_allowed: bool,
    /// Others that left their Services too recently to show whether they recover without load.
    #[serde(default)]
    pub just_left: u32,
    /// Others that recovered after they had left their Services, a short time ago.
    #[serde(default)]
    pub relieved: u32,
    /// Whether any target, also this one, recovered outside its Services in the last minutes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_relieved: bool,
}

/// How far a node has come with its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Start {
    #[default]
    Done,
    /// The pod waits for a machine, an image or its init containers.
    Pending,
    /// Its containers run, and it has not answered since they started.
    NoAnswerYet,
    /// No target of the policy has answered this process, so the port may be the wrong one.
    NoPodHasAnswered,
}

impl Start {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    fn is_done(&self) -> bool {
        *self == Self::Done
    }
}

/// The chain as a whole, as seen without the target.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ChainFacts {
    /// Whether there is a reference head.
    pub known: bool,
    pub risen_at: Mono,
    /// For how long (milliseconds) the head may stand before the chain counts as halted: several blocks and several polls.
    pub patience: u64,
    /// Name and height of an upgrade whose height is near or reached: as the target reports it, or else as most nodes do.
    pub upgrade: Option<(String, u64)>,
    /// What shows that the target stands at an upgrade which the chain has passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_upgrade: Option<String>,
    /// The nodes follow different chains, and none has a majority.
    pub split: bool,
    /// Whether the target has answered, and its last answer showed no halt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moved_at_last_answer: bool,
    /// What a majority of the witnesses says, if that is a halt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witnessed_halt: Option<String>,
}

/// Another network that a relayer or an oracle depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JoinedFacts {
    pub network: String,
    pub known: bool,
    pub moves: bool,
    /// Whether a node of it is being restarted.
    #[serde(default)]
    pub healing: bool,
}

/// Whether the policy's windows allow steps now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Hours {
    /// Why no step may begin now.
    pub closed: Option<String>,
    pub until: Option<Mono>,
}

/// A target is new for this long (milliseconds).
pub const GROWTH: u64 = 600_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OwnFacts {
    /// Age of the pod cache (milliseconds).
    pub cache_age: u64,
    /// Whether the CRDs of the cluster are at least as new as this build.
    pub schema_current: bool,
    /// Whether admission control ties every approval to its author.
    #[serde(default)]
    pub approvals_guarded: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Live {
    pub stop: Stop,
    pub pod: PodFacts,
    /// The controller of the pod.
    pub workload: WorkloadFacts,
    /// The Kubernetes node of the pod.
    pub node: NodeFacts,
    #[serde(default)]
    pub cron_job: CronJobFacts,
    #[serde(default)]
    pub group: GroupFacts,
    #[serde(default)]
    #[serde(rename = "vantage")]
    pub peers: PeerView,
}

/// The `CronJob` of the step `job`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum CronJobFacts {
    /// Not read: the cache has only pods, and few policies have a job.
    #[default]
    Unread,
    Absent,
    /// Mainstay may not read it.
    Forbidden,
    RunsByItself,
    Busy,
    /// It is suspended and can be run; has its uid and generation, as `UID/GENERATION`.
    Ready(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Stop {
    Go,
    /// With the reason that was given.
    Stopped(String),
}

/// The pod that has the target's name now.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PodFacts {
    Gone,
    /// It may be another pod than the target.
    Present(PodPresent),
}

// Each flag belongs to one guard.
#[expect(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodPresent {
    pub uid: String,
    /// For preconditions.
    pub resource_version: String,
    pub terminating: bool,
    /// Whether it has the annotation `mainstay.dev/ignore`.
    pub ignored: bool,
    /// Whether it has a controller that recreates it.
    pub controlled: bool,
    pub protected: bool,
    pub host_network: bool,
    pub crash_loop: bool,
    /// The termination grace period (seconds).
    pub grace: u64,
    /// Time since it started (milliseconds, API server's clock).
    pub age: u64,
    pub rotation: Rotation,
}

/// Whether a pod serves in its Services, and how that is controlled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Rotation {
    #[serde(default)]
    pub switch: Switch,
    pub place: Place,
    /// Uid of the policy that last changed it; empty if none did.
    pub by: String,
    /// Time since that change (milliseconds, API server's clock), or else the pod's age.
    pub since: u64,
    /// The Services that select the pod while it is in rotation.
    pub services: Services,
}

/// Whether the label or the readiness gate puts a pod into rotation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Place {
    /// Mainstay does not control whether the pod serves.
    #[default]
    Nowhere,
    In,
    Out,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Services {
    /// Not read: the cache has only pods.
    #[default]
    Unread,
    Read(Vec<ServiceFacts>),
}

/// A Service that selects the pod while it is in rotation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceFacts {
    pub name: String,
    /// Whether the pod is one of its ready endpoints.
    pub serves: bool,
    /// How many other pods are ready endpoints.
    pub others: u32,
}

/// The controller of the pod.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WorkloadFacts {
    Settled,
    /// A rollout is in progress, or a revision waits for an operator.
    RollingOut(String),
    /// A rollout is in progress, and the pod would return with the revision that it has.
    Updated(String),
}

/// The Kubernetes node of the pod.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum NodeFacts {
    Ready,
    /// Cordoned, not ready or gone.
    Unfit(String),
}

impl TargetFacts {
    /// When its last health began, by the API server's clock, if it lasted long enough to end an incident.
    pub fn long_health(&self, policy: &Policy, now: Now) -> Option<Server> {
        let ago = i64::try_from(now.mono.since(self.healthy_since)).unwrap_or(i64::MAX);
        let long = self.health_before > 0 && self.health_before >= policy.limits.new_incident_after;
        long.then(|| Server(now.server.0.saturating_sub(ago)))
    }
}

impl PodFacts {
    pub fn place(&self) -> Place {
        match self {
            Self::Gone => Place::Nowhere,
            Self::Present(pod) => pod.rotation.place,
        }
    }
}

impl Hours {
    /// Evaluates the windows by the API server's clock, because the clock of this process may be wrong.
    pub fn of(policy: &Policy, now: Now) -> Self {
        let closed = crate::policy::closed(&policy.limits.windows, now.server.0);
        let until = closed
            .as_ref()
            .and_then(|(_, until)| *until)
            .map(|until| now.mono.plus(u64::try_from(until.saturating_sub(now.server.0)).unwrap_or(0)));
        Self { closed: closed.map(|(why, _)| why), until }
    }
}

impl Facts<'_> {
    pub fn spending(&self) -> Spending<'_> {
        Spending {
            ledger: self.ledger,
            policy: self.policy,
            of_network: &self.network.budget,
            slot: &self.target.slot,
            simulated: self.simulated(),
        }
    }

    /// When the oldest firing breach began, or else the oldest that is enough for re-routing.
    pub fn breach_since(&self) -> Mono {
        let (health, since) = (&self.target.health, |finding: &Finding| finding.breach_since);
        health.firing().map(since).min().or_else(|| health.grounds().map(since).min()).unwrap_or(self.now.mono)
    }

    /// Whether the step is a dry run: it is recorded, but not taken.
    pub fn simulated(&self) -> bool {
        !self.policy.mode.acts() && !self.target.by_hand
    }
}

/// What shows the progress of a sync, beside the head.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SyncFacts {
    /// Only the head.
    #[default]
    Head,
    /// When a number by which the node reports its progress last changed.
    MovedAt(Mono),
    /// Not even the head: the node has no block yet and reports no such number.
    Nothing,
}

impl SyncFacts {
    pub(super) fn is_head(&self) -> bool {
        *self == Self::Head
    }
}

/// How a node's head moves compared with the network's, where that changes what counts as progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Pace {
    /// It follows the chain, and its key signs none of the blocks.
    InStepWithoutSigning,
    /// Its key misses blocks, and it was behind a short time ago. Its votes have until then to show in a commit.
    CatchesUp(Mono),
    /// Since then its head rises no faster than the network's, which is ahead.
    FallsBehind(Mono),
    /// It answers, and is stuck at a block that was slow for the whole network.
    HeavyBlock,
    /// It keeps up with the chain and serves clients, or did keep up until it hung as a validator. So a rise of its head is
    /// no sync that a restart would discard.
    InStep,
    /// Its answers are late or missing, and other nodes see that it signs.
    Signs,
}
