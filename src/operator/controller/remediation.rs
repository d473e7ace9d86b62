//! Runs remediations: performs the effects that the executor returns, and passes the outcomes back to it.

use std::sync::Arc;

use mainstay_core::{
    plan::{Step, ledger, steps::acted_at},
    pod::{PodView, Switch},
    remediation::{self, Effect, End, Event, Executor, LANDS_WITHIN, LockOutcome, Observation, Order},
    signal::Server,
    snapshot::PolicySnapshot,
};
use mainstay_resources::{NetworkLedgerSpec, NodeHealthPolicy, NodeRemediation, Phase};

use super::{
    context::{Context, key_of},
    report,
};
use crate::cluster::{self, clients::CLOCK_RESOLUTION, journal, ledger as ledgers, watch::Key};

mod batch;
mod look;
mod steps;
pub mod unreadable;

/// What a longer grace period than the pod's own leaves of `within` (milliseconds).
const LEAST_TIME_TO_START: u64 = 300_000;
/// Interval while the network belongs to another installation (milliseconds).
const TICK: u64 = 30_000;
/// How long the other installation has to end a deleted remediation (milliseconds).
const ABANDONED: u64 = 600_000;
/// Delay after a failed read or write (milliseconds).
const RETRY: u64 = 2_000;

/// Why an effect could not be performed. Only its text is used.
type Error = Box<dyn std::error::Error + Send + Sync>;

/// Advances one remediation as far as possible. Returns after how long to continue (milliseconds).
pub async fn reconcile(ctx: Arc<Context>, key: Key) -> Option<u64> {
    let cached = ctx.stores.remediations.get(&key.namespace, &key.name)?;
    if !ctx.leads() {
        return None;
    }
    if ctx.is_of_another_shard(&cached.spec.network) {
        return journal::is_held(&cached).then_some(TICK);
    }
    if ctx.is_foreign(&cached.spec.network) {
        // The owner of the network may not manage this namespace. Its lock, if any, is released by the owner.
        let deleted = cached.metadata.deletion_timestamp.as_ref().map(|time| time.0.as_millisecond());
        let deadline = cached.status.as_ref().and_then(|status| status.deadline).unwrap_or(0);
        if deleted.is_some_and(|at| ctx.now().server.since(Server(at.max(deadline))) > ABANDONED)
            && let Err(error) = journal::let_go(&ctx.clients.actuator, &cached.metadata).await
        {
            tracing::warn!(remediation = key.name, %error, "could not remove the finalizer of a remediation");
        }
        return Some(TICK);
    }
    let object = match cached.phase() {
        phase if phase.is_final() && !journal::is_held(&cached) => return None,
        // The cache suffices: the next change is a compare-and-swap.
        Phase::Verifying => NodeRemediation::clone(&cached),
        // Never act on a cached phase.
        _ => match journal::get(&ctx.clients.actuator, &key.namespace, &key.name).await {
            Ok(Some(live)) => live,
            Ok(None) => return None,
            Err(error) => {
                tracing::warn!(remediation = key.name, %error, "could not read a remediation");
                report::reconcile_error(&ctx.metrics, "remediation", "read");
                return Some(RETRY);
            }
        },
    };
    let mut running = RunningRemediation::new(&ctx, object)?;
    running.run().await
}

/// One running remediation.
struct RunningRemediation<'a> {
    ctx: &'a Context,
    object: NodeRemediation,
    order: Order,
    key: Key,
    uid: String,
    /// The Services that this remediation changes, as of the last check.
    services: Vec<String>,
    /// How the pod is taken out of rotation, as of the last check.
    switch: Switch,
    /// The other pods whose rotation changes with its own, as of the last check.
    batch: Vec<Arc<PodView>>,
    /// Whether an earlier run had announced the step.
    was_interrupted: bool,
}

