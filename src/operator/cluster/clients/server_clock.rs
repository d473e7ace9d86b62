//! Estimates the API servers' time.

use std::sync::Arc;

use futures::{FutureExt, TryFutureExt, future::BoxFuture};
use http::{Response, header::DATE};
use mainstay_core::signal::{Mono, Now, Server};
use parking_lot::Mutex;

use super::{
    MonoClock,
    estimate::{APART, Estimate, SLOWEST_ANSWER},
    skew::{Machine, Skew},
};

/// The API servers' time, estimated from the `Date` headers of their answers, and the differences between the clocks.
///
/// It advances with the monotonic clock and never goes back, unless the API servers' clocks were set back. All times that
/// are compared with it (`creationTimestamp`, concurrency locks, budgets) come from the same clocks.
#[derive(Clone, Debug, Default)]
pub struct ServerClock {
    state: Arc<Mutex<Heard>>,
}

#[derive(Debug, Default)]
struct Heard {
    estimate: Option<Estimate>,
    /// The last returned time.
    reported: Server,
    machine: Machine,
}

impl ServerClock {
    /// The API servers' time; `None` before the first answer.
    pub fn now(&self, mono: Mono) -> Option<Server> {
        let mut state = self.state.lock();
        let now = state.estimate.as_ref()?.now(mono);
        // Slightly earlier than the last returned time: the estimate became more exact. Much earlier: the clock was set
        // back.
        let stands = now < state.reported && state.reported.since(now) <= APART;
        state.reported = if stands { state.reported } else { now };
        Some(state.reported)
    }

    /// Compares the clocks. Must be called regularly, because only a lasting difference is reported.
    pub fn compare(&self, now: Now) -> Skew {
        self.state.lock().machine.compare(now);
        self.skew(now.mono)
    }

    /// The reported differences between the clocks.
    pub fn skew(&self, now: Mono) -> Skew {
        let state = self.state.lock();
        let servers = state.estimate.as_ref().and_then(|estimate| estimate.spread(now));
        Skew { servers, machine: state.machine.apart() }
    }

    /// Adds a `Date` that arrived at `at`, in the answer to a request that was sent at `asked_at`.
    fn note_answer(&self, date: Server, asked_at: Mono, at: Mono) {
        match &mut self.state.lock().estimate {
            Some(estimate) if at.since(asked_at) <= SLOWEST_ANSWER => estimate.hear(date, at),
            Some(estimate) => estimate.hear_slow(date, asked_at, at),
            first @ None => *first = Some(Estimate::new(date, at)),
        }
    }

    /// Reads the `Date` header of every answer.
    pub(super) fn hears<F, B, E>(
        &self,
        clock: &MonoClock,
    ) -> impl Fn(F) -> BoxFuture<'static, F::Output> + Clone + use<F, B, E>
    where
        F: Future<Output = Result<Response<B>, E>> + Send + 'static,
        B: 'static,
        E: 'static,
    {
        let (server, clock) = (self.clone(), Arc::clone(clock));
        move |answer| {
            let (server, clock, asked_at) = (server.clone(), Arc::clone(&clock), clock());
            let read_date = move |response: &Response<B>| {
                if let Some(date) = response.headers().get(DATE).and_then(|date| parse(date.as_bytes())) {
                    server.note_answer(date, asked_at, clock());
                }
            };
            answer.inspect_ok(read_date).boxed()
        }
    }
}

