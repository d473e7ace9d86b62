//! The remediations of the simulation: performs what the executor returns, as the controller does.

use mainstay_core::{
    facts::PodFacts,
    plan::{
        Approval, DecisionContext, Guard, Step, all,
        ledger::{self, Ask, Claim},
        steps::About,
    },
    policy::Policy,
    remediation::{Effect, End, Event, Executor, LockOutcome, Observation, Order, Outcome, Progress, entry},
    signal::{Now, Server},
    snapshot::PolicySnapshot,
};
use mainstay_resources::{NetworkLedgerSpec, Phase, RemediationRef};

#[derive(Clone, Debug)]
pub(super) struct RunningRemediation {
    pub slot: String,
    pub attempt: i32,
    pub phase: Phase,
    pub reason: String,
    pub message: String,
    pub ended_at: Option<i64>,
    pub order: Order,
    over: bool,
    deadline: Option<i64>,
    acted_at: Option<i64>,
    services: Vec<String>,
}

/// Everything that a remediation reads and changes.
pub(super) struct Surroundings<'a, Act, See> {
    pub policy: &'a Policy,
    pub ledger: &'a mut NetworkLedgerSpec,
    pub snapshot: &'a PolicySnapshot,
    /// The result of a live read of the pod.
    pub live: mainstay_core::facts::Live,
    pub hours: &'a mainstay_core::plan::Hours,
    pub own: mainstay_core::plan::OwnFacts,
    pub now: Now,
    pub act: Act,
    /// Observes the target after a step.
    pub see: See,
}

impl RunningRemediation {
    pub fn new(policy: &Policy, target: (&str, &str), attempt: i32, step: Step, now: Now) -> Self {
        let (slot, uid) = target;
        let action = entry::action(policy, step, slot, &About::default()).unwrap_or_default();
        Self {
            slot: slot.into(),
            attempt,
            phase: Phase::Pending,
            reason: String::new(),
            message: String::new(),
            ended_at: None,
            order: Order::of(&action, uid, now.server.0),
            over: false,
            deadline: None,
            acted_at: None,
            services: Vec::new(),
        }
    }

    pub fn is_over(&self) -> bool {
        self.over
    }

    /// Its reference in the ledger.
    pub fn reference(&self, policy: &Policy) -> RemediationRef {
        let name = format!("{}-{}", self.slot, self.attempt);
        RemediationRef { namespace: policy.id.namespace.clone(), uid: name.clone(), name }
    }

    /// Continues as far as possible at this moment.
    pub fn go_on<Act, See>(&mut self, around: &mut Surroundings<'_, Act, See>)
    where
        Act: FnMut(&str, Step) -> bool,
        See: FnMut(&str, &str) -> Observation,
    {
        let end = End::of(self.phase, &self.reason, self.acted_at);
        let mut executor = Executor::resume(self.phase, self.deadline, &end);
        while !self.over {
            let Ok(effect) = executor.begin(&self.order, around.now.mono) else { return };
            self.over = effect == Effect::Nothing;
            let Some(event) = self.perform(effect, around) else { return };
            executor.finish(&self.order, event, around.now.mono);
        }
    }

    fn perform<Act, See>(&mut self, effect: Effect, around: &mut Surroundings<'_, Act, See>) -> Option<Event>
    where
        Act: FnMut(&str, Step) -> bool,
        See: FnMut(&str, &str) -> Observation,
    {
        let now = around.now.server.0;
        let reference = self.reference(around.policy);
        let policy = around.policy.id.uid.clone();
        let acted_at = self.acted_at.map(Server);
        let (slot, attempt, step) = (self.slot.clone(), self.attempt, self.order.step);
        let claim = Claim { remediation: &reference.uid, policy: &policy, slot: &slot, attempt, step, acted_at };
        Some(match effect {
            Effect::Look => self.look(around, &claim),
            Effect::TakeLock { simulated } => self.lock(around, reference.clone(), &claim, simulated),
            Effect::Write(entry) => {
                self.phase = entry.phase;
                self.reason = entry.reason;
                self.message = entry.message;
                self.acted_at = entry.acted_at.or(self.acted_at);
                self.deadline = entry.deadline.or(self.deadline);
                if self.phase.is_final() {
                    self.ended_at = Some(now);
                }
                Event::Written
            }
            Effect::Act { .. } => {
                let accepted = (around.act)(&self.slot, self.order.step);
                let outcome = if accepted { Outcome::Done } else { Outcome::Moved("the pod changed".into()) };
                Event::Acted { outcome, now }
            }
            Effect::Advance { .. } => Event::Advanced { progress: Progress::Done, now },
            Effect::Observe { .. } => {
                let observation = if self.order.step.is_a_rotation() {
                    Observation::Healthy { pod: self.slot.clone(), lasted: 0 }
                } else {
                    (around.see)(&self.slot, &self.order.uid)
                };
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

    fn look<Act, See>(&mut self, around: &Surroundings<'_, Act, See>, claim: &Claim<'_>) -> Event {
        let now = around.now.server.0;
        let pod = around.live.pod.clone();
        if let PodFacts::Present(pod) = &pod {
            self.services = pod.rotation.services();
        }
        let target = around.snapshot.targets.iter().find(|target| target.facts.uid == self.order.uid);
        let Some(target) = target else {
            return Event::Looked {
                pod,
                refused: Some((Guard::Moved, "the pod is gone".into())),
                simulated: false,
                approval: Approval::NotNeeded,
                now,
            };
        };
        let record = ledger::release(around.ledger, claim, false, false);
        let round = DecisionContext::new(
            around.snapshot,
            super::run::US,
            record,
            around.hours.clone(),
            around.own,
            around.now,
        );
        let facts = round.facts(target, &around.live);
        let mut held =
            all(&facts, self.order.step).into_iter().filter_map(|said| Some((said.guard, said.held?.why)));
        // Approvals are assumed to be given at once.
        let approval = Approval::Given;
        Event::Looked { pod, refused: held.next(), simulated: facts.simulated(), approval, now }
    }

    fn lock<Act, See>(
        &self,
        around: &mut Surroundings<'_, Act, See>,
        remediation: RemediationRef,
        claim: &Claim<'_>,
        simulated: bool,
    ) -> Event {
        let ask = around.snapshot.lock_request(super::run::US, remediation, claim, self.order.within, around.now);
        let ask = Ask { services: self.services.clone(), simulated, ..ask };
        match ledger::take(around.ledger, &ask) {
            Ok(next) => {
                *around.ledger = next;
                Event::Locked(LockOutcome::Taken)
            }
            Err(refused) => Event::Locked(LockOutcome::Refused(refused.guard, refused.why)),
        }
    }
}
