//! The heights of one node beside those of its network: whether it keeps up, gains, loses or stands.
//!
//! A missing answer erases nothing. The same height before and after a gap has stood throughout.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::{LastKnown, Mono};

const MINUTE: u64 = 60_000;
/// The lag is noted once a minute, and compared with that of this long ago. Between two polls it is mostly noise.
const TREND_SPAN: u64 = 5 * MINUTE;
/// A node and its network are polled up to this far apart (milliseconds).
const POLLED_APART: u64 = 10_000;
/// A head that has not changed for this long (milliseconds) may have stopped. Some clients import blocks in batches.
pub const DOUBT_AFTER: u64 = 30_000;

/// A block that takes longer (milliseconds) is unusually slow, and one that is older is not recent.
pub fn slow_block(block_time: u64) -> u64 {
    block_time.saturating_mul(10).max(MINUTE)
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Progress {
    /// No other head was known to compare with.
    #[default]
    Unknown,
    InStep,
    /// Its lag shrinks, or is too new to have a trend.
    Gains,
    Loses {
        since: Mono,
    },
    /// The network has gone on, and the node has not.
    Stands {
        since: Mono,
    },
}

#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HeadHistory {
    /// The lags since it fell behind, oldest first.
    lags: VecDeque<Lag>,
    /// At the last change of its head.
    last: Option<Lag>,
    trend: Progress,
    /// The lag with which it began to lose.
    losing_from: u64,
    /// Since when the network has had a block that the node still lacks.
    overtaken_at: Option<Mono>,
    #[serde(skip)]
    stands: bool,
    /// Since when its blocks have been old when it got them.
    far_behind_since: Option<Mono>,
    /// The head of `last`.
    height: u64,
    #[serde(skip)]
    resumed_at: Mono,
    /// Whether blocks come at random or on demand.
    #[serde(skip)]
    pub is_irregular: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Lag {
    blocks: u64,
    at: Mono,
}

impl HeadHistory {
    /// `network`: the head of the others, if that is known now.
    pub fn note(&mut self, head: LastKnown, network: Option<u64>, block_time: u64, now: Mono) {
        let height = u64::try_from(head.micros / 1_000_000).unwrap_or(0);
        let has_changed = self.last.is_none() || self.height != height;
        if has_changed {
            (self.overtaken_at, self.stands) = (None, false);
        }
        let Some(network) = network else {
            if has_changed && self.last.is_some_and(|last| head.since.since(last.at.max(self.resumed_at)) > MINUTE)
            {
                *self = Self { is_irregular: self.is_irregular, ..Self::default() };
            }
            return;
        };
        let lag = network.saturating_sub(height);
        if has_changed {
            self.note_trend(Lag { blocks: lag, at: head.since }, 2 + POLLED_APART / block_time.max(1));
            let is_far_behind = lag.saturating_mul(block_time) > slow_block(block_time);
            // What it has gained on a large lag was no lost work.
            let since = self.far_behind_since.filter(|_| self.trend != Progress::Gains || self.lags.len() == 1);
            (self.height, self.far_behind_since) = (height, is_far_behind.then(|| since.unwrap_or(now)));
        }
        self.overtaken_at = (lag > 0).then(|| self.overtaken_at.unwrap_or(now));
        // On a chain with a block every few minutes, the third would come far too late.
        let (blocks, lacks_for) =
            if block_time >= MINUTE || self.is_irregular { (1, MINUTE) } else { (3, POLLED_APART) };
        self.stands = self.last.is_some_and(|last| lag.saturating_sub(last.blocks) >= blocks || self.is_irregular)
            && self.last.is_some_and(|last| head.until.since(last.at) >= DOUBT_AFTER)
            && self.overtaken_at.is_some_and(|at| head.until.since(at) >= lacks_for);
    }

    /// `jitter`: the blocks by which two lags differ by chance.
    fn note_trend(&mut self, lag: Lag, jitter: u64) {
        self.last = Some(lag);
        if lag.blocks <= jitter {
            (self.lags, self.trend) = (VecDeque::new(), Progress::InStep);
            return;
        }
        self.lags.retain(|past| lag.at.since(past.at) < TREND_SPAN + MINUTE);
        if self.lags.back().is_none_or(|newest| lag.at.since(newest.at) >= MINUTE) {
            self.lags.push_back(lag);
        }
        let is_below = |before: u64| before.saturating_sub(lag.blocks) > jitter;
        let is_new = self.lags.len() == 1 && lag.blocks.saturating_sub(self.lags[0].blocks) <= jitter;
        if is_new || is_below(self.lags[0].blocks) {
            self.trend = Progress::Gains;
        // A node that gains too slowly for the span still must not be restarted, so its time begins again.
        } else if !matches!(self.trend, Progress::Loses { .. }) || is_below(self.losing_from) {
            // A lag that has only grown has done so since it was first seen.
            let has_only_grown = self.trend == Progress::Gains && self.lags.len() <= 2;
            let since = if has_only_grown { self.lags[0].at } else { lag.at };
            (self.trend, self.losing_from) = (Progress::Loses { since }, lag.blocks);
        }
    }

    pub fn progress(&self) -> Progress {
        self.overtaken_at.filter(|_| self.stands).map_or(self.trend, |since| Progress::Stands { since })
    }

    /// The same as of its last block. A node that syncs stands for minutes between two batches.
    pub const fn trend(&self) -> Progress {
        self.trend
    }

    /// Whether its last block was a recent one when it got it; `None` if no other head was known.
    pub fn was_near_the_head(&self) -> Option<bool> {
        self.last.map(|_| self.far_behind_since.is_none())
    }

    pub const fn far_behind_since(&self) -> Option<Mono> {
        self.far_behind_since
    }

    /// When it reached this height, if that is its last.
    pub fn find_arrival_at(&self, height: u64) -> Option<Mono> {
        self.last.filter(|_| self.height == height).map(|last| last.at)
    }

    /// As an earlier process has stored it. One that kept up has nothing to continue.
    #[must_use]
    pub fn resume(self, now: Mono) -> Self {
        let kept_up = self.trend == Progress::InStep && self.overtaken_at.is_none();
        if kept_up || self.last.is_none() { Self::default() } else { Self { resumed_at: now, ..self } }
    }

    /// Whether it has all blocks of a chain whose next one may take long.
    pub const fn awaits_irregular_block(&self) -> bool {
        self.is_irregular && self.overtaken_at.is_none()
    }

    pub const fn overtaken_at(&self) -> Option<Mono> {
        self.overtaken_at
    }

    /// Whether a sync that last moved at this time is still under way.
    pub const fn is_moving(moved_at: Mono, now: Mono) -> bool {
        now.since(moved_at) <= TREND_SPAN
    }

    /// The time until this lag is gone (milliseconds); `None` unless it shrinks.
    pub fn remaining(&self, lag: u64, now: Mono) -> Option<u64> {
        if lag == 0 {
            return Some(0);
        }
        self.last.filter(|last| Self::is_moving(last.at, now))?;
        let oldest = self.lags.front()?;
        lag.saturating_mul(now.since(oldest.at)).checked_div(oldest.blocks.checked_sub(lag)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Both heads are functions of the second.
    fn after_an_hour(
        block_time: u64,
        own: impl Fn(u64) -> u64,
        network: impl Fn(u64) -> Option<u64>,
    ) -> HeadHistory {
        let (mut history, mut since) = (HeadHistory::default(), Mono(0));
        for second in 1..=3_600 {
            let until = Mono(second * 1000);
            since = if own(second) == own(second - 1) { since } else { until };
            let head = LastKnown { micros: i128::from(own(second)) * 1_000_000, since, until };
            history.note(head, network(second), block_time, until);
        }
        history
    }

    #[test]
    fn remaining_time_follows_the_recent_rate() {
        let history = after_an_hour(
            1_000,
            |second| second + second.saturating_sub(1_600) * 2,
            |second| Some(second + 9_000),
        );
        assert_eq!(
            (history.remaining(5_000, Mono(3_600_000)), history.progress()),
            (Some(2_500_000), Progress::Gains)
        );
        assert_eq!(history.remaining(5_000, Mono(4_000_000)), None, "the head no longer rises");
    }

    #[test]
    fn node_loses_unless_its_lag_is_small_or_shrinks() {
        let with_lag = |lag: fn(u64) -> u64| {
            after_an_hour(1_000, |second| second, |second| Some(second + lag(second))).progress()
        };
        assert_eq!(with_lag(|second| second), Progress::Loses { since: Mono(13_000) });
        assert_eq!(with_lag(|second| 1_000 + second % 3), Progress::Loses { since: Mono(1_000) });
        assert_eq!(with_lag(|second| second % 3), Progress::InStep);
        assert!(
            matches!(with_lag(|second| 1_000 - second / 50), Progress::Loses { since } if since > Mono(2_900_000))
        );
    }

    #[test]
    fn node_keeps_standing_while_the_head_of_its_network_is_unknown() {
        let history = after_an_hour(1_000, |second| second.min(100), |second| (second < 200).then_some(second));
        assert_eq!(history.progress(), Progress::Stands { since: Mono(101_000) });
    }

    #[test]
    fn one_missing_block_is_a_stall_only_on_a_slow_chain() {
        let progress = |block_time| after_an_hour(block_time, |_| 7, |second| Some(7 + second / 3_500)).progress();
        assert_eq!(
            [600_000, 6_000].map(progress),
            [Progress::Stands { since: Mono(3_500_000) }, Progress::InStep]
        );
    }
}
