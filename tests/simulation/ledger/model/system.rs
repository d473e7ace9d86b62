//! A simulated control plane with one ledger, two targets with a remediation each, and two operators.

mod transitions;

use mainstay_core::{
    facts::{PodFacts, PodPresent, Results, StepResult},
    plan::{
        Approval, Guard, Spending, Step,
        ledger::{self, Ask, Claim},
    },
    pod::Rotation,
    policy::{BudgetLimit, Policy},
    remediation::{Effect, End, Entry, Event, Executor, LockOutcome, Order, Outcome, Progress},
    signal::{Mono, Server},
};
use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, Phase, RemediationRef};

use crate::policies;

pub const CONCURRENCY: &str = "never more at once than allowed";
pub const BUDGET: &str = "never more actions than the budget allows";
pub const JOURNAL_IS_TRUE: &str = "the journal never denies an action";
pub const WHOLE: &str = "the journal never claims a further change that was not made";
/// The limits do not block what they allow.
pub const HEALS: &str = "as many targets are repaired as the limits allow";

const NOW: i64 = 1_800_000_000_000;
const DEADLINE: i64 = NOW + 600_000;
const SLOTS: [&str; 2] = ["gaia-0", "gaia-1"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    None,
    WritesTheLedgerBlindly,
    WritesTheJournalBlindly,
    TakesUnknownForRefused,
    GivesTheBudgetBack,
    ReclaimsOnTheDeadline,
    TakesNoLock,
    ForgetsTheStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    pub at_once: usize,
    pub actions: usize,
}

#[derive(Clone, Debug)]
pub struct System {
    pub mutation: Mutation,
    pub limits: Limits,
    pub step: Step,
    /// For each process, the remediation that it works on.
    pub processes: &'static [usize],
    pub policy: Policy,
    /// Whether every process believes that a trial has passed, and that each step of the other has helped.
    pub has_trial: bool,
    pub results: Results,
}

/// A remediation in the API server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Journal {
    phase: Phase,
    reason: String,
    acted_at: Option<i64>,
    deadline: Option<i64>,
    stage: Option<u8>,
    held: bool,
}

/// One operator that works on one remediation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Process {
    executor: Executor,
    /// Whether the journal is unchanged since this process read it.
    journal_fresh: bool,
    /// What it is about to write into the ledger, and whether the ledger is unchanged since it read.
    put: Option<(NetworkLedgerSpec, bool)>,
}

/// A request that arrives after its sender has given up.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Late {
    FirstChange(usize),
    Ledger(NetworkLedgerSpec, bool),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ModelState {
    ledger: NetworkLedgerSpec,
    journals: [Journal; SLOTS.len()],
    /// For each remediation, how many changes of its step are made.
    made: [u8; SLOTS.len()],
    processes: Vec<Option<Process>>,
    late: Option<Late>,
}

impl ModelState {
    fn make_change(&mut self, which: usize, number: u8) {
        self.made[which] = self.made[which].max(number);
    }
}

impl System {
    /// Two remediations, one at a time: they compete for the ledger.
    pub fn one_at_a_time() -> Self {
        Self::of(Limits { at_once: 1, actions: 2 }, &[0, 1])
    }

    /// Two remediations, and a budget of one action.
    pub fn one_action() -> Self {
        Self::of(Limits { at_once: 2, actions: 1 }, &[0, 1])
    }

    /// Two operators with one remediation: they compete for its journal.
    pub fn two_on_one() -> Self {
        Self::of(Limits { at_once: 1, actions: 1 }, &[0, 0])
    }

    /// One operator with one remediation.
    pub fn alone() -> Self {
        Self::of(Limits { at_once: 1, actions: 1 }, &[0])
    }

    /// Everything at once; takes long.
    pub fn wide() -> Self {
        Self::of(Limits { at_once: 1, actions: 2 }, &[0, 0, 1])
    }

    fn of(limits: Limits, processes: &'static [usize]) -> Self {
        let mut policy = policies::with_every_step(policies::preset("rpc", "p"));
        policy.limits.max_concurrent = u32::try_from(limits.at_once).expect("few");
        let actions = u32::try_from(limits.actions).expect("few");
        policy.limits.budget = vec![BudgetLimit { actions, per: 3_600_000 }];
        Self {
            mutation: Mutation::None,
            limits,
            step: Step::Restart,
            processes,
            policy,
            has_trial: false,
            results: Results::new(),
        }
    }

    /// The same system with limits that a user wrote, and processes that are spared all that the presets can spare.
    pub fn after_a_trial(mut self) -> Self {
        (self.policy.written.budget, self.policy.written.max_concurrent) = (true, true);
        Self { has_trial: true, results: SLOTS.map(|uid| (uid.to_owned(), StepResult::Helped)).into(), ..self }
    }

