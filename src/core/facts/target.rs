//! What a decision knows of its target.

use mainstay_resources::{Action, reported::Cause};
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::PastFacts;
use crate::{
    cause::{Diagnosis, Effect},
    health::TargetHealth,
    policy::{Policy, Step},
    signal::{Mono, Now, Server},
};

#[skip_serializing_none]
#[serde_with::apply(
    Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")],
    bool => #[serde(default, skip_serializing_if = "std::ops::Not::not")],
)]
// The flags are independent of each other.
#[expect(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TargetFacts {
    /// The place that it fills, across restarts.
    pub slot: String,
    pub pod: String,
    pub uid: String,
    #[serde(rename = "verdict")]
    pub health: TargetHealth,
    /// Whether the node reports that it is catching up.
    #[serde_with(skip_apply)]
    pub syncing: bool,
    /// When its head last rose, or when it was first seen.
    pub head_risen_at: Mono,
    #[serde(default, skip_serializing_if = "is_default")]
    pub sync: SyncFacts,
    pub pace: Option<Pace>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub start: Start,
    /// Time since its containers started (milliseconds, API server's clock); `None` if none runs.
    pub running_for: Option<u64>,
    /// Whether its port accepts connections, and has not answered once since the problem began.
    pub hung: bool,
    /// Whether it does not answer and is not ready either, so that the fault is not in Mainstay's network.
    pub down: bool,
    /// Whether it is ready and drops connections, and nothing shows that its process is the reason.
    pub cut_off: bool,
    /// Whether this pod has not been seen healthy once, or its head has never risen.
    pub never_healthy: bool,
    /// Whether the last restart of its replica has ended as a failure.
    pub restart_has_failed: bool,
    /// Whether its restart only ends its connections to a former upstream, and so is no attempt to repair it.
    pub only_reconnects: bool,
    /// Whether its process has worked, and its restart is cheap enough to be due sooner than the preset's rules say.
    pub has_short_wait: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub past: PastFacts,
    /// The remediations (uids) whose concurrency lock it does not wait for.
    pub outranks: Vec<String>,
    /// When it was first seen with this uid.
    pub first_seen: Mono,
    /// How long it had been healthy before (milliseconds), across pods of the slot; 0 if it never was.
    pub health_before: u64,
    /// When that health began. Steps since then belong to this incident, however long the health lasted.
    pub healthy_since: Mono,
    /// Whether this pod is the result of a restart that is still being verified.
    pub awaits_verification: bool,
    /// Whether its replica has ever shown a signing key. Only for policies with `move`, `resync` or `job`.
    pub has_signed: bool,
    /// Where it then has its signing state, if a resync can leave that as it is.
    pub signing_state: Option<mainstay_resources::SigningState>,
    /// If its failover would be a part of a rollout.
    pub rollout_switch: Option<Box<mainstay_resources::RolloutSwitch>>,
    /// Why it may have one that it has not shown. Only for the same policies.
    pub possible_key: Option<String>,
    /// Why a pod that signs must not run beside its replacement. Only for policies with `move` or `standby`.
    pub overlap_risk: Option<String>,
    /// What a removal of the pod would drop without the consent of its policy.
    pub ephemeral_data: Option<Box<EphemeralData>>,
    /// What its log shows, if a restart cannot repair that.
    pub logged_fault: Option<String>,
    /// What shows that its slashing protection refuses to sign.
    pub refusal_to_sign: Option<String>,
    /// Why the restart of this sequencer would do harm, or nothing.
    pub restart_obstacle: Option<String>,
    /// For a member of a quorum, unless it is known to take no part.
    pub quorum: Option<QuorumFacts>,
    /// How it has failed since its release changed.
    pub bad_release: Option<String>,
    /// Whether the step was requested manually, so that the mode does not matter.
    #[serde_with(skip_apply)]
    pub by_hand: bool,
    /// What stopped the last attempt after its guards had let it pass, if an operator may have to act: a disruption budget,
    /// a full ledger, or a refusal of the API server.
    pub stopped: Option<String>,
    /// The partner that is at fault if this target fails.
    pub dependency: Option<Dependency>,
    /// The proposal, its own or that of a validator that needs it, that its restart should wait for.
    pub duty: Option<Blocked>,
    /// What shows that something else sets the replicas of a relayer and its standby.
    pub replicas_reset: Option<String>,
    /// Whether the last failover of a relayer has failed.
    pub follows_failed_standby: bool,
    /// The steps whose last attempt was withdrawn a short time ago.
    pub withdrawn: Vec<(Step, Blocked)>,
    /// The steps that are due whatever its health, the gentlest first.
    pub triggers: Vec<Trigger>,
    #[serde(default, skip_serializing_if = "OutageFacts::is_empty")]
    pub outage: OutageFacts,
    /// Whether the rivals have the same priority, so that no policy acts.
    #[serde_with(skip_apply)]
    pub contested: bool,
    /// Other policies (`namespace/name`) that act on the pod and keep this one from it.
    pub rivals: Vec<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl TargetFacts {
    /// `None` if the step is not due, or has no plan.
    pub fn plan_of(&self, step: Step) -> Option<&Plan> {
        self.triggers.iter().find(|trigger| trigger.step == step)?.plan.as_ref()
    }

    /// When its last health began, by the API server's clock, if it lasted long enough to end an incident.
    pub fn long_health(&self, policy: &Policy, now: Now) -> Option<Server> {
        let ago = i64::try_from(now.mono.since(self.healthy_since)).unwrap_or(i64::MAX);
        let long = self.health_before > 0 && self.health_before >= policy.limits.new_incident_after;
        long.then(|| Server(now.server.0.saturating_sub(ago)))
    }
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
    /// Its port has opened, and until then what it lacks may still be due to its start.
    JustOpened(Mono),
    /// Its log or a number shows that its start or its sync gets on. Without another sign, that counts until then.
    Progresses(Mono),
    /// It has not worked since its start, and nothing can show whether that gets on. Its software may need until then, or
    /// any time.
    Unseen(Option<Mono>),
    /// No target of the policy has answered this process, so the port may be the wrong one.
    NoPodHasAnswered,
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
    /// It keeps up with the chain and serves clients or signs nothing, or did keep up until it hung as a validator. So a rise of its head is
    /// no sync that a restart would discard.
    InStep,
    /// Its answers are late or missing, and other nodes see that it signs.
    Signs,
}

