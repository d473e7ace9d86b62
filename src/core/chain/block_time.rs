//! The time between blocks as measured: a declared one may date from before the chain got faster.

use std::collections::VecDeque;

use super::lower_median;

/// Their median is not moved by a halt, or by a voter that catches up.
const INTERVALS: usize = 90;
/// From so many on, one halt cannot be the median.
const FEWEST_INTERVALS: usize = 3;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct BlockTime {
    long: Intervals<10, 10_000>,
    /// Less exact, and known sooner: ten blocks of Ethereum take two minutes.
    short: Intervals<2, 15_000>,
}

/// Each is measured over at least so many blocks and milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Intervals<const BLOCKS: u64, const SPAN: u64> {
    /// A height, and when its block was made (milliseconds on any clock).
    last: Option<(u64, i64)>,
    /// Microseconds and blocks, the newest last.
    all: VecDeque<(u64, u64)>,
    usual: Option<u64>,
}

impl BlockTime {
    pub fn note(&mut self, height: u64, made_at: i64) {
        self.long.note(height, made_at);
        if self.long.settled().is_none() {
            self.short.note(height, made_at);
        }
    }

    /// In microseconds.
    pub const fn measured(&self) -> Option<u64> {
        self.long.usual
    }

    /// The same, if it can be shown and compared.
    pub fn settled(&self) -> Option<u64> {
        self.long.settled().or_else(|| self.short.settled())
    }
}

impl<const BLOCKS: u64, const SPAN: u64> Intervals<BLOCKS, SPAN> {
    fn settled(&self) -> Option<u64> {
        self.usual.filter(|_| self.all.len() >= FEWEST_INTERVALS)
    }

    fn note(&mut self, height: u64, made_at: i64) {
        let (before, then) = *self.last.get_or_insert((height, made_at));
        let (blocks, span) = (height.abs_diff(before), u64::try_from(made_at - then).unwrap_or(0));
        if blocks < BLOCKS || span < SPAN {
            return;
        }
        self.last = Some((height, made_at));
        if height > before {
            self.all.push_back((span.saturating_mul(1000), blocks));
            self.all.drain(..self.all.len().saturating_sub(INTERVALS));
            self.usual = self.find_usual();
        }
    }

    /// The mean of those near the median. The median alone would keep the error of heads that are dated by their polls.
    fn find_usual(&self) -> Option<u64> {
        let median = lower_median(&mut self.all.iter().map(|(span, blocks)| span / blocks).collect::<Vec<_>>())?;
        let near = self.all.iter().filter(|(span, blocks)| (span / blocks).abs_diff(median) <= median / BLOCKS);
        let (span, blocks) = near.fold((0_u64, 0_u64), |sum, (span, blocks)| {
            (sum.0.saturating_add(*span), sum.1.saturating_add(*blocks))
        });
        span.checked_div(blocks)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_that_are_dated_by_polls_are_measured_within_a_tenth() {
        for phase in 0..6 {
            let mut time = BlockTime::default();
            for height in phase..phase + 20 {
                time.note(height, (u64::div_ceil(height * 6, 5) * 5_000).cast_signed());
                assert!(time.settled().is_none_or(|micros| micros.abs_diff(6_000_000) <= 600_000), "{time:?}");
            }
        }
    }

    #[test]
    fn slow_chain_is_measured_after_seven_blocks_although_it_halts_once() {
        let mut time = BlockTime::default();
        for (height, second) in (1..).zip([0, 12, 24, 36, 3_600, 3_612, 3_624]) {
            assert_eq!(time.settled(), None);
            time.note(height, second * 1_000);
        }
        assert_eq!(time.settled(), Some(12_000_000));
    }

    #[test]
    fn halt_does_not_change_the_measured_time_and_a_faster_chain_does() {
        let (mut time, mut height, mut now) = (BlockTime::default(), 0, 0);
        let mut make = |blocks: u64, millis: i64| {
            for _ in 0..blocks {
                (height, now) = (height + 1, now + millis);
                time.note(height, now);
            }
            time.measured()
        };
        assert_eq!(make(10, 6_000), None);
        assert_eq!(make(50, 6_000), Some(6_000_000));
        make(1, 3_600_000);
        assert_eq!(make(20, 6_000), Some(6_000_000));
        assert_eq!(make(400, 450), Some(450_000));
    }
}
