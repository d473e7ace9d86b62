//! Changes the rotation of the pods that share the step of a remediation.

use std::sync::Arc;

use futures::future::join_all;
use mainstay_core::{
    facts::{Live, Stop},
    plan::{DecisionContext, LARGEST_BATCH, Step},
    pod::PodView,
    signal::Server,
    snapshot::PolicySnapshot,
};

use super::RunningRemediation;
use crate::{
    cluster::{self, Outcome, RotationOrder},
    controller::{peers::Others, report},
};

const AT_ONCE: usize = 8;
/// The choice and the writes each end after this time (milliseconds), so that the last check still holds. The next remediation
/// takes the rest.
const WITHIN: u64 = 3_000;

impl RunningRemediation<'_> {
    /// From the cache, because each write is conditional on the version of its pod.
    pub(super) async fn choose_batch(&self, round: &DecisionContext<'_>, most: usize) -> Vec<Arc<PodView>> {
        let (ctx, step, mut batch) = (self.ctx, self.order.step, Vec::new());
        // Once for each remediation: the endpoints may not show an earlier batch yet.
        if most == 0 || self.object.status.as_ref().is_some_and(|status| !status.other_pods.is_empty()) {
            return batch;
        }
        let Ok(services) = ctx.list_services(&self.key.namespace).await else { return batch };
        let (mut others, until) = (Others::default(), ctx.clock.mono().plus(WITHIN));
        for target in &round.snapshot().targets {
            let pod = &target.pod;
            if pod.uid == self.order.uid
                || !round.may_join_batch(step, target, &target.live)
                || ctx.installation.is_protected(pod)
                || !services.has_exactly(pod, &self.services)
            {
                continue;
            }
            if batch.len() == most || ctx.clock.mono() >= until {
                break;
            }
            if target.facts.health.is_a_silence() {
                let peers = others.say(ctx, &self.object.spec.policy.uid, &pod.uid).await;
                if !round.may_join_batch(step, target, &Live { peers, ..target.live.clone() }) {
                    continue;
                }
            }
            batch.push(Arc::clone(pod));
        }
        if step == Step::Reroute { ctx.keep_owned_pods(batch).await } else { batch }
    }

    /// The journal gets the pods of a batch after their writes, and so lacks them if those were interrupted. A policy has one lock
    /// for changes of rotation, so they are the pods that it has changed since that lock was taken.
    pub(super) fn recall_batch(&mut self, snapshot: &PolicySnapshot, locked_at: Server, now: Server) {
        let (order, policy) = (&self.order, &self.object.spec.policy.uid);
        let is_unrecorded = self.was_interrupted && order.step.is_a_rotation();
        let Some(status) = self.object.status.as_mut().filter(|of| is_unrecorded && of.other_pods.is_empty())
        else {
            return;
        };
        let changed = snapshot.targets.iter().map(|target| &target.pod).filter(|pod| {
            pod.uid != order.uid
                && pod.rotated_by == *policy
                && pod.rotated_at >= Some(locked_at)
                && Some(pod.rotation(now).place) == order.step.place()
        });
        status.other_pods = changed.take(LARGEST_BATCH as usize).map(|pod| pod.name.clone()).collect();
    }

    /// The writes of a large batch take seconds, in which a person may stop Mainstay or pause the policy.
    async fn may_continue_batch(&self) -> bool {
        let (ctx, Some(snapshot)) = (self.ctx, self.snapshot()) else { return false };
        snapshot.policy.generation == self.object.spec.policy.generation
            && self.is_current(&snapshot.policy).await.is_ok()
            && cluster::read_stop(&ctx.clients.actuator, &ctx.installation.stop)
                .await
                .is_ok_and(|stop| stop == Stop::Go)
    }

    /// Before the target itself: when the endpoints show its change, which frees the lock, they also show these.
    pub(super) async fn rotate_batch(&mut self) {
        let (ctx, step, until) = (self.ctx, self.order.step, self.ctx.clock.mono().plus(WITHIN));
        for (index, pods) in std::mem::take(&mut self.batch).chunks(AT_ONCE).enumerate() {
            if ctx.clock.mono() >= until || (index > 0 && !self.may_continue_batch().await) {
                break;
            }
            let policy = &self.object.spec.policy.uid;
            let orders: Vec<_> = pods
                .iter()
                .map(|pod| RotationOrder {
                    serves: step == Step::Rejoin,
                    policy: policy.clone(),
                    ..RotationOrder::back(pod, ctx.now().server)
                })
                .collect();
            let outcomes =
                join_all(orders.iter().map(|order| cluster::rotate(&ctx.clients.actuator, order))).await;
            for (RotationOrder { pod, .. }, outcome) in orders.into_iter().zip(outcomes) {
                report::effect(&ctx.metrics, step.name(), outcome.label());
                tracing::info!(remediation = self.key.name, pod, outcome = outcome.label(), "{}", step.name());
                // The next entry of the journal stores it.
                self.object
                    .status
                    .get_or_insert_default()
                    .other_pods
                    .extend((outcome == Outcome::Done).then_some(pod));
            }
        }
    }
}
