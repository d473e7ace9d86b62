//! Obstacles to steps that only objects show which are not cached: Services and disruption budgets.

use std::collections::BTreeMap;

use mainstay_core::{
    limitations::{EvictionObstacle, ServiceObstacle, find_eviction_obstacle, restarts_by_eviction},
    pod::Place,
    policy::Key,
    signal::Mono,
    snapshot::{PolicySnapshot, Target},
};
use parking_lot::Mutex;

use super::context::Context;
use crate::cluster::{
    self, Verb,
    clients::{DEADLINE, deadline},
};

/// Milliseconds.
const READ_EVERY: u64 = 600_000;
const IN_AN_INCIDENT_READ_EVERY: u64 = 120_000;
/// A user who has just removed one looks at the status.
const OBSTACLE_READ_EVERY: u64 = 25_000;

/// By policy: when it was last looked for, and what was found.
#[derive(Debug)]
pub struct Obstacles<T>(Mutex<BTreeMap<Key, (Mono, Option<T>)>>);

impl<T> Default for Obstacles<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> Obstacles<T> {
    pub fn forget_policy(&self, key: &Key) {
        self.0.lock().remove(key);
    }

    pub fn get(&self, key: &Key) -> Option<T> {
        self.0.lock().get(key)?.1.clone()
    }

    /// If `read` fails, what was known stays.
    async fn refresh(
        &self,
        ctx: &Context,
        snapshot: &PolicySnapshot,
        now: Mono,
        read: impl Future<Output = Result<Option<T>, cluster::Failed>>,
    ) -> Option<T> {
        let key = Key::of(&snapshot.policy);
        let every = if self.get(&key).is_some() {
            OBSTACLE_READ_EVERY
        } else if snapshot.targets.iter().any(Target::may_need_a_step) {
            IN_AN_INCIDENT_READ_EVERY
        } else {
            READ_EVERY
        };
        if ctx.leads()
            && self
                .0
                .lock()
                .get(&key)
                .is_none_or(|(read_at, _)| now.since(*read_at) >= every && !ctx.are_steps_waiting())
        {
            let found = read.await.unwrap_or_else(|_| self.get(&key));
            self.0.lock().insert(key.clone(), (now, found));
        }
        self.get(&key)
    }
}

/// That of the first pod that takes part in the rotation.
pub async fn read_service_obstacle(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    now: Mono,
) -> Option<ServiceObstacle> {
    let matters = snapshot.policy.escalation.reroute.is_some() && snapshot.targets.len() > 1;
    let first = snapshot.targets.iter().find(|target| matters && target.live.pod.place() != Place::Nowhere)?;
    let read = async { Ok(ctx.list_services(&first.pod.namespace).await?.find_obstacle(&first.pod)) };
    ctx.known.service_obstacles.refresh(ctx, snapshot, now, Box::pin(read)).await
}

/// Whether clients depend on Mainstay for the successor of the first pod.
pub async fn read_dependent_service(ctx: &Context, snapshot: &PolicySnapshot, now: Mono) -> Option<String> {
    let steps = &snapshot.policy.escalation;
    let gives_label = steps.switch_upstream.is_some() || steps.reroute.is_some_and(|reroute| reroute.add_label);
    let pod = &snapshot.targets.first().filter(|_| gives_label)?.pod;
    let read = async {
        let services = ctx.list_services(&pod.namespace).await?;
        let found = cluster::find_dependent_service(&ctx.clients.actuator, services.all(), pod, true);
        deadline(DEADLINE, found).await.map_err(|error| cluster::Failed::of("read a workload", Verb::Read, &error))
    };
    ctx.known.dependent_services.refresh(ctx, snapshot, now, Box::pin(read)).await
}

/// That of the first pod.
pub async fn read_eviction_obstacle(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    now: Mono,
) -> Option<EvictionObstacle> {
    let (policy, pods) = (&snapshot.policy, u64::try_from(snapshot.targets.len()).ok()?);
    let first = snapshot.targets.first().filter(|_| policy.mode.acts() && restarts_by_eviction(policy))?;
    let read = async {
        Ok(find_eviction_obstacle(
            cluster::read_disruption_budgets(&ctx.clients.actuator, &first.pod).await?.iter(),
            pods,
        ))
    };
    ctx.known.eviction_obstacles.refresh(ctx, snapshot, now, Box::pin(read)).await
}
