//! Whether a node with a rising head gets closer to the network's head, and how fast.

use super::Mono;

/// The lag is compared with that of one to two such spans ago (milliseconds). Between two polls it is mostly noise.
const SPAN: u64 = 300_000;
/// Blocks by which a constant lag varies, because node and network are polled at different moments.
const JITTER: u64 = 2;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LagTrend {
    older: Mark,
    newer: Mark,
    last: Mark,
    behind_since: Option<Mono>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Mark {
    lag: u64,
    at: Mono,
}

impl LagTrend {
    /// Notes the lag in blocks at a rise of the head.
    pub fn note(&mut self, lag: u64, at: Mono) {
        let mark = Mark { lag, at };
        if at <= self.last.at {
            return;
        }
        if self.last.lag == 0 || at.since(self.last.at) > SPAN {
            (self.older, self.newer) = (mark, mark);
        } else if at.since(self.newer.at) >= SPAN {
            (self.older, self.newer) = (self.newer, mark);
        }
        self.last = mark;
        // A head that has not risen twice shows no trend: it stands during most of a first sync.
        let stays = self.older.at < at && lag > JITTER && lag.saturating_add(JITTER) >= self.older.lag;
        self.behind_since = stays.then(|| self.behind_since.unwrap_or(at));
    }

    /// The lag at the last rise of the head.
    pub fn last(&self) -> Option<u64> {
        (self.last != Mark::default()).then_some(self.last.lag)
    }

    /// Since when the lag has grown or stayed the same.
    pub const fn behind_since(&self) -> Option<Mono> {
        self.behind_since
    }

    /// The time until this lag is gone (milliseconds); `None` unless it shrinks.
    pub fn remaining(&self, lag: u64, now: Mono) -> Option<u64> {
        if lag == 0 {
            return Some(0);
        }
        let gained = self.older.lag.checked_sub(lag).filter(|_| now.since(self.last.at) <= SPAN)?;
        lag.saturating_mul(now.since(self.older.at)).checked_div(gained)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_an_hour(lag: impl Fn(u64) -> u64) -> LagTrend {
        let mut trend = LagTrend::default();
        (1..=3_600).for_each(|second| trend.note(lag(second), Mono(second * 1000)));
        trend
    }

    #[test]
    fn remaining_time_follows_the_recent_rate() {
        let trend = after_an_hour(|second| 9_000 - second.saturating_sub(1_600) * 2);
        assert_eq!((trend.remaining(5_000, Mono(3_600_000)), trend.behind_since()), (Some(2_500_000), None));
        assert_eq!(trend.remaining(5_000, Mono(4_000_000)), None, "the head no longer rises");
    }

    #[test]
    fn lag_that_does_not_shrink_counts_as_falling_behind() {
        let growing = after_an_hour(|second| second);
        assert_eq!((growing.remaining(3_600, Mono(3_600_000)), growing.behind_since()), (None, Some(Mono(3_000))));
        assert_eq!(after_an_hour(|second| 1_000 + second % 3).behind_since(), Some(Mono(2_000)));
        assert_eq!(after_an_hour(|second| second % 3).behind_since(), None);
    }
}
