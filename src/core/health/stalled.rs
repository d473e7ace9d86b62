//! `stalled`: the head does not rise although the network's head is ahead.

use super::hold::RuleMatch;
use crate::signal::{Mono, words::number};

/// Blocks by which the network must be ahead: a single one may still be on its way.
pub(super) const AHEAD: u64 = 2;

/// The head at the newest sample, and how it got there.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Mark {
    head: u64,
    /// When the newest sample was observed.
    observed_at: Mono,
    /// Whether the newest sample raised the head.
    rose: bool,
    network: u64,
    rule_match: RuleMatch,
}

impl Mark {
    /// The first sample. A rise is visible only from the second one on, so the first counts as a rise.
    pub fn new(head: u64, network: u64, observed_at: Mono) -> Self {
        Self { head, observed_at, rose: true, network, rule_match: RuleMatch::Clear }
    }

    /// Compares a sample, or the same sample with a newer head of the network.
    ///
    /// A rise is relative to the previous sample, not to the highest head ever: a node that syncs from scratch is not
    /// stalled.
    pub fn follow(&mut self, head: u64, network: u64, observed_at: Mono) {
        if observed_at != self.observed_at {
            self.rose = head > self.head;
            self.head = head;
            self.observed_at = observed_at;
        }
        self.network = network;
        self.rule_match = if self.rose {
            RuleMatch::Clear
        } else if network >= head.saturating_add(AHEAD) {
            RuleMatch::Breach
        } else if self.rule_match == RuleMatch::Clear {
            RuleMatch::Clear
        } else {
            // The network's head fell back. That refutes the breach, but only a rise clears the rule.
            RuleMatch::Between
        };
    }

    pub fn rule_match(&self) -> RuleMatch {
        self.rule_match
    }

    pub fn sentence(&self) -> String {
        format!("its head is stuck at {} while the network is at {}", number(self.head), number(self.network))
    }
}