    fn allowance(&self) -> ledger::Allowance<'_> {
        ledger::Allowance {
            results: Some(&self.results),
            is_idle: self.has_trial,
            further_actions: u32::from(self.has_trial),
            goes_ahead: self.has_trial,
            ..ledger::Allowance::default()
        }
    }

    /// The same system for another step than a restart.
    pub fn with_step(self, step: Step) -> Self {
        Self { step, ..self }
    }

    fn order(&self, which: usize) -> Order {
        let within = self.step.limits(&self.policy.escalation).map_or(0, |limits| limits.within);
        Order { uid: SLOTS[which].into(), step: self.step, within, clear: 10_000, created_at: NOW }
    }

    fn ask(&self, which: usize) -> Ask<'_> {
        Ask {
            installation: "us",
            policy: &self.policy,
            network_max: self.policy.limits.max_concurrent,
            allowance: self.allowance(),
            network_budget: &[],
            remediation: RemediationRef {
                namespace: "cosmos".into(),
                name: SLOTS[which].into(),
                uid: SLOTS[which].into(),
            },
            slot: SLOTS[which],
            attempt: 1,
            step: self.step,
            services: Vec::new(),
            simulated: false,
            long_health: None,
            deadline: Server(NOW),
            now: Server(NOW),
        }
    }

    fn claim(&self, which: usize) -> Claim<'static> {
        Claim {
            remediation: SLOTS[which],
            policy: "p",
            slot: SLOTS[which],
            attempt: 1,
            step: self.step,
            acted_at: None,
        }
    }

    /// After any other step the pod may still be there, and the change can be repeated.
    fn is_removed(&self, state: &ModelState, which: usize) -> bool {
        self.step == Step::Restart && state.made[which] > 0
    }

    /// The result of a live read, built as in the operator.
    fn look(&self, state: &ModelState, which: usize, held: bool) -> Event {
        let before = ledger::release(&state.ledger, &self.claim(which), false, false);
        let spending = Spending {
            ledger: &before,
            policy: &self.policy,
            of_network: &[],
            slot: SLOTS[which],
            simulated: false,
            allowance: self.allowance(),
        };
        let record = ledger::record(&before, "p", SLOTS[which], false);
        let tries = ledger::Tries::of(self.step, &self.policy.escalation, &record);
        let lock = ledger::lock_refused(
            &before,
            &self.policy,
            self.policy.limits.max_concurrent,
            SLOTS[which],
            &self.allowance(),
        );
        let refused = if held {
            // A guard that ends the step. Waiting for one leaves the same state as a crash, which is tried anyway.
            Some(Guard::Paused)
        } else if self.is_removed(state, which) {
            Some(Guard::Moved)
        } else if tries.and_then(|tries| tries.rests_until()).is_some_and(|end| end > Server(NOW)) {
            Some(Guard::Cooldown)
        } else if spending.used_up(Server(NOW)).is_some() {
            Some(Guard::Budget)
        } else {
            lock.filter(|_| self.mutation != Mutation::TakesNoLock).map(|_| Guard::MaxConcurrent)
        };
        let pod = if self.is_removed(state, which) {
            PodFacts::Gone
        } else {
            PodFacts::Present(PodPresent {
                uid: SLOTS[which].into(),
                resource_version: "1".into(),
                terminating: false,
                ignored: false,
                controlled: true,
                protected: false,
                host_network: false,
                crash_loop: false,
                grace: 30,
                age: 3_600_000,
                rotation: Rotation {
                    place: self.step.place().filter(|_| state.made[which] > 0).unwrap_or_default(),
                    ..Rotation::default()
                },
            })
        };
        Event::Looked {
            pod,
            refused: refused.map(|guard| (guard, "x".into())),
            simulated: false,
            approval: Approval::NotNeeded,
            now: NOW,
        }
    }

    /// The changed ledger, and the answer. The write is a separate step.
    fn change(&self, record: &NetworkLedgerSpec, which: usize, effect: &Effect) -> (NetworkLedgerSpec, Event) {
        match effect {
            Effect::TakeLock { .. } if self.mutation == Mutation::TakesNoLock => {
                (record.clone(), Event::Locked(LockOutcome::Taken))
            }
            Effect::TakeLock { .. } => match ledger::take(record, &self.ask(which)) {
                Ok(next) => (next, Event::Locked(LockOutcome::Taken)),
                Err(refused) => (record.clone(), Event::Locked(LockOutcome::Refused(refused.guard, "x".into()))),
            },
            Effect::Release { acted, exhausted } => {
                let acted = *acted && self.mutation != Mutation::GivesTheBudgetBack;
                (ledger::release(record, &self.claim(which), acted, *exhausted), Event::Released)
            }
            _ => unreachable!("only these change the ledger"),
        }
    }

    fn finish_effect(&self, state: &mut ModelState, process: usize, event: Event) {
        let which = self.processes[process];
        let Some(mut of) = state.processes[process].take() else { return };
        of.executor.finish(&self.order(which), event, Mono(0));
        of.put = None;
        state.processes[process] = (!of.executor.has_stopped()).then_some(of);
    }

    fn write(&self, state: &mut ModelState, process: usize, entry: &Entry) -> Event {
        let which = self.processes[process];
        let fresh = state.processes[process].as_ref().is_some_and(|of| of.journal_fresh);
        if !fresh && self.mutation != Mutation::WritesTheJournalBlindly {
            return Event::Failed("409".into());
        }
        let journal = &mut state.journals[which];
        journal.phase = entry.phase;
        // The only reason that a decision is based on.
        journal.reason = if entry.reason == "Unverified" { entry.reason.clone() } else { String::new() };
        journal.acted_at = entry.acted_at.or(journal.acted_at);
        journal.stage = entry.stage.or(journal.stage);
        journal.deadline = entry.deadline.map(|_| DEADLINE).or(journal.deadline);
        self.others_are_stale(state, process);
        Event::Written
    }

    fn others_are_stale(&self, state: &mut ModelState, process: usize) {
        for (other, of) in state.processes.iter_mut().enumerate() {
            if other != process
                && self.processes[other] == self.processes[process]
                && let Some(of) = of
            {
                of.journal_fresh = false;
            }
        }
    }

    /// A write of the ledger arrives. Returns whether it was accepted.
    fn put(&self, state: &mut ModelState, next: NetworkLedgerSpec, fresh: bool) -> bool {
        if !fresh && self.mutation != Mutation::WritesTheLedgerBlindly {
            return false;
        }
        if next != state.ledger {
            state.ledger = next;
            for of in state.processes.iter_mut().flatten() {
                if let Some((_, fresh)) = &mut of.put {
                    *fresh = false;
                }
            }
            if let Some(Late::Ledger(_, fresh)) = &mut state.late {
                *fresh = false;
            }
        }
        true
    }

    /// Performs the effect of a process. `answered`: whether the process gets the answer.
    fn perform(&self, state: &mut ModelState, process: usize, held: bool, answered: bool) {
        let which = self.processes[process];
        let Some(of) = state.processes[process].clone() else { return };
        let effect = of.executor.clone().begin(&self.order(which), Mono(0)).expect("no time passes");
        let event = match &effect {
            Effect::Look => self.look(state, which, held),
            // Until the deadline, waiting leaves the same state as a crash.
            Effect::Advance { stage } if held || state.made[which] < *stage => {
                Event::Advanced { progress: Progress::Waits("x".into()), now: i64::MAX }
            }
            Effect::Advance { stage } => {
                state.make_change(which, stage + 1);
                Event::Advanced { progress: Progress::Done, now: NOW }
            }
            Effect::TakeLock { .. } | Effect::Release { .. } => match of.put.clone() {
                None => {
                    let (next, _) = self.change(&state.ledger, which, &effect);
                    state.processes[process] = Some(Process { put: Some((next, true)), ..of });
                    return;
                }
                Some((next, fresh)) => {
                    let taken = next.seats.iter().any(|lock| lock.remediation.uid == SLOTS[which]);
                    let (_, refusal) = self.change(&state.ledger, which, &effect);
                    let changed = next != state.ledger;
                    if !self.put(state, next, fresh) {
                        // On a conflict, the process reads and decides again.
                        state.processes[process] = Some(Process { put: None, ..of });
                        return;
                    }
                    match (&effect, taken || self.mutation == Mutation::TakesNoLock) {
                        (Effect::Release { .. }, _) => Event::Released,
                        (_, true) => Event::Locked(LockOutcome::Taken),
                        (_, false) if changed => Event::Failed("x".into()),
                        (_, false) => refusal,
                    }
                }
            },
            Effect::Write(entry) => self.write(state, process, entry),
            Effect::Act { .. } => {
                // The uid is a precondition: only this pod is removed, and only once.
                let outcome = if self.is_removed(state, which) {
                    Outcome::Moved("gone".into())
                } else {
                    state.make_change(which, 1);
                    Outcome::Done
                };
                Event::Acted { outcome, now: NOW }
            }
            Effect::LetGo => {
                state.journals[which].held = false;
                self.others_are_stale(state, process);
                Event::LetGo
            }
            Effect::Observe { .. } | Effect::Later(_) | Effect::Nothing => return,
        };
        let event = match (answered, &effect) {
            (true, _) => event,
            (false, Effect::Act { .. }) => self.unknown(),
            (false, _) => Event::Failed("no answer".into()),
        };
        self.finish_effect(state, process, event);
    }

    fn unknown(&self) -> Event {
        let outcome = if self.mutation == Mutation::TakesUnknownForRefused {
            Outcome::Refused("no answer".into())
        } else {
            Outcome::Unknown("no answer".into())
        };
        Event::Acted { outcome, now: NOW }
    }

    /// Releases an orphaned lock. The deadline of every lock has passed.
    fn reclaim(&self, state: &mut ModelState, index: usize) {
        let lock: LedgerSeat = state.ledger.seats[index].clone();
        let which = SLOTS.iter().position(|slot| *slot == lock.slot).expect("one of the two");
        let journal = &state.journals[which];
        if !journal.phase.is_final() && self.mutation != Mutation::ReclaimsOnTheDeadline {
            return;
        }
        let end = End::of(journal.phase, &journal.reason, journal.acted_at);
        let next = ledger::release(&state.ledger, &Claim::of(&lock), end.acted, end.exhausted);
        self.put(state, next, true);
    }
}
