//! `absent`: there is no reading. The only rule on missing readings; it never leads to an action.

use super::{hold::RuleMatch, words};
use crate::signal::{Signal, Unknown};

pub(super) fn rule_match(known: bool) -> RuleMatch {
    if known { RuleMatch::Clear } else { RuleMatch::Breach }
}

/// The evidence message. `lasted` (milliseconds): how long when the rule begins to fire.
pub(super) fn sentence(signal: Signal, why: &Unknown, lasted: Option<u64>) -> String {
    match lasted {
        Some(lasted @ 1..) => format!("{} has not been known for {}: {why}", signal.name(), words::span(lasted)),
        _ => format!("{} is not known: {why}", signal.name()),
    }
}
