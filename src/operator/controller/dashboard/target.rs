//! The signals of one target: their latest values, and their last hour beside those of its siblings.

use mainstay_analysis::{
    foresight::float,
    signal_history::{SignalHistory, Window},
};
use mainstay_core::{
    policy::{Condition, Key, Rule, words},
    signal::{Now, Reading, SIGNALS, Signal, Unknown, Value},
    views::Watched,
};
use mainstay_resources::policy::Severity;

use super::time_of;
use crate::dashboard::{Details, Period, SignalValue, Threshold};

/// `siblings`: other replicas of its policy.
pub(super) fn describe(target: &Watched<'_>, siblings: &[String], history: &SignalHistory, now: Now) -> Details {
    let (rules, key, replica) = (&target.policy().rules, Key::of(target.policy()), target.name.as_str());
    let window = Window::covering(now.mono.since(target.observed_since()), now.mono);
    let mut signals = SIGNALS.to_vec();
    for rule in rules {
        signals.extend(Some(rule.signal).filter(|signal| !signals.contains(signal)));
    }
    let describe_signal = |signal: Signal| {
        let read = |replica: &str| {
            history.read(&key, replica, signal, window).filter(|of| of.iter().any(Option::is_some))
        };
        let own = read(replica);
        let value = match target.read(signal) {
            Reading::Known(sample) => Ok(format(signal, &sample.value)),
            // Most software does not offer most signals.
            Reading::Unknown(Unknown::Unsupported | Unknown::NotYet) if own.is_none() => return None,
            Reading::Unknown(why) => Err(why.to_string()),
        };
        let rules = || rules.iter().filter(move |rule| rule.signal == signal);
        Some(SignalValue {
            name: signal.name().to_owned(),
            value,
            rules: rules().map(words::sentence).collect(),
            is_breached: target.health.findings.iter().any(|of| of.signal == Some(signal) && !of.clearing),
            thresholds: rules().filter_map(find_threshold).collect(),
            siblings: siblings.iter().filter(|_| own.is_some()).filter_map(|sibling| read(sibling)).collect(),
            history: own.unwrap_or_default(),
        })
    };
    let length = window.step * window.points as u64;
    Details {
        health: target.health.kind.name().to_owned(),
        signals: signals.into_iter().filter_map(describe_signal).collect(),
        period: Some(Period::ending_at(time_of(now, window.until), length)),
        observed_since: Some(time_of(now, target.observed_since())),
        changes: target
            .past
            .changes
            .iter()
            .map(|&(since, health)| (time_of(now, since), health.name().to_owned()))
            .collect(),
        ..Details::default()
    }
}

fn find_threshold(rule: &Rule) -> Option<Threshold> {
    let (micros, is_minimum) = match rule.condition {
        Condition::Above(above) => (above, false),
        Condition::Below(below) => (below, true),
        Condition::Forecast(limit) => (limit.reaches, limit.falling),
        Condition::Stalled | Condition::Absent | Condition::Diverged => return None,
    };
    Some(Threshold { value: float(micros) / 1e6, is_minimum, only_warns: rule.severity == Severity::Warning })
}

fn format(signal: Signal, value: &Value) -> String {
    match value {
        Value::Text(text) if text.is_empty() => "none".to_owned(),
        _ => signal.format(value),
    }
}
