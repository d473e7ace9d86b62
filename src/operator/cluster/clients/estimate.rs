//! PURE. Estimates the API servers' time from the `Date` headers of many answers.
//!
//! A cluster has several API servers, and one of them may be wrong, once or always, so no single answer decides. Each gives
//! an offset to the monotonic clock, and the median over the last intervals counts. A jump is accepted once two thirds of
//! the intervals have it: then the clock was really set, or only this server answers.

use std::collections::VecDeque;

use mainstay_core::signal::{Mono, Server};

/// The largest difference (milliseconds) between clocks that agree. A `Date` has whole seconds, and an answer takes time.
pub const APART: u64 = 5_000;
/// A `Date` header has whole seconds, rounded down (milliseconds).
pub const RESOLUTION: u64 = 1_000;
/// The `Date` of a slower answer (milliseconds) may have waited to be read, and would look like that of a clock that is behind.
pub const SLOWEST_ANSWER: u64 = 1_000;
/// The length of an interval (milliseconds). Each counts once, so that a burst of answers from one server has no extra
/// weight.
const INTERVAL: u64 = 10_000;
/// The number of intervals, and the most answers of each.
const INTERVALS: usize = 9;
const ANSWERS: usize = 32;
/// Differing API servers are reported until this long after the last differing answer (milliseconds).
const QUIET: u64 = 900_000;

/// The estimate and its data.
#[derive(Clone, Debug)]
pub struct Estimate {
    /// The API servers' time minus the monotonic clock's.
    offset: i64,
    intervals: VecDeque<Interval>,
    /// The difference between the last answer and the estimate, until an answer agrees with it again.
    astray: Option<i64>,
    /// Answers that differed while others agreed: by how much, how often, and when last.
    strays: Option<(i64, u32, Mono)>,
}

#[derive(Clone, Debug)]
struct Interval {
    number: u64,
    offsets: Vec<i64>,
}

impl Estimate {
    pub fn new(date: Server, at: Mono) -> Self {
        let mut first = Self { offset: offset(date, at), intervals: VecDeque::new(), astray: None, strays: None };
        first.hear(date, at);
        first
    }

    /// The API servers' time. It is up to a second behind, because a `Date` is rounded down to whole seconds, as is
    /// `creationTimestamp`.
    pub fn now(&self, mono: Mono) -> Server {
        Server(self.offset.saturating_add(i64::try_from(mono.0).unwrap_or(i64::MAX)))
    }

    /// Adds a `Date` that arrived at `at`.
    pub fn hear(&mut self, date: Server, at: Mono) {
        let offset = offset(date, at);
        self.add(offset, at);
        self.compare(offset, at);
    }

    /// Adds a `Date` that was written at some time between `asked_at` and `at`. The time that fits the estimate best counts.
    /// So the answer can show that a clock differs by more than its delay explains, but not that a clock agrees.
    pub fn hear_slow(&mut self, date: Server, asked_at: Mono, at: Mono) {
        let offset = self.offset.min(offset(date, asked_at)).max(offset(date, at));
        self.add(offset, at);
        if offset.abs_diff(self.offset) > APART {
            self.compare(offset, at);
        }
    }

    fn add(&mut self, offset: i64, at: Mono) {
        let number = at.0 / INTERVAL;
        match self.intervals.back_mut().filter(|last| last.number >= number) {
            Some(last) if last.offsets.len() < ANSWERS => last.offsets.push(offset),
            // The interval has enough answers for its median.
            Some(_) => {}
            None => {
                self.intervals.push_back(Interval { number, offsets: vec![offset] });
                if self.intervals.len() > INTERVALS {
                    self.intervals.pop_front();
                }
            }
        }
        self.estimate();
    }

    fn estimate(&mut self) {
        let agreeing = self.intervals.iter().filter(|of| of.agrees_with(self.offset)).count();
        let jumped = agreeing * 3 <= self.intervals.len();
        let middle = if jumped {
            (self.astray, self.strays) = (None, None);
            median(self.intervals.iter().map(|of| median(of.offsets.clone())).collect())
        } else {
            median(self.near(self.offset, APART).collect())
        };
        // Rounding down only makes an offset smaller, so the largest is the most exact.
        self.offset = self.near(middle, RESOLUTION).max().unwrap_or(middle);
    }

    fn near(&self, to: i64, within: u64) -> impl Iterator<Item = i64> {
        let all = self.intervals.iter().flat_map(|of| of.offsets.iter().copied());
        all.filter(move |of| of.abs_diff(to) <= within)
    }

    /// Detects API servers that differ: some answers differ while others agree. If all differ at once, it is a jump. After one
    /// of about [`APART`], rounding puts the answers on both sides of that limit, so those that agree have to be closer.
    fn compare(&mut self, offset: i64, at: Mono) {
        let by = offset.saturating_sub(self.offset);
        if by.unsigned_abs() > APART {
            self.astray = Some(by);
        } else if by.unsigned_abs() <= RESOLUTION + SLOWEST_ANSWER
            && let Some(by) = self.astray.take()
        {
            let before = self.strays.filter(|(.., last)| at.since(*last) <= QUIET);
            self.strays = Some((by, before.map_or(1, |(_, times, _)| times.saturating_add(1)), at));
        }
    }

    /// How far an API server's clock is ahead of the others' (milliseconds; negative if behind), if some differ. A single
    /// wrong answer is not reported.
    pub fn spread(&self, now: Mono) -> Option<i64> {
        let (by, times, last) = self.strays?;
        (times > 1 && now.since(last) <= QUIET).then_some(by)
    }
}