impl<'a> RunningRemediation<'a> {
    fn new(ctx: &'a Context, object: NodeRemediation) -> Option<Self> {
        let uid = object.metadata.uid.clone()?;
        let key = key_of(&object.metadata);
        let created_at = ctx.known.ages.created(&uid, stamped(&object), ctx.now()).0;
        let order = Order::of(&object.spec.action, &object.spec.target.uid, created_at);
        let mut running = Self {
            ctx,
            was_interrupted: object.phase() == Phase::Acting,
            object,
            order,
            key,
            uid,
            services: Vec::new(),
            switch: Switch::default(),
            batch: Vec::new(),
        };
        // `within` begins when the old pod has ended, so the deadline and the lock allow for its whole grace period.
        let old_pod = running
            .current_pod()
            .filter(|pod| pod.uid == running.order.uid && running.order.step == Step::Restart);
        if let Some(pod) = old_pod {
            let within = running.order.within;
            // Most pods do not use a lengthened period, so it puts off neither the next step nor the page, if time is left to start.
            let granted = u64::from(running.find_grace().unwrap_or(0)) * 1_000;
            let least = granted + within.min(LEAST_TIME_TO_START);
            running.order.within = within.saturating_add(pod.grace.saturating_mul(1_000)).max(least);
        }
        Some(running)
    }

    async fn run(&mut self) -> Option<u64> {
        if !self.phase().is_final()
            && let Err(error) = self.hold().await
        {
            tracing::warn!(remediation = self.key.name, %error, "could not add the finalizer to a remediation");
            return Some(RETRY);
        }
        let status = self.object.status.clone().unwrap_or_default();
        let final_and_free = status.phase.is_final() && !journal::is_held(&self.object);
        if final_and_free {
            return None;
        }
        let end = End::of(status.phase, &status.reason, status.acted_at);
        let mut executor = Executor::resume(status.phase, self.deadline(status.deadline), &end)
            .at_stage(&self.order, status.stage);
        let is_awaited = status.phase == Phase::Verifying && self.ctx.queues.remediations.runs_ahead(&self.key);
        let can_wait = self.order.step.is_a_rotation() && !is_awaited;
        let failed = |error: Error| Event::Failed(error.to_string());
        while self.ctx.leads() {
            let event = match executor.begin(&self.order, self.ctx.clock.mono()) {
                Ok(Effect::Look) => self.look().await.unwrap_or_else(failed),
                Ok(Effect::TakeLock { simulated }) => self.take_lock(simulated).await.unwrap_or_else(failed),
                Ok(Effect::Write(entry)) => self.write(&entry).await.unwrap_or_else(failed),
                Ok(Effect::Act { resource_version }) => {
                    self.rotate_batch().await;
                    self.act(&resource_version).await
                }
                Ok(Effect::Advance { stage }) => self.advance(stage).await,
                // Steps that are not taken yet come first.
                Ok(Effect::Observe { .. }) if can_wait && self.ctx.are_steps_waiting() => return Some(RETRY),
                Ok(Effect::Observe { deadline }) => self.observe(deadline).await,
                // The next resync must know that this one was in vain, and learns that from the cache.
                Ok(Effect::Release { .. }) if self.order.step == Step::Resync && !self.has_ended_in_cache() => {
                    return Some(RETRY);
                }
                Ok(Effect::Release { acted, exhausted }) => {
                    self.release(acted, exhausted).await.unwrap_or_else(failed)
                }
                Ok(Effect::LetGo) => self.let_go().await.unwrap_or_else(failed),
                Ok(Effect::Later(millis)) => return Some(millis),
                Ok(Effect::Nothing) => break,
                Err(why) => Event::Failed(why),
            };
            let effect = executor.effect().clone();
            if let Event::Failed(why) = &event {
                tracing::warn!(remediation = self.key.name, ?effect, why, "an effect could not be performed");
                report::reconcile_error(&self.ctx.metrics, "remediation", "effect");
            }
            let written = event == Event::Written;
            executor.finish(&self.order, event, self.ctx.clock.mono());

            if written && let Effect::Write(entry) = effect {
                report::transition(self.ctx, &self.object, &entry, self.ctx.now());
            }
        }
        None
    }

