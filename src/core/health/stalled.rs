//! `stalled`: the head does not rise although the network's head is ahead.

use super::{RuleMatch, over_time::AgingSample};
use crate::signal::{Mono, words::number};

/// Blocks by which the network must be ahead: a single one may still be on its way.
pub(super) const AHEAD: u64 = 2;
/// The time (milliseconds) in which a block reaches a sound node: Ethereum's deadline for attestations.
const ARRIVES_WITHIN: u64 = 4_000;

/// The head at the newest sample, and how it got there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mark {
    head: u64,
    /// When the newest sample was observed.
    observed_at: Mono,
    /// Whether the newest sample raised the head.
    rose: bool,
    network: u64,
    /// Since when the network has had a block that this head lacks.
    overtaken_at: Option<Mono>,
    /// While a breach waits for a sample that confirms it: when it began.
    unconfirmed_since: Option<Mono>,
    rule_match: RuleMatch,
}

impl Mark {
    /// The first sample. A rise is visible only from the second one on, so the first counts as a rise.
    pub fn new(head: u64, network: u64, observed_at: Mono) -> Self {
        Self {
            head,
            observed_at,
            rose: true,
            network,
            overtaken_at: None,
            unconfirmed_since: None,
            rule_match: RuleMatch::Clear,
        }
    }

    /// Compares a sample, or the same sample with a newer head of the network.
    ///
    /// A rise is relative to the previous sample, not to the highest head ever: a node that syncs from scratch is not
    /// stalled.
    ///
    /// After skipped slots or a slow block, the network leads by several heights at once, and a sound node's sample may just
    /// be older than that block. So with `confirms`, only a sample from after its arrival shows a stall. Returns when a
    /// breach would have begun without that wait.
    pub fn follow(&mut self, head: u64, network: u64, sample: &AgingSample, confirms: bool, now: Mono) -> Mono {
        if sample.observed_at != self.observed_at {
            self.rose = head > self.head;
            self.head = head;
            self.observed_at = sample.observed_at;
            self.overtaken_at.take_if(|_| self.rose);
        }
        self.network = network;
        self.overtaken_at = (network > head).then(|| self.overtaken_at.unwrap_or(now));
        let lags = !self.rose && network >= head.saturating_add(AHEAD);
        let is_confirmed =
            !confirms || self.overtaken_at.is_some_and(|at| self.observed_at.since(at) >= ARRIVES_WITHIN);
        let is_recent = |since: &Mono| sample.asked_at.since(*since) <= sample.stale_after;
        let began = self.unconfirmed_since.filter(is_recent).unwrap_or(sample.asked_at);
        self.unconfirmed_since = (lags && !is_confirmed).then_some(began);
        self.rule_match = if self.rose {
            RuleMatch::Clear
        } else if lags && is_confirmed {
            RuleMatch::Breach
        } else if self.rule_match == RuleMatch::Clear {
            RuleMatch::Clear
        } else {
            // The network's head fell back. That refutes the breach, but only a rise clears the rule.
            RuleMatch::Between
        };
        began
    }

    pub fn rule_match(&self) -> RuleMatch {
        self.rule_match
    }

    pub fn sentence(&self) -> String {
        format!("its head is stuck at {} while the network is at {}", number(self.head), number(self.network))
    }
}
