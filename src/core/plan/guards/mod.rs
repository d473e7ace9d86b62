//! Guards: reasons not to act. All guards of a step are evaluated every time, and the first that blocks it is the refusal. A
//! guard is a function and one row of the table below, which gives its name, its meaning and the steps that are exempt.

pub(super) mod checks;
pub(super) mod claims;
pub(super) mod failover;
mod job;
pub(super) mod overload;
pub(super) mod peers;
mod progress;
pub(super) mod rotation;
mod start;
mod trial;

use serde::{Deserialize, Serialize};

use super::{Facts, Step, escalation};
use crate::signal::Mono;

type Check = fn(&Facts<'_>) -> Option<Blocked>;

macro_rules! checks_by_step {
    (_ => $usual:expr $(, $($own:tt)*)?) => { checks_by_step!(@ Some($usual); $($($own)*)?) };
    (@ $usual:expr; $($($step:ident)+ => $check:expr),* $(,)?) => {{
        let usual: Option<Check> = $usual;
        #[allow(unused_mut)]
        let mut checks = [usual; Step::ALL.len()];
        $($(checks[Step::$step as usize] = Some($check);)+)*
        checks
    }};
    ($($own:tt)*) => { checks_by_step!(@ None; $($own)*) };
}

/// Per guard: its meaning, its name, the steps that are exempt from it, its check before every other step (`_`), and the steps
/// that have a check of their own. So a new step is guarded unless it is named. The order is the order of evaluation.
macro_rules! guards {
    ($($(#[doc = $doc:literal])+ $name:ident $(except $($exempt:ident)+)? { $($checks:tt)* })*) => {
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

        const TABLE: &[(Guard, [Option<Check>; Step::ALL.len()])] = &[$((Guard::$name, {
            #[allow(unused_mut)]
            let mut checks: [Option<Check>; Step::ALL.len()] = checks_by_step!($($checks)*);
            $($(checks[Step::$exempt as usize] = None;)+)?
            checks
        }),)*];
    };
}

// Why steps are exempt:
// - Reroute disrupts no pod: young pods, syncing pods and rollouts do not block it. But it must not empty a Service.
// - Rejoin ends a change, so that a pause does not block it.
// - Job may help a node that crashes again and again, or whose data are unusable.
// - Failover touches no pod: a rollout, a lost machine or few healthy others do not block it.
// - Page only alerts.
guards! {
    /// The emergency stop is active.
    EmergencyStop except Page { _ => checks::emergency_stop }
    /// The custom resource definitions are older than this operator, or a later version has written the ledger.
    OldSchema { _ => checks::old_schema, Page => checks::old_crds }
    /// Another installation owns this network, or another policy acts on this pod with the same priority.
    Conflict { _ => claims::conflict }
    /// Another policy acts on this pod with a higher priority.
    Outranked { _ => claims::outranked }
    /// The policy only observes.
    Mode { _ => checks::mode }
    /// The step needs an approval that was not given, or cannot be given.
    Approval except Rejoin Page { _ => checks::approval }
    /// The policy is paused.
    Paused except Rejoin Page { _ => checks::paused }
    /// The pod has opted out, has no controller, or is protected.
    NeverTouched except Page { _ => checks::never_touched }
    /// The pod is gone or is being deleted.
    Moved except Page { _ => checks::moved, Failover => failover::moved }
    /// A rollout is in progress.
    Rollout except Reroute Rejoin Failover Page { _ => checks::rollout }
    /// The Kubernetes node is cordoned or not ready.
    NodeUnfit except Reroute Rejoin Failover Page { _ => checks::node_unfit }
    /// The kubelet restarts a container of the pod again and again.
    CrashLoop except Reroute Rejoin Job Failover Page { _ => checks::crash_loop }
    /// A restart cannot repair the cause.
    Cause except Reroute Rejoin Job Page { _ => checks::cause, Failover => failover::cause }
    /// The `CronJob` is missing, is not suspended, or may not be run.
    CronJob { Job => job::runnable }
    /// Outside of the times in which the policy acts.
    Window except Reroute Rejoin Page { _ => checks::window }
    /// The telemetry may be wrong, and not the targets.
    TelemetryLost except Rejoin Page {
        _ => checks::telemetry_lost,
        Reroute => rotation::no_other_is_healthy,
        Restart => trial::telemetry_lost,
    }
    /// All unhealthy targets are on one Kubernetes node or in one zone, or they share an overload.
    Correlated except Reroute Rejoin Failover Page {
        _ => |facts| checks::correlated(facts).or_else(|| overload::shared(facts)),
    }
    /// The policy suddenly has far more targets than before.
    Growth except Reroute Rejoin Page { _ => checks::growth }
    /// A node that the target depends on is being remediated.
    Dependency except Reroute Rejoin Failover Page { _ => checks::dependency }
    /// The chain is about to be upgraded, or waits for it.
    Upgrading except Rejoin Page { _ => checks::upgrading }
    /// The nodes of the network follow two chains.
    Diverged except Rejoin Page { _ => checks::diverged }
    /// The chain as a whole makes no blocks.
    NetworkStalled except Rejoin Page {
        _ => checks::network_stalled,
        Reroute => rotation::network_stalled,
        Restart => trial::network_stalled,
    }
    /// The target is not unhealthy by fresh evidence.
    Evidence { _ => checks::evidence, Reroute => rotation::evidence, Rejoin => rotation::is_well }
    /// The target does not answer this replica, and no other replica confirms that.
    Unconfirmed except Rejoin Page { _ => peers::unconfirmed }
    /// The cache of pods is out of date.
    StaleCache except Page { _ => checks::stale_cache }
    /// The pod has started a short time ago.
    WarmUp except Reroute Rejoin Page { _ => start::containers_warm_up, Job Failover => start::pod_warms_up }
    /// No pod of the policy has ever answered, so the port may be the wrong one.
    NeverAnswered except Rejoin Failover Page { _ => start::never_answered }
    /// The pod runs its init containers, or the node has not answered since it started.
    Starting except Reroute Rejoin Failover Page { _ => start::node_starts, Job => start::pod_is_pending }
    /// The node is stuck at a block that was slow for the whole network.
    HeavyBlock except Reroute Rejoin Failover Page { _ => progress::heavy_block }
    /// The node is catching up and makes progress.
    Progress except Reroute Rejoin Failover Page { _ => progress::progress }
    /// The pod left its Services a short time ago, and may recover by itself.
    Rerouted except Reroute Rejoin Failover { _ => rotation::settling }
    /// No Service selects the pod, it is the last ready pod of one, or it was moved a short time ago.
    Rotation { Reroute => rotation::may_leave, Rejoin => rotation::may_return }
    /// Another signer would not help, or no other member may sign.
    Failover { Failover => failover::helps }
    /// Every attempt of this incident is used up.
    Exhausted {
        Reroute => rotation::exhausted,
        Restart => |facts| escalation::exhausted(facts, Step::Restart),
        Job => |facts| escalation::exhausted(facts, Step::Job),
        Failover => |facts| escalation::exhausted(facts, Step::Failover),
    }
    /// The cooldown after the last step is not over.
    Cooldown {
        Restart => |facts| escalation::cooldown(facts, Step::Restart),
        Job => |facts| escalation::cooldown(facts, Step::Job),
        Failover => |facts| escalation::cooldown(facts, Step::Failover),
        Page => escalation::dry_run_wait,
    }
    /// A budget of the policy, the target or the network is used up.
    Budget except Reroute Rejoin Page { _ => checks::budget }
    /// Too many targets were acted on in a short time.
    Storm except Reroute Rejoin Page { _ => checks::storm }
    /// Too few other targets are healthy.
    MinHealthy except Reroute Rejoin Failover Page { _ => checks::min_healthy, Restart => trial::min_healthy }
    /// Other targets are being acted on.
    MaxConcurrent except Page { _ => checks::max_concurrent, Reroute Rejoin => rotation::one_at_a_time }
    /// The ledger has no room for another entry.
    LedgerFull {}
    /// A `PodDisruptionBudget` does not allow the eviction, or could not be read.
    DisruptionBudget {}
    /// The last attempt was withdrawn a short time ago.
    Withdrawn {}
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
    pub(super) fn because(why: impl Into<String>) -> Option<Self> {
        Some(Self { why: why.into(), until: None })
    }

    pub(super) fn until(at: Mono, why: impl Into<String>) -> Option<Self> {
        Some(Self { why: why.into(), until: Some(at) })
    }
}

/// Evaluates every guard of a step: with the facts of the cache for a proposal, and with live ones right before the act.
pub fn all(facts: &Facts<'_>, step: Step) -> Vec<GuardResult> {
    checks(step).map(|(guard, check)| GuardResult { guard, held: check(facts) }).collect()
}

/// The guards of a step, in the order of evaluation.
pub fn guards_of(step: Step) -> Vec<Guard> {
    checks(step).map(|(guard, _)| guard).collect()
}

fn checks(step: Step) -> impl Iterator<Item = (Guard, Check)> {
    TABLE.iter().filter_map(move |(guard, checks)| Some((*guard, checks[step as usize]?)))
}