    /// The deadline, corrected for the clock that wrote it.
    fn deadline(&self, written: Option<i64>) -> Option<i64> {
        let most = self.order.within.saturating_add(remediation::LANDS_WITHIN.unsigned_abs());
        let (ages, stamped, now) = (&self.ctx.known.ages, stamped(&self.object), self.ctx.now());
        written.map(|at| ages.deadline(&self.uid, (Server(at), most), stamped, now).0)
    }

    async fn take_lock(&self, simulated: bool) -> Result<Event, Error> {
        let (ctx, spec) = (self.ctx, &self.object.spec);
        let mut snapshot = self.snapshot().ok_or("the policy or its network is gone")?;
        snapshot.targets.iter_mut().for_each(|target| target.facts.by_hand = spec.by_hand());
        let ask = snapshot.lock_request(
            &ctx.installation.name,
            self.object.reference(),
            &self.claim(),
            self.order.within,
            ctx.now(),
        );
        let journal = ctx.stores.remediations.list();
        let ask = ledger::Ask { services: self.services.clone(), simulated, ..ask };
        let take = |record: &NetworkLedgerSpec| {
            ledger::take(&ledger::inherit_actions(record.clone(), &snapshot.policy.id, &journal), &ask)
        };
        match ctx.swap_ledger(&spec.network, take).await {
            Ok(_) => Ok(Event::Locked(LockOutcome::Taken)),
            Err(ledgers::SwapError::Refused(ledger::Refused { guard, why, .. })) => {
                Ok(Event::Locked(LockOutcome::Refused(guard, why)))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Writes the journal by compare-and-swap.
    async fn write(&mut self, entry: &remediation::Entry) -> Result<Event, Error> {
        let now = self.ctx.now();
        let status = report::journal_status(&self.object, entry, now.server);
        self.object = journal::write_status(&self.ctx.clients.actuator, &self.object, status).await?;
        Ok(Event::Written)
    }

    async fn observe(&self, deadline: i64) -> Event {
        let (now, observation) = (self.ctx.now(), self.observe_effect().await);
        if self.is_abandoned(deadline, now.server) {
            let observation =
                Observation::Unknown("its policy or Network is gone, so the target is not observed".into());
            return Event::Observed { observation, now: now.server.0.max(deadline) };
        }
        Event::Observed {
            observation,
            now: if self.is_new_pod_late(now.server) { now.server.0.max(deadline) } else { now.server.0 },
        }
    }

    /// The old pod may end long before its grace period does. A new one with its name shows when it has.
    fn is_new_pod_late(&self, now: Server) -> bool {
        let new = self.current_pod().filter(|pod| pod.uid != self.order.uid && self.order.step == Step::Restart);
        new.and_then(|pod| pod.created)
            .zip(acted_at(&self.object))
            .is_some_and(|(created, acted_at)| now.since(created.max(acted_at)) >= self.order.within)
    }

    /// Whether the outcome can no longer be verified: the journal is being deleted with its policy, or a restart has lost its
    /// policy. That keeps its lock until the removal must have arrived.
    fn is_abandoned(&self, deadline: i64, now: Server) -> bool {
        let has_landed = now.0 > deadline.saturating_sub_unsigned(self.order.within).saturating_add(LANDS_WITHIN);
        (self.object.metadata.deletion_timestamp.is_some() && self.snapshot().is_none())
            || (self.order.step == Step::Restart && has_landed && self.has_lost_its_policy())
    }

    /// A policy that was created again has the same name, and does not observe for this remediation.
    fn has_lost_its_policy(&self) -> bool {
        let policy = self.cached_policy();
        self.ctx.stores.lacks_policy(&self.policy_key())
            || policy.is_some_and(|policy| policy.metadata.uid.as_ref() != Some(&self.object.spec.policy.uid))
    }

    fn has_ended_in_cache(&self) -> bool {
        let cached = self.ctx.stores.remediations.get(&self.key.namespace, &self.key.name);
        cached.is_none_or(|of| of.phase().is_final())
    }

    async fn release(&self, acted: bool, exhausted: bool) -> Result<Event, Error> {
        self.clean_up().await?;
        let network = &self.object.spec.network;
        let release = |record: &_| {
            Ok::<_, std::convert::Infallible>(ledger::release(record, &self.claim(), acted, exhausted))
        };
        self.ctx.swap_ledger(network, release).await?;
        Ok(Event::Released)
    }

    async fn let_go(&self) -> Result<Event, Error> {
        let (actuator, key) = (&self.ctx.clients.actuator, &self.key);
        match journal::let_go(actuator, &self.object.metadata).await {
            // The cache may still show a finalizer that was just removed.
            Err(cluster::Failed { outcome: cluster::Outcome::Moved(why), .. }) => {
                if journal::get(actuator, &key.namespace, &key.name).await?.as_ref().is_some_and(journal::is_held)
                {
                    return Err(why.into());
                }
            }
            removed => removed?,
        }
        // The next step of the policy or of a partner may have waited for this end.
        let partners = self.ctx.fleet().partner_policies(&self.policy_key());
        for policy in partners.into_iter().chain([self.policy_key()]) {
            self.ctx.queues.policies.push(policy, self.ctx.clock.mono());
        }
        Ok(Event::LetGo)
    }

    /// The identity of its concurrency lock in the ledger.
    fn claim(&self) -> ledger::Claim<'_> {
        let spec = &self.object.spec;
        let acted_at = self.object.status.as_ref().and_then(|status| status.acted_at);
        ledger::Claim {
            remediation: &self.uid,
            policy: &spec.policy.uid,
            slot: &spec.target.slot,
            attempt: self.attempt(),
            step: self.order.step,
            // The estimated clock may have been behind and be exact later, which would shorten cooldowns and budgets.
            acted_at: acted_at.map(|at| Server(at).plus(CLOCK_RESOLUTION)),
        }
    }

    /// Its attempt number in the ledger; 0 for a manual request, because the numbers of a slot are part of entry names.
    fn attempt(&self) -> i32 {
        if self.object.spec.by_hand() { 0 } else { self.object.spec.attempt }
    }

    fn phase(&self) -> Phase {
        self.object.phase()
    }

    fn policy_key(&self) -> Key {
        Key::new(&self.key.namespace, &self.object.spec.policy.name)
    }

    /// The policy with the name of its own, as the cache has it.
    fn cached_policy(&self) -> Option<Arc<NodeHealthPolicy>> {
        self.ctx.stores.policies.get(&self.key.namespace, &self.object.spec.policy.name)
    }

    /// The pod with the target's name, as the cache has it.
    fn current_pod(&self) -> Option<Arc<PodView>> {
        self.ctx.stores.pods.get(&self.key.namespace, &self.object.spec.target.pod)
    }

    fn snapshot(&self) -> Option<PolicySnapshot> {
        let now = self.ctx.now();
        let snapshot = self.ctx.snapshot(&self.policy_key(), now)?;
        (snapshot.policy.id.uid == self.object.spec.policy.uid).then_some(snapshot)
    }
}

/// When it was created, by the clock of the API server that stored it.
fn stamped(object: &NodeRemediation) -> Server {
    object.metadata.creation_timestamp.as_ref().map_or_default(Server::of)
}

/// Queues each changed remediation, and what may have waited for it.
pub async fn follow(ctx: Arc<Context>) {
    let mut remediations = ctx.stores.remediations.subscribe();
    loop {
        let (changed, mut networks) = (remediations.changed().await, std::collections::BTreeSet::new());
        let now = ctx.clock.mono();
        for key in changed {
            let object = ctx.stores.remediations.get(&key.namespace, &key.name);
            let waits =
                object.filter(|object| object.phase().is_final() || object.phase() == Phase::AwaitingApproval);
            networks.extend(waits.map(|object| object.spec.network.clone()));
            ctx.queues.remediations.push(key, now);
        }
        // Its concurrency lock should be free now, for any policy of the network.
        for policy in ctx.fleet().evaluated().iter().filter(|policy| networks.contains(&policy.network)) {
            ctx.queues.policies.push(Key::of(policy), now);
        }
        for network in networks {
            ctx.queues.networks.push(network, now);
        }
    }
}
