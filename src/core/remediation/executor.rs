//! Drives one remediation. The operator, the simulations and the model checker differ only in the cluster that performs
//! its effects. It returns each effect instead of calling that cluster, so that a model checker can copy it between a
//! request and its answer.

use mainstay_resources::Phase;

use super::{Effect, End, Event, Order, State, transitions};
use crate::{plan::Step, signal::Mono};

/// Maximum age of the last check and of the journal entry when a step is performed (milliseconds).
pub const LOOK_MAX_AGE: u64 = 10_000;
/// Interval between checks of a target that is being verified (milliseconds).
const LOOK_AGAIN: u64 = 1_000;
/// The same for jobs and orders, which take longer and cost an API request each (milliseconds).
const READ_AGAIN: u64 = 5_000;

/// After [`Effect::Later`] and [`Effect::Nothing`] it is dropped, and a new one resumes from the journal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Executor {
    pub state: State,
    effect: Effect,
    /// When the last check began.
    looked_at: Mono,
    /// When this executor last wrote the phase `Acting`.
    announced_at: Mono,
}

impl Executor {
    pub fn resume(phase: Phase, deadline: Option<i64>, end: &End) -> Self {
        let (state, effect) = transitions::resume(phase, deadline, end);
        Self { state, effect, looked_at: Mono(0), announced_at: Mono(0) }
    }

    /// For a step with several changes, of which the journal has `stage` as made.
    #[must_use]
    pub fn at_stage(mut self, order: &Order, stage: Option<u8>) -> Self {
        if let State::Verifying { deadline } = self.state {
            (self.state, self.effect) = transitions::after_stage(order, stage.unwrap_or(1), deadline);
        }
        self
    }

    /// The effect that was begun, or is begun next.
    pub const fn effect(&self) -> &Effect {
        &self.effect
    }

    pub const fn has_stopped(&self) -> bool {
        matches!(self.effect, Effect::Later(_) | Effect::Nothing)
    }

    /// The effect to perform now. An error is its answer instead.
    pub fn begin(&mut self, order: &Order, now: Mono) -> Result<Effect, String> {
        let too_old = |at| now.since(at) > LOOK_MAX_AGE;
        match self.effect {
            Effect::Look => self.looked_at = now,
            // The process was suspended, and another replica may have finished the step. Nothing was done yet, and every
            // retry writes `Acting` again before it acts.
            Effect::Act { .. }
                if too_old(self.looked_at) || (order.step != Step::Page && too_old(self.announced_at)) =>
            {
                return Err("the last check or journal write is too old to act on".into());
            }
            _ => {}
        }
        Ok(self.effect.clone())
    }

    /// Takes the answer to the effect that was begun.
    pub fn finish(&mut self, order: &Order, event: Event, now: Mono) {
        if event == Event::Written && matches!(&self.effect, Effect::Write(entry) if entry.phase == Phase::Acting)
        {
            self.announced_at = now;
        }
        let observed = matches!(event, Event::Observed { .. });
        (self.state, self.effect) = transitions::step(order, &self.state, event);
        if observed && matches!(self.effect, Effect::Observe { .. }) {
            self.effect = Effect::Later(if order.step.spec().is_slow { READ_AGAIN } else { LOOK_AGAIN });
        }
    }
}
