//! Builds the result of one poll.

use std::time::Duration;

use mainstay_core::signal::{Mono, Poll, Reported, Signal, Timeout, Unknown, Value};
use mainstay_net::{Clock, Failure};

use super::{
    ask::AskError,
    schedule::{AskedOf, Question, Schedule},
    time_limit::TimeLimit,
};

/// The result of one poll while it is built.
pub(super) struct Report<'a> {
    signals: &'a [Signal],
    pub clock: &'a dyn Clock,
    asked_at: Mono,
    observed_at: Mono,
    values: Vec<(Signal, Result<Value, Unknown>)>,
    pub reported: Reported,
    /// Without one, every question is asked.
    schedule: Option<&'a mut Schedule>,
    limit: Option<&'a TimeLimit>,
    /// The questions that came up, and whether each was asked.
    questions: Vec<(&'static Question, bool)>,
}

impl<'a> Report<'a> {
    /// Begins a poll now. The result has a value or a reason for each of `signals`.
    pub fn begin(signals: &'a [Signal], clock: &'a dyn Clock) -> Self {
        let now = clock.mono();
        Self {
            signals,
            clock,
            asked_at: now,
            observed_at: now,
            values: Vec::with_capacity(signals.len()),
            reported: Reported::default(),
            schedule: None,
            limit: None,
            questions: Vec::new(),
        }
    }

    pub fn following(self, schedule: Option<&'a mut Schedule>, limit: &'a TimeLimit) -> Self {
        Self { schedule, limit: Some(limit), ..self }
    }

    /// Whether this poll asks the question. If not, it repeats the last answer.
    pub fn asks(&mut self, question: &'static Question) -> bool {
        self.asks_or(false, question)
    }

    /// The same; `is_needed` overrules the intervals.
    pub fn asks_or(&mut self, is_needed: bool, question: &'static Question) -> bool {
        if !self.is_of_target() && question.asked_of != AskedOf::TargetsAndReferences {
            return false;
        }
        let Some(schedule) = &mut self.schedule else { return true };
        let is_due = is_needed || schedule.is_due(question, self.observed_at);
        self.questions.push((question, is_due));
        is_due
    }

    /// Whether the node is no reference.
    pub fn is_of_target(&self) -> bool {
        self.schedule.as_ref().is_none_or(|schedule| !schedule.is_of_reference())
    }

    pub fn is_of_standing_reference(&self) -> bool {
        self.schedule.as_ref().is_some_and(|schedule| schedule.is_of_reference() && schedule.is_overdue)
    }

    pub fn set_head(&mut self, head: u64) {
        self.set(Signal::Head, Value::Whole(head));
        if let Some(schedule) = &mut self.schedule {
            schedule.note_head(head, self.observed_at);
        }
    }

    /// `head` is in the unit of `finalized`.
    pub fn set_finalized(&mut self, finalized: u64, head: Option<u64>) {
        self.set(Signal::Finalized, Value::Whole(finalized));
        if let Some(head) = head {
            self.set(Signal::FinalityLag, Value::of_whole(head.saturating_sub(finalized)));
        }
    }

    /// Notes the answer with the head. It shows whether the node answers, unless an earlier request took `earlier` to do so.
    pub fn answered_by<T>(
        &mut self,
        answer: Result<(T, Duration), AskError>,
        earlier: Option<Duration>,
    ) -> Result<Result<T, AskError>, AskError> {
        let (answer, latency) = match (answer, earlier) {
            (Ok((answer, latency)), _) => (Ok(answer), latency),
            (Err(error), Some(latency)) => (Err(error), latency),
            (Err(error), None) => return Err(error),
        };
        self.answered(latency);
        Ok(answer)
    }

    /// The first answer arrived. All values are dated by it, so that slower requests after it do not make them look fresher.
    pub fn answered(&mut self, latency: Duration) {
        self.observed_at = self.clock.mono();
        self.set(Signal::Reachable, Value::Whole(1));
        self.set(Signal::RpcLatency, micros(latency));
        if let Some(limit) = self.limit {
            limit.note_answer(latency);
        }
    }

    /// Dates all values by now.
    pub fn seen(&mut self) {
        self.observed_at = self.clock.mono();
    }

    pub fn set(&mut self, signal: Signal, value: Value) {
        self.put(signal, Ok(value));
    }

    /// Sets a value or the reason why there is none. The first one set for a signal stays.
    pub fn put(&mut self, signal: Signal, value: Result<Value, Unknown>) {
        if self.signals.contains(&signal) && self.values.iter().all(|(known, _)| *known != signal) {
            self.values.push((signal, value));
        }
    }

    /// Sets the value in an answer, or the reason why there is none.
    pub fn report<T>(&mut self, signal: Signal, answer: Result<T, AskError>, value: impl FnOnce(T) -> Value) {
        self.put(signal, answer.map(value).map_err(Unknown::from));
    }

    /// Sets this reason for those of `signals` that have no value.
    pub fn lack(&mut self, signals: &[Signal], why: &Unknown) {
        for signal in signals {
            self.put(*signal, Err(why.clone()));
        }
    }

    /// The same for all signals.
    pub fn rest(&mut self, why: &Unknown) {
        self.lack(self.signals, why);
    }

    /// Ends the poll because its first request failed. Only a refused connection or no answer sets `reachable` to 0.
    pub fn failed(mut self, error: &AskError) -> Poll {
        self.observed_at = self.clock.mono();
        self.questions.clear();
        if error.is_silence() {
            self.set(Signal::Reachable, Value::Whole(0));
        }
        self.rest(&error.unknown());
        let timeout = match error {
            AskError::Failed(Failure::Silent { connected: true }) => Some(Timeout::Answer),
            AskError::Failed(Failure::Silent { connected: false }) => Some(Timeout::Connection),
            _ => None,
        };
        Poll { timeout, ..self.end() }
    }

    /// Ends the poll without a request.
    pub fn unasked(mut self, why: &Unknown) -> Poll {
        self.rest(why);
        self.end()
    }

    /// Ends the poll. Signals without a value or a reason are unsupported.
    pub fn end(mut self) -> Poll {
        let (schedule, questions) = (self.schedule.take(), std::mem::take(&mut self.questions));
        for (question, _) in questions.iter().filter(|(_, is_asked)| !is_asked) {
            for (signal, value) in schedule.iter().flat_map(|schedule| schedule.repeat(question)) {
                self.put(signal, value);
            }
        }
        self.rest(&Unknown::Unsupported);
        let place = |signal: &Signal| self.signals.iter().position(|known| known == signal);
        self.values.sort_by_key(|(signal, _)| place(signal));
        let poll = Poll {
            asked_at: self.asked_at,
            observed_at: self.observed_at,
            values: self.values,
            reported: self.reported,
            timeout: None,
        };
        if let Some(schedule) = schedule {
            schedule.note(
                &poll,
                questions.into_iter().filter_map(|(question, is_asked)| is_asked.then_some(question)),
            );
            schedule.note_time(&poll, self.limit.is_some_and(TimeLimit::has_run_out));
        }
        poll
    }
}

/// A duration as a value in seconds.
pub(super) fn micros(time: Duration) -> Value {
    Value::Micros(i64::try_from(time.as_micros()).unwrap_or(i64::MAX))
}

pub(super) fn flag(holds: bool) -> Value {
    Value::Whole(u64::from(holds))
}
