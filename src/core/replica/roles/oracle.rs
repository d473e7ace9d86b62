//! An oracle works while it follows its chain, and its feed is fresh. Its rule allows a share of the heartbeat, which is hours for a daily feed.

use mainstay_resources::{policy::Severity, reported::Cause};

use super::{MissingWork, relay_lag::RelayLags};
use crate::{
    chain::NamespaceChain,
    policy::{Condition, Policy, SourceKind},
    signal::{LatestValues, Mono, Poll, Signal},
};

/// An update that is due needs a round among the oracles, and a block (milliseconds).
const LANDS_WITHIN: i128 = 120_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OracleWork {
    pub(super) lags: RelayLags,
    has_outdated_feed: bool,
}

impl OracleWork {
    /// The age of a feed counts to the newest block of a reference, so it stands still when all references do.
    pub(super) fn note_feed(&mut self, poll: &Poll, chain: Option<&NamespaceChain>) {
        self.has_outdated_feed = poll.value(Signal::FeedAge).is_some_and(Result::is_ok)
            && chain.is_some_and(NamespaceChain::has_left_references_behind);
    }

    pub(super) fn find_missing_work(
        &self,
        policy: &Policy,
        values: &LatestValues,
        answers_since: Option<Mono>,
        now: Mono,
    ) -> Option<MissingWork> {
        if self.has_outdated_feed {
            let what = "its feed cannot be judged: all references of the Network are behind its nodes";
            return Some(MissingWork::new(Cause::Upstream, what));
        }
        // The restart of an oracle has not succeeded while an update is due.
        let is_new = answers_since.is_none_or(|first| i128::from(now.since(first)) < LANDS_WITHIN);
        let is_due = is_new && is_late(policy, values, 0);
        is_late(policy, values, LANDS_WITHIN)
            .then_some(MissingWork::new(Cause::Stalled, "its feed is overdue"))
            .or(is_due
                .then_some(MissingWork::new(Cause::Starting, "it has not published the update that is due yet")))
    }
}

/// An update is due at the value at which the rule clears: with the preset, after one heartbeat.
fn is_late(policy: &Policy, values: &LatestValues, by: i128) -> bool {
    let Some(rank) = values.rank_of(Signal::FeedOverdue) else { return false };
    let source = policy.sources.iter().find(|source| policy.rank(&source.name) == Some(rank));
    let Some(SourceKind::Feed { heartbeat, .. }) = source.map(|source| &source.kind) else { return false };
    let Some(overdue) = values.last_known(Signal::FeedOverdue).next() else { return false };
    policy.rules.iter().any(|rule| match (rule.signal, rule.condition) {
        (Signal::FeedOverdue, Condition::Above(limit)) if rule.severity >= Severity::Critical => {
            let share = overdue.micros - i128::from(rule.clear_at.unwrap_or(limit));
            share.saturating_mul(i128::from(*heartbeat)) / 1_000_000 > by
        }
        _ => false,
    })
}