impl Interval {
    /// Whether at least half of its answers have this offset.
    fn agrees_with(&self, offset: i64) -> bool {
        self.offsets.iter().filter(|of| of.abs_diff(offset) <= APART).count() * 2 >= self.offsets.len()
    }
}

fn offset(date: Server, at: Mono) -> i64 {
    date.0.saturating_sub(i64::try_from(at.0).unwrap_or(i64::MAX))
}

/// The middle value; of two the smaller.
fn median(mut of: Vec<i64>) -> i64 {
    of.sort_unstable();
    of.get(of.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The true time at 0 of the monotonic clock.
    const START: i64 = 1_800_000_000_000;
    const TEN_YEARS: i64 = 315_360_000_000;

    /// The `Date` of a server whose clock is wrong by `wrong`.
    fn date(at: u64, wrong: i64) -> Server {
        Server((START + wrong + i64::try_from(at).unwrap()).div_euclid(1_000) * 1_000)
    }

    /// Adds an answer every `every` milliseconds until `end`. Answer n is wrong by `wrong(n)`. `check` gets the time and the
    /// estimate's error after each.
    fn hear(every: u64, end: u64, wrong: impl Fn(u64) -> i64, mut check: impl FnMut(u64, i64)) -> Estimate {
        let mut estimate = Estimate::new(date(0, wrong(0)), Mono(0));
        for number in 1..=end / every {
            let at = number * every;
            estimate.hear(date(at, wrong(number)), Mono(at));
            check(at, estimate.now(Mono(at)).0 - START - i64::try_from(at).unwrap());
        }
        estimate
    }

    fn exact(_: u64, error: i64) {
        assert!((-1_000..=0).contains(&error), "off by {error} ms");
    }

    #[test]
    fn one_wrong_server_of_three_is_reported_and_ignored() {
        for wrong in [180_000, -180_000, TEN_YEARS] {
            let of = |number| if number % 3 == 2 { wrong } else { 0 };
            let estimate = hear(700, 600_000, of, exact);
            let spread = estimate.spread(Mono(600_000)).unwrap();
            assert!(spread.abs_diff(wrong) <= 1_000, "{spread}");
            assert_eq!(estimate.spread(Mono(600_000 + 2 * QUIET)), None, "it stopped answering");
        }
    }

    #[test]
    fn single_wrong_answer_is_ignored() {
        for strange in [1, 5, 100] {
            let of = |number| if number == strange { TEN_YEARS } else { 0 };
            assert_eq!(hear(3_000, 600_000, of, exact).spread(Mono(600_000)), None);
        }
        // The first answer counts until two others contradict it.
        let first = |number| if number == 0 { TEN_YEARS } else { 0 };
        hear(100, 60_000, first, |at, error| {
            if at > 100 {
                exact(at, error);
            }
        });
    }

    #[test]
    fn only_server_is_followed_even_if_wrong() {
        for wrong in [180_000, -180_000, TEN_YEARS] {
            let estimate = hear(2_000, 300_000, |_| wrong, |at, error| exact(at, error - wrong));
            assert_eq!(estimate.spread(Mono(300_000)), None, "there is no other server");
        }
    }

    #[test]
    fn changed_clock_is_followed_after_a_minute() {
        for wrong in [-3_600_000, 3_600_000] {
            let of = |number| if number < 100 { 0 } else { wrong };
            let estimate = hear(2_000, 600_000, of, |at, error| match at {
                ..240_000 => exact(at, error),
                300_000.. => exact(at, error - wrong),
                _ => {}
            });
            assert_eq!(estimate.spread(Mono(600_000)), None);
        }
    }

    #[test]
    fn clock_that_is_set_by_some_seconds_is_not_taken_for_a_second_server() {
        for wrong in (-8_000..=8_000).step_by(250) {
            for end in [150_000, 200_000, 400_000] {
                let estimate = hear(700, end, |number| if number < 200 { 0 } else { wrong }, |_, _| ());
                assert_eq!(estimate.spread(Mono(end)), None, "set by {wrong} ms");
            }
        }
    }

    #[test]
    fn burst_from_a_wrong_server_has_no_extra_weight() {
        let mut estimate = hear(2_000, 100_000, |_| 0, exact);
        for more in 0..1_000 {
            estimate.hear(date(100_000 + more, 180_000), Mono(100_000 + more));
        }
        exact(0, estimate.now(Mono(101_000)).0 - START - 101_000);
    }

    proptest! {
        /// Up to a third of the answers may be wrong, at any rate of answers.
        #[test]
        fn minority_never_changes_the_estimate(
            every in 100_u64..20_000,
            wrong in prop::collection::vec(-TEN_YEARS..TEN_YEARS, 1..50),
            first in 0_u64..3,
        ) {
            // The first answer has no others to contradict it.
            let of = |number: u64| {
                let index = usize::try_from(number).unwrap() % wrong.len();
                if number > 0 && number % 3 == first { wrong[index] } else { 0 }
            };
            hear(every, 100 * every, of, |_, error| assert!((-1_000..=1_000).contains(&error), "off by {error} ms"));
        }

        /// The time of a single server advances with the monotonic clock, whatever it is.
        #[test]
        fn time_of_one_server_advances_evenly(every in 100_u64..60_000, wrong in -TEN_YEARS..TEN_YEARS) {
            hear(every, 200 * every, |_| wrong, |at, error| exact(at, error - wrong));
        }
    }
}
