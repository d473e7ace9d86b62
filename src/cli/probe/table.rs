//! The result of a poll, as a table or as JSON.

use std::fmt::Write as _;

use jiff::Timestamp;
use mainstay_core::{
    chain::NetworkView,
    signal::{LatestValues, Mono, Poll, Reading, Signal, Timeout, Unknown, Value, Wall, text::abbreviate},
};
use serde_json::{Value as Json, json};

use super::Subject;

/// Every signal that the source reports or that is derived over time, in the order of the catalogue.
fn rows(poll: &Poll, state: &LatestValues, now: Mono) -> Vec<(Signal, Reading)> {
    let reported = poll.values.iter().map(|(signal, _)| *signal);
    let with_head = poll.values.iter().any(|(signal, _)| *signal == Signal::Head);
    let derived = [Signal::HeadAge, Signal::SyncRate].into_iter().filter(|_| with_head);
    let mut signals: Vec<_> = reported.chain(derived).collect();
    signals.sort_unstable();
    // There is no other node to confirm that the network works, so a failed poll counts as it is.
    let view = NetworkView { witness_at: Some(now), witness_within: u64::MAX, ..NetworkView::default() };
    let read = |signal| (signal, mainstay_core::health::read(signal, state, &view, now));
    signals.into_iter().map(read).collect()
}

pub fn table(subject: &Subject, poll: &Poll, state: &LatestValues, now: Mono) -> String {
    let mut text = String::new();
    let identity = poll.reported.identity.as_ref();
    let chain = identity.map_or("unknown", |identity| identity.chain.as_str());
    let version = identity.map_or("", |identity| identity.version.as_str());
    let _ = writeln!(
        text,
        "{} at {}: chain {chain}{}{version}",
        if subject.source.kind.picks().is_empty() && subject.client.is_none() {
            family(subject)
        } else {
            subject.source.name.clone()
        },
        subject.base,
        if version.is_empty() { "" } else { ", version " }
    );
    if let Some(upgrade) = &poll.reported.upgrade {
        let planned = upgrade.as_ref().map(|upgrade| format!("{} at height {}", upgrade.name, upgrade.height));
        let _ = writeln!(text, "planned upgrade: {}", planned.unwrap_or_else(|| "none".into()));
    }
    let _ = writeln!(text, "\n{:<20} {:>24} {:<7} {:>6}  why not", "signal", "value", "unit", "age");
    for (signal, reading) in rows(poll, state, now) {
        let (value, age, why) = match &reading {
            Reading::Known(sample) => {
                let age = format!("{:.1} s", millis(now.since(sample.observed_at)));
                (shown(&sample.value), age, String::new())
            }
            Reading::Unknown(Unknown::NoAnswer) => ("-".into(), String::new(), describe_silence(poll).to_owned()),
            Reading::Unknown(why) => ("-".into(), String::new(), why.to_string()),
        };
        let _ = writeln!(text, "{:<20} {value:>24} {:<7} {age:>6}  {why}", signal.name(), signal.unit().symbol());
    }
    for (index, counter) in poll.reported.counters.iter().enumerate() {
        let (count, why) =
            counter.count.map_or(("-".into(), "its metric is not on the page"), |count| (count.to_string(), ""));
        let _ = writeln!(text, "{:<20} {count:>24} {:<14}  {why}", format!("counters[{index}]"), "");
    }
    text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n") + "\n"
}

fn describe_silence(poll: &Poll) -> &'static str {
    match poll.timeout {
        None if poll.values.contains(&(Signal::Reachable, Ok(Value::Whole(0)))) => "no answer: connection refused",
        None => "no answer",
        Some(Timeout::Connection) => "no answer: no connection in time",
        Some(Timeout::Answer) => "no answer in time, although the port accepts connections",
    }
}

pub fn json(subject: &Subject, poll: &Poll, state: &LatestValues, now: Mono, wall: Wall) -> Json {
    let signals = rows(poll, state, now).into_iter().map(|(signal, reading)| {
        let mut reported = json!({"unit": signal.unit().symbol()});
        match reading {
            Reading::Known(sample) => {
                reported["value"] = number(&sample.value);
                reported["ageSeconds"] = json!(millis(now.since(sample.observed_at)));
            }
            Reading::Unknown(why) => reported["unknown"] = json!(why.to_string()),
        }
        (signal.name().to_owned(), reported)
    });
    let identity = poll.reported.identity.as_ref();
    let upgrade = poll.reported.upgrade.as_ref();
    json!({
        "family": family(subject),
        "source": subject.source.kind.name(),
        "name": subject.source.name,
        "address": subject.base,
        "time": Timestamp::from_millisecond(wall.0).map_or_default(|time| time.to_string()),
        "chain": identity.map(|identity| &identity.chain),
        "version": identity.map(|identity| &identity.version),
        "upgrade": upgrade.map(|plan| plan.as_ref().map(|plan| json!({"name": plan.name, "height": plan.height}))),
        "signals": signals.collect::<serde_json::Map<String, Json>>(),
    })
}

fn family(subject: &Subject) -> String {
    format!("{:?}", subject.family)
}

/// Whole numbers, such as heights, stay exact; the others become floats.
fn number(value: &Value) -> Json {
    match value {
        Value::Whole(whole) => json!(whole),
        #[expect(clippy::cast_precision_loss)]
        Value::Micros(micros) => json!(*micros as f64 / 1e6),
        Value::Text(text) => json!(text),
    }
}

/// Truncates long values, such as hashes.
fn shown(value: &Value) -> String {
    abbreviate(&value.to_string(), 24)
}

#[expect(clippy::cast_precision_loss)]
fn millis(millis: u64) -> f64 {
    millis as f64 / 1000.0
}
