//! `above` and `below`: a reading beyond a limit.

use super::RuleMatch;
use crate::policy::{Condition, Rule, Trigger};
use crate::signal::{Mono, Unit, Value};

/// What a value means to the rule. Only numbers can be compared.
pub(super) fn rule_match(rule: &Rule, value: &Value) -> RuleMatch {
    let Some(value) = value.micros() else {
        return RuleMatch::Unknown;
    };
    let (breaches, clears) = match rule.condition {
        Condition::Above(above) => (value > above.into(), value <= rule.clear_at.unwrap_or(above).into()),
        Condition::Below(below) => (value < below.into(), value >= rule.clear_at.unwrap_or(below).into()),
        Condition::Stalled | Condition::Absent | Condition::Diverged | Condition::Forecast(_) => (false, true),
    };
    match (breaches, clears) {
        (true, _) => RuleMatch::Breach,
        (false, false) => RuleMatch::Between,
        (false, true) => RuleMatch::Clear,
    }
}

/// The instants around which an age that grows from `since` crosses one of the rule's limits.
pub(super) fn passes(rule: &Rule, since: Mono) -> impl Iterator<Item = Mono> {
    let limits = match rule.condition {
        Condition::Above(limit) | Condition::Below(limit) => [Some(limit), rule.clear_at],
        _ => [None, None],
    };
    limits.into_iter().flatten().flat_map(move |limit| {
        // The last millisecond at which the age is at most `limit` microseconds, and the one after.
        let at = since.plus(u64::try_from(limit / 1000).unwrap_or(0));
        [at, at.plus(1)]
    })
}

/// The evidence message. `breaches`: how many of the last samples breached.
pub(super) fn sentence(rule: &Rule, value: &Value, breaches: u32) -> String {
    let (bound, limit) = match rule.condition {
        Condition::Above(above) => ("limit", above),
        Condition::Below(below) => ("minimum", below),
        Condition::Stalled | Condition::Absent | Condition::Diverged | Condition::Forecast(_) => {
            return String::new();
        }
    };
    let signal = rule.signal;
    let limit = (signal.unit() != Unit::Flag).then(|| format!("{bound} {}", signal.format(&Value::Micros(limit))));
    let samples = match rule.trigger {
        Trigger::Samples { of, .. } => Some(format!("in {breaches} of the last {of} samples")),
        Trigger::For(_) => None,
    };
    let remarks: Vec<_> = limit.into_iter().chain(samples).collect();
    if remarks.is_empty() {
        signal.describe(value)
    } else {
        format!("{} ({})", signal.describe(value), remarks.join(", "))
    }
}
