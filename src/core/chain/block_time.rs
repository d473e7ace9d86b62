//! The time between blocks as measured: a declared one may date from before the chain got faster.

use std::collections::VecDeque;

use super::lower_median;

/// An interval is measured over at least this many blocks and milliseconds.
const BLOCKS: u64 = 10;
const SPAN: u64 = 10_000;
/// Their median is not moved by a halt, or by a voter that catches up.
const INTERVALS: usize = 90;
const FEWEST_INTERVALS: usize = 3;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct BlockTime {
    /// A height, and when its block was made (milliseconds on any clock).
    last: Option<(u64, i64)>,
    /// In microseconds, the newest last.
    intervals: VecDeque<u64>,
    /// In microseconds.
    pub measured: Option<u64>,
}

impl BlockTime {
    /// Whether one halt can no longer be the median.
    pub fn is_settled(&self) -> bool {
        self.intervals.len() >= FEWEST_INTERVALS
    }

    pub fn note(&mut self, height: u64, made_at: i64) {
        let (before, then) = *self.last.get_or_insert((height, made_at));
        let (blocks, span) = (height.abs_diff(before), u64::try_from(made_at - then).unwrap_or(0));
        if blocks < BLOCKS || span < SPAN {
            return;
        }
        self.last = Some((height, made_at));
        if height > before {
            self.intervals.push_back(span.saturating_mul(1000) / blocks);
            self.intervals.drain(..self.intervals.len().saturating_sub(INTERVALS));
            self.measured = lower_median(&mut Vec::from(self.intervals.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn halt_does_not_change_the_measured_time_and_a_faster_chain_does() {
        let (mut time, mut height, mut now) = (BlockTime::default(), 0, 0);
        let mut make = |blocks: u64, millis: i64| {
            for _ in 0..blocks {
                (height, now) = (height + 1, now + millis);
                time.note(height, now);
            }
            time.measured
        };
        assert_eq!(make(10, 6_000), None);
        assert_eq!(make(50, 6_000), Some(6_000_000));
        make(1, 3_600_000);
        assert_eq!(make(20, 6_000), Some(6_000_000));
        assert_eq!(make(400, 450), Some(450_000));
    }
}
