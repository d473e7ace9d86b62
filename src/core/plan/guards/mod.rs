//! Guards: reasons not to act. All guards of a step are evaluated every time, and the first that blocks it is the refusal. A
//! guard is a function and one row of the table below. It applies to every step that does not opt out in its `StepSpec`.

pub(crate) mod checks;
pub(crate) mod claims;
pub mod duty;
pub(crate) mod failover;
pub(crate) mod job;
pub(crate) mod overload;
pub(super) mod pace;
pub(crate) mod peers;
mod progress;
pub(super) mod quorum;
pub mod removal;
pub(crate) mod rotation;
pub(crate) mod start;
pub(crate) mod trial;

use serde::{Deserialize, Serialize};

use super::{Facts, Step, escalation};
use crate::facts::Blocked;

pub type Check = fn(&Facts<'_>) -> Option<Blocked>;
type UsualCheck = fn(&Facts<'_>, Step) -> Option<Blocked>;

macro_rules! usual_check {
    () => {
        None
    };
    (_ => $check:expr) => {
        Some(|facts, _| ($check as Check)(facts))
    };
    (step => $check:expr) => {
        Some($check)
    };
}

/// Per guard: its meaning, its name and its usual check, which may depend on the `step`. A guard without one applies only to
/// the steps that have a check of their own. The order is the order of evaluation.
macro_rules! guards {
    ($($(#[doc = $doc:literal])+ $name:ident { $($check:tt)* })*) => {
        /// A reason not to act, in the order of evaluation.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Guard { $($(#[doc = $doc])+ $name,)* }

        impl Guard {
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// Its name in manifests and metrics.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }
        }

        const TABLE: &[(Guard, Option<UsualCheck>)] = &[$((Guard::$name, usual_check!($($check)*)),)*];
    };
}

guards! {
    /// The emergency stop is active.
    EmergencyStop { _ => checks::emergency_stop }
    /// The custom resource definitions are older than this operator, or a later version has written the ledger.
    OldSchema { _ => checks::old_schema }
    /// Another installation owns this network, or another policy acts on this pod with the same priority.
    Conflict { _ => claims::conflict }
    /// Another policy acts on this pod with a higher priority.
    Outranked { _ => claims::outranked }
    /// The policy only observes.
    Mode { _ => checks::mode }
    /// The step needs an approval that was not given, or cannot be given.
    Approval { _ => checks::approval }
    /// The policy is paused.
    Paused { _ => checks::paused }
    /// The pod has opted out, has no controller, or is protected.
    NeverTouched { _ => checks::never_touched }
    /// The pod is gone or is being deleted.
    Moved { _ => checks::moved }
    /// A rollout is in progress.
    Rollout { _ => checks::rollout }
    /// The Kubernetes node is cordoned or not ready.
    NodeUnfit { _ => checks::node_unfit }
    /// The kubelet restarts a container of the pod again and again.
    CrashLoop { _ => checks::crash_loop }
    /// A restart cannot repair the cause.
    Cause { _ => checks::cause }
    /// The replica has shown a signing key, whatever its declared role.
    SigningKey {}
    /// The step lacks what only a person can give: a permission, room below its `max`, a volume that can move, a source of
    /// data, a sign that the release works, or that a sequencer may start.
    Precondition {}
    /// The `CronJob` is missing, is not suspended, or may not be run.
    CronJob {}
    /// Outside of the times in which the policy acts.
    Window { _ => checks::window }
    /// The telemetry may be wrong, and not the targets.
    TelemetryLost { _ => checks::telemetry_lost }
    /// All unhealthy targets are on one Kubernetes node or in one zone, or they share an overload.
    Correlated { _ => |facts| checks::correlated(facts).or_else(|| overload::shared(facts)) }
    /// The policy suddenly has far more targets than before.
    Growth { _ => checks::growth }
    /// A pod that the target needs fails, or is being remediated.
    Dependency { _ => checks::dependency }
    /// The chain is about to be upgraded or waits for it, or the target has missed an upgrade.
    Upgrading { _ => checks::upgrading }
    /// The nodes of the network follow two chains.
    Diverged { _ => checks::diverged }
    /// The chain as a whole makes no blocks.
    NetworkStalled { _ => checks::network_stalled }
    /// The target is not unhealthy by fresh evidence.
    Evidence { step => checks::evidence_for }
    /// The target does not answer this replica, and no other replica confirms that.
    Unconfirmed { _ => peers::unconfirmed }
    /// The cache of pods is out of date.
    StaleCache { _ => checks::stale_cache }
    /// The pod has started a short time ago.
    WarmUp { _ => start::containers_warm_up }
    /// No pod of the policy has ever answered, so the port may be the wrong one.
    NeverAnswered { _ => start::never_answered }
    /// The pod runs its init containers, or its process has not worked since it started and may still do so.
    Starting { _ => start::node_starts }
    /// The node is at a block that was slow for the whole network, or the pod has failed in a pause of the chain.
    HeavyBlock { _ => progress::heavy_block }
    /// The node is catching up and makes progress, or it signs and only fails to answer.
    Progress { _ => progress::progress }
    /// A validator that still signs is about to propose, and it is the target or needs it.
    Duty { _ => |facts| facts.target.duty.clone().filter(|_| !facts.target.by_hand) }
    /// The target may still take part in a quorum, whose threshold would not hold without it.
    Quorum {}
    /// The pod left its Services a short time ago, and may recover by itself.
    Rerouted { _ => rotation::settling }
    /// Chain data or slashing protection would end with the pod.
    EphemeralData {}
    /// No Service selects the pod, it is the last ready pod of one, or it was moved a short time ago.
    Rotation {}
    /// Another signer would not help, or no other member may sign.
    Failover {}
    /// The pod is of neither workload of the step `standby`, or something else sets their replicas.
    Standby {}
    /// Every attempt of this incident is used up.
    Exhausted { step => escalation::exhausted }
    /// The cooldown after the last step is not over.
    Cooldown { step => escalation::cooldown }
    /// A budget of the policy, the target or the network is used up.
    Budget { step => checks::budget }
    /// Too many targets were acted on in a short time.
    Storm { step => checks::storm }
    /// Too few other targets are healthy.
    MinHealthy { _ => checks::min_healthy }
    /// Other targets are being acted on.
    MaxConcurrent { step => checks::max_concurrent }
    /// The ledger has no room for another entry.
    LedgerFull {}
    /// A `PodDisruptionBudget` does not allow the eviction, or could not be read.
    DisruptionBudget {}
    /// The last attempt was withdrawn a short time ago.
    Withdrawn { step => checks::withdrawn }
    /// A manual request differs from the policy, or names another target than the entry.
    Request {}
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GuardResult {
    pub guard: Guard,
    /// Why the guard blocks the step; `None` if it does not.
    pub held: Option<Blocked>,
}

/// Evaluates every guard of a step: with the facts of the cache for a proposal, and with live ones right before the act.
pub fn all(facts: &Facts<'_>, step: Step) -> Vec<GuardResult> {
    let spec = step.spec();
    let results = applying(step).map(|(guard, usual)| {
        let own = spec.checks.iter().find(|(of, _)| *of == guard);
        GuardResult { guard, held: own.map_or_else(|| usual?(facts, step), |(_, check)| check(facts)) }
    });
    results.collect()
}

/// The guards of a step, in the order of evaluation.
pub fn guards_of(step: Step) -> Vec<Guard> {
    applying(step).map(|(guard, _)| guard).collect()
}

fn applying(step: Step) -> impl Iterator<Item = (Guard, Option<UsualCheck>)> {
    let spec = step.spec();
    TABLE.iter().copied().filter(|(guard, usual)| {
        !spec.exempt.contains(guard) && (usual.is_some() || spec.checks.iter().any(|(own, _)| own == guard))
    })
}
