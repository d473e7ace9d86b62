//! Whether the feed of an oracle is late. Its rule allows a share of the heartbeat, which is hours for a daily feed.

use mainstay_resources::policy::Severity;

use super::TargetEntry;
use crate::{
    chain::Chain,
    policy::{Condition, Policy, SourceKind},
    signal::{Poll, Signal},
};

/// An update that is due needs a round among the oracles, and a block (milliseconds).
const LANDS_WITHIN: i128 = 120_000;

/// The age of a feed counts to the newest block of a reference, so it stands still when all references do.
pub(super) fn is_outdated(poll: &Poll, chain: &Chain) -> bool {
    poll.value(Signal::FeedAge).is_some_and(Result::is_ok) && chain.has_left_references_behind()
}

/// An update is due at the value at which the rule clears: with the preset, after one heartbeat.
pub(super) fn is_late(policy: &Policy, target: &TargetEntry) -> bool {
    let values = &target.state.latest_values;
    let Some(rank) = values.rank_of(Signal::FeedOverdue) else { return false };
    let source = policy.sources.iter().find(|source| policy.rank(&source.name) == Some(rank));
    let Some(SourceKind::Feed { heartbeat, .. }) = source.map(|source| &source.kind) else { return false };
    let Some(overdue) = values.last_known(Signal::FeedOverdue).next() else { return false };
    policy.rules.iter().any(|rule| match (rule.signal, rule.condition) {
        (Signal::FeedOverdue, Condition::Above(limit)) if rule.severity >= Severity::Critical => {
            let share = overdue.micros - i128::from(rule.clear_at.unwrap_or(limit));
            share.saturating_mul(i128::from(*heartbeat)) / 1_000_000 > LANDS_WITHIN
        }
        _ => false,
    })
}
