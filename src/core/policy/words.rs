//! Rules in words, with the numbers and durations of manifests.

use mainstay_resources::{Duration, Threshold, policy::Severity};
use serde_json::{Value, json};

use super::{Condition, Limit, Rule, Trigger};
use crate::signal::Signal;

/// `CONDITION for 3m`.
pub fn breach(rule: &Rule) -> String {
    let signal = rule.signal.name();
    let value = |at: i64| amount(rule.signal, at);
    let condition = match rule.condition {
        Condition::Above(at) => format!("{signal} above {}", value(at)),
        Condition::Below(at) => format!("{signal} below {}", value(at)),
        Condition::Stalled => "head does not rise while the network's does".into(),
        Condition::Diverged => format!("{signal} differs from the network's at a final height"),
        Condition::Forecast(limit) => {
            format!("{} within {} by forecast", event(rule.signal, limit), duration(limit.within))
        }
        Condition::Absent => format!("{signal} is unknown"),
    };
    let trigger = match rule.trigger {
        Trigger::For(0) => String::new(),
        Trigger::For(hold) => format!(" for {}", duration(hold)),
        Trigger::Samples { samples, of } => format!(" in {samples} of {of} samples"),
    };
    condition + &trigger
}

fn amount(signal: Signal, micros: i64) -> String {
    let symbol = signal.unit().symbol();
    let space = if symbol.starts_with(char::is_alphabetic) { " " } else { "" };
    number(micros) + space + symbol
}

/// `NAME: CONDITION for 3m; clears after 10s`.
pub fn sentence(rule: &Rule) -> String {
    let value = |at: i64| amount(rule.signal, at);
    let back = match (rule.condition, rule.clear_at) {
        (Condition::Above(_), Some(at)) => format!(" at most {}", value(at)),
        (Condition::Below(_), Some(at)) => format!(" at least {}", value(at)),
        _ => String::new(),
    };
    let clear = match (back.as_str(), rule.clear_for) {
        ("", 0) => String::new(),
        ("", held) => format!("; clears after {}", duration(held)),
        (back, 0) => format!("; clears when{back}"),
        (back, held) => format!("; clears when{back} for {}", duration(held)),
    };
    let severity = match rule.severity {
        Severity::Critical => "",
        Severity::Quarantine => " (alert, no restart)",
        Severity::Warning => " (report only)",
    };
    format!("{}: {}{clear}{severity}", rule.name, breach(rule))
}

/// `its disk is 95 % full`.
pub fn describe_event(signal: Signal, limit: Limit) -> String {
    let reached = crate::signal::Value::Micros(limit.reaches);
    match signal {
        Signal::MissedRatio => format!("it reaches {} of the misses that lead to jail", signal.format(&reached)),
        Signal::Custom(_) => event(signal, limit),
        _ => signal.describe(&reached),
    }
}

/// `disk_used_ratio reaches 0.95`.
fn event(signal: Signal, limit: Limit) -> String {
    let verb = if limit.falling { "falls to" } else { "reaches" };
    format!("{} {verb} {}", signal.name(), amount(signal, limit.reaches))
}

/// Milliseconds in the notation of manifests.
pub fn duration(millis: u64) -> String {
    Duration::from_millis(millis).to_string()
}

/// Millionths in the notation of manifests.
pub fn threshold(micros: i64) -> Value {
    let whole = micros % 1_000_000 == 0;
    json!(if whole { Threshold::Whole(micros / 1_000_000) } else { Threshold::Micros(micros) })
}

fn number(micros: i64) -> String {
    threshold(micros).to_string().replace('"', "")
}
