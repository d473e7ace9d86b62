//! The remediations of the simulation: performs what the executor returns, as the controller does.

use std::sync::Arc;

use mainstay_core::{
    fleet::Scope,
    journal::acted_at,
    plan::{
        Approval, DecisionContext, Guard, Hours, all,
        ledger::{self, Ask, Claim},
        verification::observe,
    },
    remediation::{
        Effect, End, Event, Executor, LockOutcome, Observation, Order, Outcome, Progress, entry::status_after,
    },
    signal::Now,
    snapshot::PolicySnapshot,
};
use mainstay_resources::{NetworkLedgerSpec, NodeRemediation};

use super::{
    Stage,
    run::{OWN, US, list_serving, live},
};

/// A remediation that has not released its lock yet.
pub(super) struct RunningRemediation {
    pub entry: Arc<NodeRemediation>,
    pub order: Order,
    pub is_over: bool,
    services: Vec<String>,
}

/// Everything that a remediation reads and changes.
pub(super) struct Surroundings<'a, S> {
    pub stage: &'a mut S,
    pub ledger: &'a mut NetworkLedgerSpec,
    pub snapshot: &'a PolicySnapshot,
    pub scope: Option<Scope<'a>>,
    pub now: Now,
}

impl RunningRemediation {
    pub fn new(entry: Arc<NodeRemediation>, now: Now) -> Self {
        let order = Order::of(&entry.spec.action, &entry.spec.target.uid, now.server.0);
        Self { entry, order, is_over: false, services: Vec::new() }
    }

    /// Continues as far as possible at this moment.
    pub fn go_on(&mut self, around: &mut Surroundings<'_, impl Stage>) {
        let status = self.entry.status.clone().unwrap_or_default();
        let end = End::of(status.phase, &status.reason, status.acted_at);
        let mut executor = Executor::resume(status.phase, status.deadline, &end);
        while !self.is_over {
            let Ok(effect) = executor.begin(&self.order, around.now.mono) else { return };
            self.is_over = effect == Effect::Nothing;
            let Some(event) = self.perform(effect, around) else { return };
            executor.finish(&self.order, event, around.now.mono);
        }
    }

    fn perform(&mut self, effect: Effect, around: &mut Surroundings<'_, impl Stage>) -> Option<Event> {
        let (object, step, now) = (Arc::clone(&self.entry), self.order.step, around.now.server.0);
        let (reference, spec) = (object.reference(), &object.spec);
        let (slot, policy, acted_at) = (&spec.target.slot, &spec.policy.uid, acted_at(&object));
        let claim = Claim { remediation: &reference.uid, policy, slot, attempt: spec.attempt, step, acted_at };
        Some(match effect {
            Effect::Look => self.look(around, &claim),
            Effect::TakeLock { simulated } => {
                let ask =
                    around.snapshot.lock_request(US, object.reference(), &claim, self.order.within, around.now);
                let taken =
                    ledger::take(around.ledger, &Ask { services: self.services.clone(), simulated, ..ask });
                Event::Locked(match taken.map(|next| *around.ledger = next) {
                    Ok(()) => LockOutcome::Taken,
                    Err(refused) => LockOutcome::Refused(refused.guard, refused.why),
                })
            }
            Effect::Write(entry) => {
                Arc::make_mut(&mut self.entry).status = Some(status_after(&object, &entry, around.now.server));
                Event::Written
            }
            Effect::Act { .. } => {
                let is_accepted = around.stage.act(slot, step);
                let outcome = if is_accepted { Outcome::Done } else { Outcome::Moved("the pod changed".into()) };
                Event::Acted { outcome, now }
            }
            Effect::Advance { .. } => Event::Advanced { progress: Progress::Done, now },
            Effect::Observe { .. } if step.is_a_rotation() => {
                Event::Observed { observation: Observation::Healthy { pod: slot.clone(), lasted: 0 }, now }
            }
            Effect::Observe { .. } => {
                let observation =
                    observe(around.scope, |scope| scope.find_successor(slot, &self.order.uid, false), None);
                Event::Observed { observation, now }
            }
            Effect::Release { acted, exhausted } => {
                *around.ledger = ledger::release(around.ledger, &claim, acted, exhausted);
                Event::Released
            }
            Effect::LetGo => Event::LetGo,
            Effect::Later(_) | Effect::Nothing => return None,
        })
    }

    /// Approvals are taken to be given at once.
    fn look(&mut self, around: &Surroundings<'_, impl Stage>, claim: &Claim<'_>) -> Event {
        let Surroundings { snapshot, now, .. } = *around;
        let target = snapshot.targets.iter().find(|target| target.facts.slot == claim.slot);
        let live = live(target, &list_serving(around.stage), claim.slot);
        if let Some(pod) = live.pod.present() {
            self.services = pod.rotation.services();
        }
        let (refused, simulated) = match target.filter(|target| target.facts.uid == self.order.uid) {
            None => (Some((Guard::Moved, "the pod is gone".into())), false),
            Some(target) => {
                let record = ledger::release(around.ledger, claim, false, false);
                let round = DecisionContext::new(snapshot, US, record, Hours::of(&snapshot.policy, now), OWN, now);
                let facts = round.facts(target, &live);
                let mut results = all(&facts, self.order.step).into_iter();
                (results.find_map(|said| Some((said.guard, said.held?.why))), facts.simulated())
            }
        };
        Event::Looked { pod: live.pod, refused, simulated, approval: Approval::Given, now: now.server.0 }
    }
}
