//! Obstacles to steps that only objects show which are not cached: Services and disruption budgets.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use mainstay_core::{
    limitations::{EvictionObstacle, find_eviction_obstacle, restarts_by_eviction},
    pod::{Place, Services},
    policy::Key,
    signal::{Mono, Now},
    snapshot::PolicySnapshot,
};

use super::context::Context;
use crate::cluster;

/// Milliseconds.
const READ_EVERY: u64 = 600_000;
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
    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, (Mono, Option<T>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn forget_policy(&self, key: &Key) {
        self.lock().remove(key);
    }

    /// If `read` fails or finds no pod, what was known stays.
    async fn find<R>(
        &self,
        key: Key,
        now: Mono,
        read: impl Future<Output = Result<Option<R>, cluster::Failed>>,
        judge: impl FnOnce(R) -> Option<T>,
    ) -> Option<T> {
        let (read_at, known) = self.lock().get(&key).cloned().unzip();
        let known = known.flatten();
        if read_at.is_some_and(|at| now.since(at) < if known.is_some() { OBSTACLE_READ_EVERY } else { READ_EVERY })
        {
            return known;
        }
        let found = read.await.ok().flatten().map_or(known, judge);
        self.lock().insert(key, (now, found.clone()));
        found
    }
}

/// Whether no Service follows the rotation of the first pod that takes part in it.
pub async fn lacks_service(ctx: &Context, snapshot: &PolicySnapshot, now: Now) -> bool {
    let matters = snapshot.policy.escalation.reroute.is_some() && snapshot.targets.len() > 1;
    let first = snapshot.targets.iter().find(|target| matters && target.live.pod.place() != Place::Nowhere);
    let (Some(target), key) = (first, Key::of(&snapshot.policy)) else { return false };
    let read =
        Box::pin(cluster::read_rotation(&ctx.clients.actuator, &key.namespace, &target.facts.pod, now.server));
    let missing = ctx.known.missing_services.find(key.clone(), now.mono, read, |(_, rotation)| {
        (rotation.services == Services::Read(Vec::new())).then_some(())
    });
    missing.await.is_some()
}

/// That of the first pod.
pub async fn read_eviction_obstacle(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    now: Mono,
) -> Option<EvictionObstacle> {
    let (policy, key, pods) =
        (&snapshot.policy, Key::of(&snapshot.policy), u64::try_from(snapshot.targets.len()).ok()?);
    let first = snapshot.targets.first().filter(|_| policy.mode.acts() && restarts_by_eviction(policy))?;
    let read = Box::pin(cluster::read_disruption_budgets(&ctx.clients.actuator, &key.namespace, &first.facts.pod));
    ctx.known
        .eviction_obstacles
        .find(key.clone(), now, read, |budgets| find_eviction_obstacle(budgets.iter(), pods))
        .await
}
