//! Builds the result of one poll.

use std::time::Duration;

use mainstay_core::signal::{Mono, Poll, Reported, Signal, Timeout, Unknown, Value};
use mainstay_net::{Clock, Failure};

use super::ask::AskError;

/// The result of one poll while it is built.
pub(super) struct Report<'a> {
    signals: &'a [Signal],
    pub clock: &'a dyn Clock,
    asked_at: Mono,
    observed_at: Mono,
    values: Vec<(Signal, Result<Value, Unknown>)>,
    pub reported: Reported,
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
        }
    }

    /// The first answer arrived. All values are dated by it, so that slower requests after it do not make them look fresher.
    pub fn answered(&mut self, latency: Duration) {
        self.observed_at = self.clock.mono();
        self.set(Signal::Reachable, Value::Whole(1));
        self.set(Signal::RpcLatency, micros(latency));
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
        self.put(signal, answer.map(value).map_err(|error| error.unknown()));
    }

    /// Sets this reason for all signals without a value.
    pub fn rest(&mut self, why: &Unknown) {
        for signal in self.signals {
            self.put(*signal, Err(why.clone()));
        }
    }

    /// Ends the poll because its first request failed. Only a refused connection or no answer sets `reachable` to 0.
    pub fn failed(mut self, error: &AskError) -> Poll {
        self.observed_at = self.clock.mono();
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
        self.rest(&Unknown::Unsupported);
        let place = |signal: &Signal| self.signals.iter().position(|known| known == signal);
        self.values.sort_by_key(|(signal, _)| place(signal));
        Poll {
            asked_at: self.asked_at,
            observed_at: self.observed_at,
            values: self.values,
            reported: self.reported,
            timeout: None,
        }
    }
}

/// A duration as a value in seconds.
pub(super) fn micros(time: Duration) -> Value {
    Value::Micros(i64::try_from(time.as_micros()).unwrap_or(i64::MAX))
}

pub(super) fn flag(holds: bool) -> Value {
    Value::Whole(u64::from(holds))
}
