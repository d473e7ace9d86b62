//! Whether a key signs only now and then. No single run of its misses is long enough for a rule.

use std::collections::VecDeque;

/// The time that is judged (milliseconds).
const WINDOW: u64 = 120_000;
/// With less than this beside the longest run (milliseconds), it was one outage, and those are the rules' matter.
const BESIDE_LONGEST_RUN: u64 = 15_000;

#[derive(Debug, Default)]
pub(super) struct RecentMisses {
    /// The time that was observed (milliseconds).
    clock: u64,
    /// The start and the end of each run of misses in the window, by that clock.
    runs: VecDeque<(u64, u64)>,
    are_frequent: bool,
}

impl RecentMisses {
    /// Adds `elapsed` milliseconds, at whose end the key has not signed for at least `missed`.
    pub fn note(&mut self, elapsed: u64, missed: u64) {
        self.clock += elapsed;
        let start = self.clock.saturating_sub(missed);
        match self.runs.back_mut() {
            _ if missed == 0 => {}
            Some((_, end)) if *end >= start => *end = self.clock,
            _ => self.runs.push_back((start, self.clock)),
        }
        let oldest = self.clock.saturating_sub(WINDOW);
        self.runs.retain(|(_, end)| *end > oldest);
        let lengths = || self.runs.iter().map(|(start, end)| end - oldest.max(*start));
        let (in_all, longest) = (lengths().sum::<u64>(), lengths().max().unwrap_or(0));
        // It ends at a lower share than it begins, so that health does not flap.
        self.are_frequent = if self.are_frequent {
            in_all >= WINDOW / 3
        } else {
            in_all >= WINDOW / 2 && in_all - longest >= BESIDE_LONGEST_RUN
        };
    }

    pub const fn are_frequent(&self) -> bool {
        self.are_frequent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After these periods: the seconds of misses, and the seconds of signatures that follow.
    fn are_frequent(periods: &[(u64, u64)]) -> bool {
        let mut misses = RecentMisses::default();
        for (missed, signed) in periods {
            (0..*missed).for_each(|_| misses.note(1_000, 1_000));
            (0..*signed).for_each(|_| misses.note(1_000, 0));
        }
        misses.are_frequent()
    }

    #[test]
    fn half_of_the_time_is_frequent_in_runs_of_any_length() {
        for run in [1, 6, 20, 40, 55] {
            assert!(are_frequent(&[(run, run); 200]), "{run} s");
            assert!(!are_frequent(&[(run, 4 * run); 200]), "{run} s");
        }
    }

    #[test]
    fn one_outage_is_not_frequent_even_after_a_stray_miss() {
        assert!(!are_frequent(&[(6, 12), (90, 1)]));
    }

    #[test]
    fn steady_signatures_end_it() {
        assert!(!are_frequent(&[(40, 20), (40, 20), (40, 81)]));
    }
}
