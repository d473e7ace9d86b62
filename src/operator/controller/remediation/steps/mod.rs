//! Performs the steps, one per file. What a step is and when it is due is in `mainstay_core::plan::steps`.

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
    facts::Stop,
    fleet::{Member, Scope},
    plan::{Step, steps::acted_at},
    plan::{steps::restart::grace::find_grace, verification},
    pod::PodView,
    remediation::{Event, LANDS_WITHIN, Observation, Outcome, Progress},
    signal::Server,
    snapshot::Target,
};
use mainstay_resources::{Phase, RestartMethod};

use super::RunningRemediation;
use crate::{cluster, controller::report};

impl RunningRemediation<'_> {
    /// Makes the first change once, to this version of the pod. The state machine handles an unknown outcome.
    pub(super) async fn act(&self, version: &str) -> Event {
        let outcome = match self.order.step {
            Step::Reroute | Step::Rejoin => rotation::act(self, version).await,
            Step::SwitchUpstream => switch_upstream::act(self, version).await,
            Step::DialPeers => self.requested(dial_peers::dial(self).await),
            Step::Standby => standby::act(self).await,
            Step::ClearPackets => clear_packets::act(self).await,
            Step::Restart => restart::act(self, version).await,
            Step::Grow => grow::act(self).await,
            Step::Memory => memory::act(self).await,
            Step::Upgrade | Step::Rollback => image::act(self).await,
            Step::Pull => pull::act(self).await,
            Step::Rollout => rollout::act(self, version).await,
            Step::Move => move_pod::act(self, version).await,
            Step::Resync => resync::act(self).await,
            Step::Job => job::act(self).await,
            Step::Failover => failover::act(self).await,
            Step::Page => page::act(self).await,
        };
        Event::Acted { outcome, now: self.ctx.now().server.0 }
    }

    /// Makes a further change, if the cluster shows that those before it have taken effect.
    ///
    /// A step that has begun is finished whatever the other guards say by then: half of it is worse than none.
    pub(super) async fn advance(&self, stage: u8) -> Event {
        let progress = match cluster::read_stop(&self.ctx.clients.actuator, &self.ctx.installation.stop).await {
            // Halfway through a failover to a standby, neither workload has a pod.
            Ok(Stop::Stopped(why)) if self.order.step != Step::Standby => {
                Progress::Waits(format!("emergency stop is active: {why}"))
            }
            Ok(_) => match self.order.step {
                Step::SwitchUpstream => switch_upstream::advance(self).await,
                Step::Standby => standby::advance(self).await,
                Step::Grow => grow::advance(self).await,
                Step::Memory => memory::advance(self).await,
                Step::Move => move_pod::advance(self).await,
                Step::Resync => resync::advance(self, stage).await,
                _ => Progress::Done,
            },
            Err(error) => Progress::Waits(error.to_string()),
        };
        Event::Advanced { progress, now: self.ctx.now().server.0 }
    }

    pub(super) async fn observe_effect(&self) -> Observation {
        match self.order.step {
            Step::Reroute | Step::Rejoin => rotation::observe(self).await,
            Step::SwitchUpstream => switch_upstream::observe(self).await,
            Step::DialPeers | Step::ClearPackets => self.observe_request(),
            Step::Standby => standby::observe(self),
            Step::Restart => restart::observe(self),
            Step::Grow => grow::observe(self).await,
            Step::Memory => memory::observe(self),
            Step::Upgrade | Step::Rollback => image::observe(self),
            Step::Pull => pull::observe(self),
            Step::Rollout => rollout::observe(self),
            Step::Resync => resync::observe(self).await,
            Step::Job => job::observe(self).await,
            Step::Failover => failover::observe(self).await,
            Step::Move | Step::Page => self.observe_health(false),
        }
    }

    /// Removes what a resync needed only on the way, however it has ended. It is repeated until it is done or refused.
    pub(super) async fn clean_up(&self) -> Result<(), String> {
        if self.phase() == Phase::DryRun || self.order.step != Step::Resync {
            return Ok(());
        }
        match resync::clean_up(self).await {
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
        wait_or_fail(self.since_action() < LANDS_WITHIN.unsigned_abs(), why)
    }

    /// The target as it is now; `None` if it is gone.
    async fn read_target(&self) -> Result<Option<PodView>, cluster::Failed> {
        let target = &self.object.spec.target;
        let pod = cluster::read_pod(&self.ctx.clients.actuator, &self.key.namespace, &target.pod).await?;
        Ok(pod.filter(|pod| pod.uid == target.uid))
    }

    /// In seconds; `None` if the target keeps its own.
    pub(super) fn find_grace(&self) -> Option<u32> {
        self.ask(|scope| find_grace(scope.get(&self.order.uid)?, self.order.step))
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
        let target = &self.object.spec.target;
        self.observe_pod(|scope| scope.find_successor(&target.slot, &target.uid, stays), None)
    }

    /// Asks the fleet about the policy of this step.
    fn ask<T>(&self, question: impl FnOnce(Scope<'_>) -> Option<T>) -> Option<T> {
        question(self.ctx.fleet().scope(&self.policy_key(), self.ctx.now())?)
    }

    fn observe_pod(
        &self,
        find: impl FnOnce(Scope<'_>) -> Option<Member<'_>>,
        changed_at: Option<Server>,
    ) -> Observation {
        verification::observe(self.ctx.fleet().scope(&self.policy_key(), self.ctx.now()), find, changed_at)
    }

    /// The first pod that fits, which has had another release since the action.
    fn observe_release(&self, fits: &dyn Fn(&PodView) -> bool) -> Observation {
        self.observe_pod(|scope| scope.find(fits), acted_at(&self.object).or(Some(self.ctx.now().server)))
    }

    /// After a request to the pod: it is healthy, and nothing calls for the step any more.
    fn observe_request(&self) -> Observation {
        let triggers = self.find_target().into_iter().flat_map(|target| target.facts.triggers);
        let mut due = triggers.filter(|trigger| trigger.step == self.order.step);
        due.next().map_or_else(|| self.observe_health(true), |trigger| Observation::NotYet(trigger.evidence))
    }

    /// The target, as the cache has it.
    fn cached_pod(&self) -> Option<Arc<PodView>> {
        self.current_pod().filter(|pod| pod.uid == self.order.uid)
    }

    /// The target, as its policy evaluates it now.
    fn find_target(&self) -> Option<Target> {
        self.snapshot()?.targets.into_iter().find(|target| target.facts.uid == self.order.uid)
    }

    /// The same for the pods of its replica: the target, its replacement, or both.
    fn list_targets_in_slot(&self) -> impl Iterator<Item = Target> {
        let targets = self.snapshot().into_iter().flat_map(|snapshot| snapshot.targets);
        targets.filter(|target| target.facts.slot == self.object.spec.target.slot)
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

fn wait_or_fail(has_time_left: bool, why: String) -> Progress {
    if has_time_left { Progress::Waits(why) } else { Progress::Failed(why) }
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