/// The chain as a whole, as seen without the target.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "recorded decisions have these fields")]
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
    /// Whether the chain stands, and cannot go on without the target.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_target: bool,
    /// What a majority of the witnesses says, if that is a halt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witnessed_halt: Option<String>,
    /// Why a pause of the chain explains the failure of the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause: Option<Blocked>,
    /// Whether the target is silent, and may still execute the block of that pause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_slow_block: bool,
}

/// Another network that a relayer or an oracle depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct JoinedFacts {
    pub network: String,
    pub known: bool,
    /// Whether it makes blocks, and has made one since the problem began.
    pub moves: bool,
    /// Whether it is seen to stand. A chain whose next block is only awaited has not halted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_halted: bool,
    /// Whether a node of it is being restarted.
    #[serde(default)]
    pub healing: bool,
}

/// What a decision about a target knows of its outage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OutageFacts {
    /// Why it does not work.
    pub diagnosis: Option<Diagnosis>,
    /// Whether an alert about it is active, so that the step `page` would only repeat that.
    pub alerted: bool,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub incident: String,
    /// Whether a page about more than this replica, or of another policy, covers it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shares_page: bool,
    /// Whether its outage goes on. A moment of health does not end it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lasts: bool,
    /// A pod with the same fault whose restart has changed nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restarted_in_vain: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}

impl OutageFacts {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EphemeralData {
    pub loss: String,
    /// The container that a restart hits instead of the pod, or why none can be restarted alone.
    pub container: Result<String, String>,
}

/// A step that is due for a target, whatever its health.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Trigger {
    pub step: Step,
    pub evidence: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<Plan>,
}

/// What a due step would do, or why it does not.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Plan {
    Ready(Box<Action>),
    /// It needs only time.
    Waits(String),
    /// It needs a person.
    Impossible(String),
}

/// Why a guard blocks a step.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Blocked {
    pub why: String,
    pub until: Option<Mono>,
}

// The functions of the guards return these as their result.
#[expect(clippy::unnecessary_wraps)]
impl Blocked {
    pub(crate) fn because(why: impl Into<String>) -> Option<Self> {
        Some(Self { why: why.into(), until: None })
    }

    pub(crate) fn until(at: Mono, why: impl Into<String>) -> Option<Self> {
        Some(Self { why: why.into(), until: Some(at) })
    }
}

/// A quorum without one of its members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QuorumFacts {
    pub threshold: Option<u32>,
    /// The other members that are known to take part, wherever they run.
    pub others: u32,
}
