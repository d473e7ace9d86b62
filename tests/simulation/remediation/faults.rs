//! The faults of a run, and when they happen.

use fastrand::Rng;

use super::cluster::{Condition, FAULTS_END, TICK};

/// Begin and end (milliseconds).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span(pub u64, pub u64);

impl Span {
    /// A random span of at most `longest` milliseconds while faults happen.
    pub fn random(rng: &mut Rng, longest: u64) -> Self {
        let from = rng.u64(..FAULTS_END - 60_000);
        Self(from, (from + TICK + rng.u64(..longest)).min(FAULTS_END))
    }

    pub fn has(self, at: u64) -> bool {
        (self.0..self.1).contains(&at)
    }

    /// Whether any part of it lies between these times.
    pub fn overlaps(self, from: u64, until: u64) -> bool {
        self.0 <= until && from < self.1
    }

    /// Whether it has lasted for longer than a check is valid.
    pub fn lasts(self, at: u64, slack: u64) -> bool {
        self.has(at) && at - self.0 > slack
    }
}

/// The faults of a run.
#[derive(Clone, Debug, Default)]
pub struct FaultPlan {
    pub node_faults: Vec<(u64, usize, Condition, u32)>,
    /// No telemetry arrives.
    pub no_telemetry: Span,
    /// This node is unreachable for the operators, but not for another replica.
    pub unreachable_node: (usize, Span),
    /// The chain makes no blocks.
    pub halt: Span,
    /// The reference reports a wrong head, or an old one.
    pub wrong_reference: Span,
    pub frozen_reference: Span,
    pub stop: Span,
    pub pause: Span,
    pub observe: Span,
    pub rollout: Span,
    pub cordon: Span,
    pub closed: Span,
    /// The caches are not updated.
    pub stale_cache: Span,
    /// No operator runs.
    pub no_operator: Span,
    /// Both operators act as leader.
    pub two_leaders: bool,
    /// The error of the operators' clock (milliseconds).
    pub skew: i64,
    /// On average, one in so many effects ends in a crash, or loses its answer.
    pub crashes: u64,
    pub losses: u64,
}
