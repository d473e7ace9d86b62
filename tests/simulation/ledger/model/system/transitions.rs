//! The possible events, and the properties that must hold.

use std::hash::{Hash, Hasher};

use mainstay_core::{
    plan::steps::Class,
    remediation::{Effect, End, Event, Executor, Observation},
};
use mainstay_resources::{NetworkLedgerSpec, Phase};
use stateright::{Model, Property};

use super::{
    BUDGET, CONCURRENCY, DEADLINE, HEALS, JOURNAL_IS_TRUE, Journal, Late, ModelState, Mutation, Process, SLOTS,
    System, WHOLE,
};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// A process starts and reads the journal.
    Starts(usize),
    Crashes(usize),
    /// A process performs its effect, and gets the answer.
    Step(usize),
    /// A guard blocks the step, as if the target were healthy; between two stages, the emergency stop does.
    Held(usize),
    /// The effect happens, and the answer is lost.
    Lost(usize),
    /// The process gives up, but its request will still arrive.
    Late(usize),
    /// The late request arrives.
    Arrives,
    /// The target is healthy, or the deadline has passed.
    Seen(usize, bool),
    /// An orphaned lock is checked.
    Reclaims(usize),
}

/// A hash that gives processes an order.
fn sort_key(process: Option<&Process>) -> u64 {
    let mut hasher = std::hash::DefaultHasher::new();
    process.hash(&mut hasher);
    hasher.finish()
}

impl Model for System {
    type State = ModelState;
    type Action = Action;

    fn init_states(&self) -> Vec<ModelState> {
        let journal = Journal {
            phase: Phase::Pending,
            reason: String::new(),
            acted_at: None,
            deadline: None,
            stage: None,
            held: true,
        };
        vec![ModelState {
            ledger: NetworkLedgerSpec::default(),
            journals: [journal.clone(), journal],
            made: [0; SLOTS.len()],
            processes: vec![None; self.processes.len()],
            late: None,
        }]
    }

    fn actions(&self, state: &ModelState, actions: &mut Vec<Action>) {
        for (process, of) in state.processes.iter().enumerate() {
            let journal = &state.journals[self.processes[process]];
            let Some(of) = of else {
                if journal.held {
                    actions.push(Action::Starts(process));
                }
                continue;
            };
            actions.push(Action::Crashes(process));
            match of.executor.effect() {
                Effect::Observe { .. } => {
                    actions.extend([Action::Seen(process, true), Action::Seen(process, false)]);
                    continue;
                }
                Effect::Look => actions.push(Action::Held(process)),
                Effect::Advance { .. } => actions.extend([Action::Held(process), Action::Lost(process)]),
                Effect::Write(_) => actions.push(Action::Lost(process)),
                Effect::Act { .. } => {
                    actions.push(Action::Lost(process));
                    if state.late.is_none() {
                        actions.push(Action::Late(process));
                    }
                }
                Effect::TakeLock { .. } | Effect::Release { .. } if of.put.is_some() => {
                    actions.push(Action::Lost(process));
                    if state.late.is_none() {
                        actions.push(Action::Late(process));
                    }
                }
                _ => {}
            }
            actions.push(Action::Step(process));
        }
        if state.late.is_some() {
            actions.push(Action::Arrives);
        }
        actions.extend((0..state.ledger.seats.len()).map(Action::Reclaims));
    }

    fn next_state(&self, last: &ModelState, action: Action) -> Option<ModelState> {
        let mut state = last.clone();
        match action {
            Action::Starts(process) => {
                let journal = &state.journals[self.processes[process]];
                let end = End::of(journal.phase, &journal.reason, journal.acted_at);
                let mut executor = Executor::resume(journal.phase, journal.deadline, &end);
                if self.mutation != Mutation::ForgetsTheStage {
                    executor = executor.at_stage(&self.order(self.processes[process]), journal.stage);
                }
                state.processes[process] = Some(Process { executor, journal_fresh: true, put: None });
            }
            Action::Crashes(process) => state.processes[process] = None,
            Action::Step(process) => self.perform(&mut state, process, false, true),
            Action::Held(process) => self.perform(&mut state, process, true, true),
            Action::Lost(process) => self.perform(&mut state, process, false, false),
            Action::Late(process) => {
                let of = state.processes[process].clone()?;
                let (late, event) = match (of.executor.effect(), of.put) {
                    (Effect::Act { .. }, _) => (Late::FirstChange(self.processes[process]), self.unknown()),
                    (_, Some((next, fresh))) => (Late::Ledger(next, fresh), Event::Failed("no answer".into())),
                    _ => return None,
                };
                state.late = Some(late);
                self.finish_effect(&mut state, process, event);
            }
            Action::Arrives => match state.late.take()? {
                Late::FirstChange(which) => state.make_change(which, 1),
                Late::Ledger(next, fresh) => drop(self.put(&mut state, next, fresh)),
            },
            Action::Seen(process, well) => {
                let observation = if well {
                    Observation::Healthy { pod: "new".into(), lasted: u64::MAX }
                } else {
                    Observation::NotYet("x".into())
                };
                self.finish_effect(&mut state, process, Event::Observed { observation, now: DEADLINE });
            }
            Action::Reclaims(index) => self.reclaim(&mut state, index),
        }
        // Processes of the same remediation are interchangeable: one order of them is enough.
        for (a, b) in [(0, 1), (1, 2), (0, 1)] {
            let alike = self.processes.get(b).is_some_and(|of| *of == self.processes[a]);
            if alike && sort_key(state.processes[a].as_ref()) > sort_key(state.processes[b].as_ref()) {
                state.processes.swap(a, b);
            }
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(CONCURRENCY, |system: &Self, state: &ModelState| {
                let down = |which: &usize| state.made[*which] > 0 && !state.journals[*which].phase.is_final();
                let allowed = match system.step.class() {
                    Class::Disruption => system.limits.at_once,
                    Class::Rotation => 1,
                    Class::Request | Class::Resize | Class::Image | Class::Alert => SLOTS.len(),
                };
                (0..SLOTS.len()).filter(down).count() <= allowed
            }),
            Property::always(BUDGET, |system: &Self, state: &ModelState| {
                !system.step.spends_budget()
                    || state.made.iter().filter(|made| **made > 0).count() <= system.limits.actions
            }),
            Property::sometimes(HEALS, |system: &Self, state: &ModelState| {
                let helped =
                    state.journals.iter().filter(|journal| journal.phase == Phase::Succeeded && !journal.held);
                helped.count() >= system.limits.actions.min(system.processes[system.processes.len() - 1] + 1)
                    && state.ledger.seats.is_empty()
            }),
            Property::always(WHOLE, |system: &Self, state: &ModelState| {
                state.journals.iter().zip(state.made).all(|(journal, made)| {
                    let all = (journal.phase == Phase::Succeeded).then_some(system.step.spec().stages);
                    all.or(journal.stage).is_none_or(|claimed| claimed <= made.max(1))
                })
            }),
            // A step that disrupts nothing may be withdrawn with an unknown outcome.
            Property::always(JOURNAL_IS_TRUE, |system: &Self, state: &ModelState| {
                let denies = |journal: &Journal| matches!(journal.phase, Phase::Withdrawn | Phase::Superseded);
                !system.step.disrupts()
                    || state.journals.iter().zip(state.made).all(|(journal, made)| made == 0 || !denies(journal))
            }),
        ]
    }
}
