//! Performs the steps, one per file. What a step is and when it is due is in `mainstay_core::plan::steps`.

#![expect(
    clippy::unused_async_trait_impl,
    reason = "steps that only read the caches share a trait with those that wait"
)]

mod clear_packets;
mod dial_peers;
mod failover;
mod grow;
mod image;
mod job;
mod memory;
mod move_pod;
mod page;
mod pull;
mod restart;
mod resync;
mod rollout;
mod rotation;
mod standby;
mod switch_upstream;

use std::sync::Arc;

use mainstay_core::{
    plan::{Step, steps::acted_at},
    pod::PodView,
    remediation::{Event, LANDS_WITHIN, Observation, Outcome, Progress},
    snapshot::Stop,
};
use mainstay_resources::{Phase, RestartMethod};

use super::RunningRemediation;
use crate::{cluster, controller::report};

trait Perform {
    /// Makes the first change once, to this version of the pod. The state machine handles an unknown outcome.
    async fn act(running: &RunningRemediation<'_>, version: &str) -> Outcome;

    /// Makes a further change, if the cluster shows that those before it have taken effect.
    async fn advance(_: &RunningRemediation<'_>, _stage: u8) -> Progress {
        Progress::Done
    }

    async fn observe(running: &RunningRemediation<'_>) -> Observation;

    /// Removes what it needed only on the way, however it has ended. It is repeated until it is done or refused.
    async fn clean_up(_: &RunningRemediation<'_>) -> cluster::Outcome {
        cluster::Outcome::Done
    }
}

macro_rules! perform {
    ($step:expr, $($call:tt)*) => {
        match $step {
            Step::Reroute | Step::Rejoin => rotation::Rotation::$($call)*.await,
            Step::SwitchUpstream => switch_upstream::SwitchUpstream::$($call)*.await,
            Step::DialPeers => dial_peers::DialPeers::$($call)*.await,
            Step::Standby => standby::Standby::$($call)*.await,
            Step::ClearPackets => clear_packets::ClearPackets::$($call)*.await,
            Step::Restart => restart::Restart::$($call)*.await,
            Step::Grow => grow::Grow::$($call)*.await,
            Step::Memory => memory::Memory::$($call)*.await,
            Step::Upgrade | Step::Rollback => image::Image::$($call)*.await,
            Step::Pull => pull::Pull::$($call)*.await,
            Step::Rollout => rollout::Rollout::$($call)*.await,
            Step::Move => move_pod::Move::$($call)*.await,
            Step::Resync => resync::Resync::$($call)*.await,
            Step::Job => job::Job::$($call)*.await,
            Step::Failover => failover::Failover::$($call)*.await,
            Step::Page => page::Page::$($call)*.await,
        }
    };
}

impl RunningRemediation<'_> {
    pub(super) async fn act(&self, resource_version: &str) -> Event {
        let outcome = perform!(self.order.step, act(self, resource_version));
        Event::Acted { outcome, now: self.ctx.now().server.0 }
    }

    /// A step that has begun is finished whatever the other guards say by then: half of it is worse than none.
    pub(super) async fn advance(&self, stage: u8) -> Event {
        let progress = match cluster::read_stop(&self.ctx.clients.actuator, &self.ctx.installation.stop).await {
            // Halfway through a failover to a standby, neither workload has a pod.
            Ok(Stop::Stopped(why)) if self.order.step != Step::Standby => {
                Progress::Waits(format!("emergency stop is active: {why}"))
            }
            Ok(_) => perform!(self.order.step, advance(self, stage)),
            Err(error) => Progress::Waits(error.to_string()),
        };
        Event::Advanced { progress, now: self.ctx.now().server.0 }
    }

    pub(super) async fn observe_effect(&self) -> Observation {
        perform!(self.order.step, observe(self))
    }

    pub(super) async fn clean_up(&self) -> Result<(), String> {
        if self.phase() == Phase::DryRun {
            return Ok(());
        }
        match perform!(self.order.step, clean_up(self)) {
            cluster::Outcome::Done => Ok(()),
            // The lock must not be held for ever.
            cluster::Outcome::Refused(why) => {
                tracing::warn!(remediation = self.key.name, why, "could not clean up after a remediation");
                Ok(())
            }
            outcome => Err(outcome.to_string()),
        }
    }

    /// In milliseconds.
    fn since_action(&self) -> u64 {
        acted_at(&self.object).map_or(0, |at| self.ctx.now().server.since(at))
    }

    /// For a first change that the cluster does not show: a late write may still arrive.
    fn await_first_change(&self, why: String) -> Progress {
        if self.since_action() < LANDS_WITHIN.unsigned_abs() {
            Progress::Waits(why)
        } else {
            Progress::Failed(why)
        }
    }

    /// The target as it is now; `None` if it is gone.
    async fn read_target(&self) -> Result<Option<PodView>, cluster::Failed> {
        let target = &self.object.spec.target;
        let pod = cluster::read_pod(&self.ctx.clients.actuator, &self.key.namespace, &target.pod).await?;
        Ok(pod.filter(|pod| pod.uid == target.uid))
    }

    /// In seconds; `None` if the target keeps its own.
    pub(super) fn find_grace(&self) -> Option<u32> {
        self.ctx.fleet().find_grace(&self.policy_key(), &self.order.uid, self.order.step, self.ctx.clock.mono())
    }

    async fn remove_target(&self, method: RestartMethod, resource_version: &str) -> Outcome {
        let target = &self.object.spec.target;
        // On a lost machine, no process learns of its deletion.
        let is_lost = self.order.step == Step::Move && method == RestartMethod::Delete;
        let order = cluster::RestartOrder {
            grace: self.find_grace().filter(|_| !is_lost),
            namespace: self.key.namespace.clone(),
            pod: target.pod.clone(),
            uid: target.uid.clone(),
            resource_version: resource_version.to_owned(),
            method,
        };
        self.answered(cluster::restart(&self.ctx.clients.actuator, &order).await)
    }

    /// The `Job` has the name of the remediation.
    async fn run_job(&self, cron_job: &str, revision: &str) -> cluster::Outcome {
        let target = &self.object.spec.target;
        let order = cluster::JobOrder {
            namespace: self.key.namespace.clone(),
            cron_job: cron_job.to_owned(),
            revision: revision.to_owned(),
            within: self.order.within,
            name: self.key.name.clone(),
            purpose: cluster::Purpose::Remediation {
                uid: self.uid.clone(),
                target: target.pod.clone(),
                slot: target.slot.clone(),
            },
        };
        cluster::run_job(&self.ctx.clients.actuator, &order).await
    }

    /// The pod that fills the target's slot now. `stays`: the step does not replace the target.
    fn observe_health(&self, stays: bool) -> Observation {
        let (target, now) = (&self.object.spec.target, self.ctx.clock.mono());
        self.ctx.fleet().observe(&self.policy_key(), &target.slot, &target.uid, stays, now)
    }

    /// The first pod that fits, which has had another release since the action.
    fn observe_release(&self, fits: &dyn Fn(&PodView) -> bool) -> Observation {
        let now = self.ctx.now();
        let since = acted_at(&self.object).unwrap_or(now.server);
        self.ctx.fleet().observe_release(&self.policy_key(), fits, since, now)
    }

    /// After a request to the pod: it is healthy, and nothing calls for the step any more.
    fn observe_request(&self) -> Observation {
        let targets = self.snapshot().into_iter().flat_map(|snapshot| snapshot.targets);
        let own =
            targets.filter(|target| target.facts.uid == self.order.uid).flat_map(|target| target.facts.triggers);
        let mut due = own.filter(|trigger| trigger.step == self.order.step);
        due.next().map_or_else(|| self.observe_health(true), |trigger| Observation::NotYet(trigger.evidence))
    }

    /// The target, as the cache has it.
    fn cached_pod(&self) -> Option<Arc<PodView>> {
        let target = &self.object.spec.target;
        self.ctx.stores.pods.get(&self.key.namespace, &target.pod).filter(|pod| pod.uid == target.uid)
    }

    /// A pod that refuses a request would refuse another.
    fn requested(&self, result: Result<(), String>) -> Outcome {
        self.answered(result.map_or_else(cluster::Outcome::Refused, |()| cluster::Outcome::Done))
    }

    fn answered(&self, outcome: cluster::Outcome) -> Outcome {
        let (step, pod) = (self.order.step.name(), &self.object.spec.target.pod);
        report::effect(&self.ctx.metrics, step, outcome.label());
        tracing::info!(remediation = self.key.name, pod, outcome = outcome.label(), "{step}");
        match outcome {
            cluster::Outcome::Done => Outcome::Done,
            // Gone or changed: the next check finds out which, and whether this remediation may have caused it.
            cluster::Outcome::Gone => Outcome::Moved("the pod is gone".into()),
            cluster::Outcome::Moved(why) => Outcome::Moved(why),
            cluster::Outcome::Blocked(why) | cluster::Outcome::Misconfigured(why) => Outcome::Blocked(why),
            cluster::Outcome::Throttled { retry_after_ms } => {
                Outcome::Blocked(format!("the API server throttles: retry in {retry_after_ms} ms"))
            }
            cluster::Outcome::Refused(why) => Outcome::Refused(why),
            cluster::Outcome::Unknown(why) => Outcome::Unknown(why),
        }
    }
}

/// A further change is repeated until it is made.
fn progress(outcome: cluster::Outcome) -> Progress {
    match outcome {
        cluster::Outcome::Done => Progress::Done,
        cluster::Outcome::Refused(why) => Progress::Failed(why),
        outcome => Progress::Waits(outcome.to_string()),
    }
}

/// The journal has the action of the step that it is taken for.
fn no_action() -> Outcome {
    Outcome::Refused("the remediation has no action of this step".into())
}
