//! `absent`: there is no reading. The only rule on missing readings; it never leads to an action.

use super::RuleMatch;
use crate::signal::{Signal, Unknown};

pub(super) fn rule_match(known: bool) -> RuleMatch {
    if known { RuleMatch::Clear } else { RuleMatch::Breach }
}

pub(super) fn sentence(signal: Signal, why: &Unknown) -> String {
    format!("there is no value for \"{}\": {why}", signal.heading())
}
