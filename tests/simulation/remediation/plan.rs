//! The faults of a run, and when they happen.

use super::toy::{Condition, FAULTS_END, TICK};
use crate::dice::Dice;

impl Dice {
    /// A random time span of at most `longest` milliseconds while faults happen.
    pub fn span(&mut self, longest: u64) -> Span {
        let from = self.below(FAULTS_END - 60_000);
        Span(from, (from + TICK + self.below(longest)).min(FAULTS_END))
    }
}

/// Begin and end (milliseconds).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span(pub u64, pub u64);

impl Span {
    pub fn has(self, at: u64) -> bool {
        (self.0..self.1).contains(&at)
    }

    /// Whether it has lasted for longer than a check is valid.
    pub fn lasts(self, at: u64, slack: u64) -> bool {
        self.has(at) && at - self.0 > slack
    }
}

/// The faults of a run.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    pub breaks: Vec<(u64, usize, Condition, u32)>,
    /// No telemetry arrives.
    pub cut: Span,
    /// This node is unreachable for the operators, but not for another replica.
    pub blind: (usize, Span),
    /// The chain makes no blocks.
    pub halt: Span,
    /// The reference reports a wrong head, or an old one.
    pub liar: Span,
    pub frozen: Span,
    pub stop: Span,
    pub pause: Span,
    pub observe: Span,
    pub rollout: Span,
    pub cordon: Span,
    pub closed: Span,
    /// The caches are not updated.
    pub deaf: Span,
    /// No operator runs.
    pub asleep: Span,
    /// Both operators act as leader.
    pub two_leaders: bool,
    /// The error of the operators' clock (milliseconds).
    pub skew: i64,
    /// On average, one in so many effects ends in a crash, or loses its answer.
    pub deaths: u64,
    pub losses: u64,
}