fn parse(date: &[u8]) -> Option<Server> {
    let date = jiff::fmt::rfc2822::parse(std::str::from_utf8(date).ok()?).ok()?;
    Some(Server(date.timestamp().as_millisecond()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::ages::Ages;
    use mainstay_core::{
        facts::PodFacts,
        plan::{Approval, Step},
        remediation::{Effect, End, Event, Executor, Observation, Order, State},
        signal::Wall,
    };
    use mainstay_resources::Phase;

    impl ServerClock {
        /// An answer that took no time.
        fn heard(&self, date: Server, at: Mono) {
            self.note_answer(date, at, at);
        }
    }

    /// Five minutes with a request each second. `answer` gives the error of its `Date` and its delay, by the second.
    /// Returns the error of the estimate at the end, and the reported difference between the API servers.
    fn hear_for_five_minutes(answer: impl Fn(u64) -> (i64, u64)) -> (i64, Option<i64>) {
        let clock = ServerClock::default();
        for second in 10..310_u64 {
            let ((error, delay), at) = (answer(second), 1_000 * second);
            clock.note_answer(Server((at - delay).cast_signed() + error), Mono(at - delay), Mono(at));
        }
        (clock.now(Mono(310_000)).unwrap().0 - 310_000, clock.skew(Mono(310_000)).servers)
    }

    #[test]
    fn slow_answers_correct_a_wrong_first_date_and_follow_a_clock_that_was_set() {
        for wrong in [600_000, -600_000] {
            for wrong_until in [11, 100] {
                let (error, spread) =
                    hear_for_five_minutes(|second| (if second < wrong_until { wrong } else { 0 }, 2_000));
                assert!(
                    error.abs() <= 2_000 && spread.is_none(),
                    "{wrong} until {wrong_until}: {error}, {spread:?}"
                );
            }
        }
    }

    #[test]
    fn wrong_api_server_that_is_always_slow_is_reported() {
        let answer = |second| if second % 3 == 0 { (-180_000, 2_000) } else { (0, 0) };
        assert_eq!(hear_for_five_minutes(answer), (0, Some(-180_000)));
    }

    #[test]
    fn one_wrong_api_server_does_not_change_the_time_when_all_are_slow() {
        let (error, _) = hear_for_five_minutes(|second| (if second % 3 == 0 { 180_000 } else { 0 }, 2_000));
        assert!(error.abs() <= 2_000, "{error}");
    }

    #[test]
    fn slow_answers_after_a_step_of_the_clocks_are_not_taken_for_another_clock() {
        let answer = |second| (if second < 100 { 0 } else { 6_000 }, if second % 3 == 0 { 7_000 } else { 0 });
        assert_eq!(hear_for_five_minutes(answer), (6_000, None));
    }

    #[test]
    fn date_header_is_parsed_or_ignored() {
        assert_eq!(parse(b"Sun, 06 Nov 1994 08:49:37 GMT"), Some(Server(784_111_777_000)));
        assert_eq!(parse(b"yesterday"), None);
        assert_eq!(parse(&[0xff, 0xfe]), None);
    }

    #[test]
    fn time_is_unknown_before_the_first_answer_and_then_advances() {
        let clock = ServerClock::default();
        assert_eq!(clock.now(Mono(5)), None);
        clock.heard(Server(10_000), Mono(100));
        assert_eq!(clock.now(Mono(100)), Some(Server(10_000)));
        assert_eq!(clock.now(Mono(700)), Some(Server(10_600)));
    }

    #[test]
    fn truncated_seconds_do_not_set_the_time_back() {
        let clock = ServerClock::default();
        clock.heard(Server(10_000), Mono(0));
        clock.heard(Server(10_000), Mono(900));
        assert_eq!(clock.now(Mono(900)), Some(Server(10_900)));
        // The next second has just begun, so this is more exact.
        clock.heard(Server(12_000), Mono(1_000));
        assert_eq!(clock.now(Mono(1_000)), Some(Server(12_000)));
    }

    #[test]
    fn answers_that_are_read_late_are_not_taken_for_another_clock() {
        let clock = ServerClock::default();
        for second in 0..200_u64 {
            let late = if second % 3 == 0 { 7_000 } else { 10 };
            let (date, at) = (Server(1_000 * second.cast_signed()), Mono(1_000 * second + late));
            clock.note_answer(date, Mono(1_000 * second), at);
        }
        assert_eq!(clock.skew(Mono(200_000)), Skew::default());
        assert_eq!(clock.now(Mono(200_000)), Some(Server(199_990)));
    }

    /// Regression: one such answer made every remediation expire until the process was restarted.
    #[test]
    fn single_wrong_date_does_not_change_the_time() {
        let clock = ServerClock::default();
        for second in 0..60_i64 {
            let ahead = if second == 30 { 315_360_000_000 } else { 0 };
            let (date, at) = (1_800_000_000_000 + 1_000 * second, Mono(1_000 * second.unsigned_abs()));
            clock.heard(Server(date + ahead), at);
            assert_eq!(clock.now(at), Some(Server(date)));
        }
    }

    /// One of three API servers has a wrong clock. Each sets the timestamps of what it stores, and answers every third
    /// request.
    #[test]
    fn remediation_deadline_is_correct_despite_one_wrong_api_server() {
        const WITHIN: u64 = 600_000;
        const TRUE: i64 = 1_800_000_000_000;
        for wrong in [180_000, -180_000, 315_360_000_000] {
            let (clock, ages) = (ServerClock::default(), Ages::default());
            ages.lead(Mono(0));
            let mut answers = 0..;
            let mut answer = |at: u64| {
                let by = if answers.next().unwrap() % 3 == 2 { wrong } else { 0 };
                let date = Server(TRUE + at.cast_signed() / 1_000 * 1_000 + by);
                clock.heard(date, Mono(at));
                (date, Now { mono: Mono(at), wall: Wall(TRUE), server: clock.now(Mono(at)).unwrap() })
            };
            for second in 0..60 {
                answer(1_000 * second);
            }
            for attempt in 1..40_u64 {
                let begun = attempt * (WITHIN + 60_000);
                let uid = attempt.to_string();
                let (stamped, _) = answer(begun);
                let (_, now) = answer(begun + 700);
                let order = |now| Order {
                    uid: uid.clone(),
                    step: Step::Restart,
                    within: WITHIN,
                    clear: 1,
                    created_at: ages.created(&uid, stamped, now).0,
                };
                let (pod, approval) = (PodFacts::Gone, Approval::NotNeeded);
                let looked = Event::Looked { pod, refused: None, simulated: false, approval, now: now.server.0 };
                let answered = |phase, deadline, event, now| {
                    let mut executor = Executor::resume(phase, deadline, &End::of(phase, "", None));
                    executor.finish(&order(now), event, Mono(0));
                    executor
                };
                let effect = answered(Phase::Pending, None, looked, now).effect().clone();
                assert_eq!(effect, Effect::TakeLock { simulated: false }, "attempt {attempt}, {wrong} ms off");

                let written = now.server.plus(WITHIN);
                let over = (0..10_000).map(|look| begun + 700 + 1_000 * look).find(|at| {
                    let (_, now) = answer(*at);
                    let deadline = ages.deadline(&uid, (written, WITHIN), stamped, now).0;
                    let observation = Observation::NotYet("ill".into());
                    let observed = Event::Observed { observation, now: now.server.0 };
                    matches!(answered(Phase::Verifying, Some(deadline), observed, now).state, State::Ending(_))
                });
                assert_eq!(over, Some(begun + 700 + WITHIN), "attempt {attempt}, {wrong} ms off");
            }
        }
    }

    #[test]
    fn clock_that_was_set_back_is_followed() {
        let clock = ServerClock::default();
        let reported: Vec<_> = (0..300_u64)
            .map(|second| {
                let date = 1_800_000_000_000 + 1_000 * second.cast_signed();
                clock.heard(Server(if second < 100 { date } else { date - 600_000 }), Mono(1_000 * second));
                clock.now(Mono(1_000 * second)).unwrap().0 - date
            })
            .collect();
        assert!(reported[..150].iter().all(|off| *off == 0), "single answers are ignored");
        assert!(reported[200..].iter().all(|off| *off == -600_000), "all answers agree: {reported:?}");
    }
}
