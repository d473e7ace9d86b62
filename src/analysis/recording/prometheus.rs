//! Reads responses of Prometheus to range queries.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use mainstay_core::signal::{
    Signal, Unit, float,
    metrics::{EXPORTERS, How, Metric, known},
    text::line,
};
use mainstay_resources::policy::Combine;
use serde::Deserialize;

use super::{Point, RecordingError, milliseconds};

/// Series of one height that differ by more blocks are not of the same chain or stage.
const HEIGHTS_APART: f64 = 1_000.0;

#[derive(Deserialize)]
struct Answer {
    data: Option<Data>,
    #[serde(default)]
    error: String,
    #[serde(default)]
    warnings: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Data {
    result_type: String,
    result: Vec<Series>,
}

#[derive(Deserialize)]
struct Series {
    metric: BTreeMap<String, String>,
    #[serde(default)]
    values: Vec<(f64, Number)>,
}

/// A number that Prometheus writes as a string.
struct Number(f64);

impl<'de> Deserialize<'de> for Number {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <Cow<'de, str>>::deserialize(deserializer)?;
        text.parse().map(Self).map_err(|_| serde::de::Error::custom(format!("{text} is not a number")))
    }
}

/// Parses a response of Prometheus. Several series of one target and signal are combined as the operator process does.
/// `warn` gets the warnings of Prometheus.
pub fn read(
    file: &str,
    text: &str,
    signal: Option<Signal>,
    label: Option<&str>,
    mut warn: impl FnMut(&str),
) -> Result<Vec<Point>, RecordingError> {
    let wrong = |why: String| RecordingError::Answer { file: file.to_owned(), why: line(&why) };
    if text.trim_start().starts_with('<') {
        return Err(wrong("it is HTML, such as the page of a login".into()));
    }
    let answer: Answer = serde_json::from_str(text).map_err(|error| wrong(error.to_string()))?;
    if !answer.error.is_empty() {
        return Err(wrong(format!("Prometheus refused the query: {}", answer.error)));
    }
    let data = answer.data.ok_or_else(|| wrong("it has no data".into()))?;
    if data.result_type != "matrix" {
        return Err(wrong(format!("its result is a {} and not a matrix", data.result_type)));
    }
    if data.result.is_empty() {
        return Err(RecordingError::NoSeries(file.to_owned()));
    }
    for warning in answer.warnings.iter().filter(|warning| !warning.starts_with("PromQL ")) {
        warn(&format!("{file} may lack values, because Prometheus warned: {}", line(warning)));
    }
    let labels: Vec<&str> = label.map_or_else(|| vec!["pod", "instance"], |label| vec![label]);
    let mut found = BTreeMap::<(Rc<str>, Signal), BTreeMap<i64, (f64, Option<&String>)>>::new();
    let mut strange = BTreeSet::new();
    for series in &data.result {
        let Some((reported, how, combine)) = meaning(&series.metric, signal) else {
            strange.extend(series.metric.get("__name__").map(|name| line(name)));
            continue;
        };
        let target = labels.iter().find_map(|label| series.metric.get(*label));
        let target =
            target.ok_or_else(|| RecordingError::NoTarget { file: file.to_owned(), labels: labels.join(", ") })?;
        let values = found.entry((line(target).into(), reported)).or_default();
        let (name, denomination) = (series.metric.get("__name__"), series.metric.get("denom").map(String::as_str));
        for &(seconds, Number(value)) in &series.values {
            let at = milliseconds(seconds).ok_or_else(|| wrong(format!("{seconds} is not a time")))?;
            let Some(number) = float::of_series(how, value, denomination) else { continue };
            let Some((before, named)) = values.get_mut(&at) else {
                values.insert(at, (number, name));
                continue;
            };
            if reported.unit() == Unit::Height && *named == name && (*before - number).abs() > HEIGHTS_APART {
                return Err(RecordingError::Heights {
                    file: file.to_owned(),
                    target: line(target),
                    one: *before,
                    other: number,
                });
            }
            *before = combined(combine, *before, number);
        }
    }
    if found.is_empty() {
        let named = if strange.is_empty() { String::new() } else { format!(" (it has {})", join(&strange)) };
        return Err(RecordingError::NoSignal { file: file.to_owned(), named });
    }
    let points = found.into_iter().flat_map(|((target, signal), values)| {
        // An invalid value, such as NaN, means unknown.
        let valid = move |number| float::value(number, signal.unit()).ok();
        values.into_iter().filter_map(move |(at, (number, _))| Some((target.clone(), signal, at, valid(number)?)))
    });
    Ok(points.collect())
}

fn join(names: &BTreeSet<String>) -> String {
    let first: Vec<&str> = names.iter().take(5).map(String::as_str).collect();
    let more = if names.len() > first.len() { ", …" } else { "" };
    format!("{}{more}", first.join(", "))
}

/// The signal of a series.
fn meaning(labels: &BTreeMap<String, String>, signal: Option<Signal>) -> Option<(Signal, How, Combine)> {
    if let Some(signal) = signal {
        let combine = match signal.unit() {
            Unit::Count | Unit::PerSecond | Unit::Number => Combine::Sum,
            Unit::Coins => Combine::Min,
            // A sidecar that answers must not hide an outage.
            Unit::Flag if matches!(signal, Signal::Reachable | Signal::Ready) => Combine::Min,
            _ => Combine::Max,
        };
        return Some((signal, How::AsIs, combine));
    }
    let name = labels.get("__name__")?;
    if name == "up" {
        return Some((Signal::Reachable, How::AsIs, Combine::Min));
    }
    let has = |(label, value): (&str, &str)| labels.get(label).is_some_and(|found| found == value);
    let has_any = |(label, values): (&str, &[&str])| values.iter().any(|value| has((label, value)));
    let carries =
        |metric: &&Metric| metric.labels.iter().copied().all(has) && !metric.without.is_some_and(has_any);
    let all = EXPORTERS.iter().flat_map(|exporter| known(*exporter));
    // The others need the local time at which they were read, which the recording does not have.
    let tellable = |metric: &&Metric| {
        matches!(metric.how, How::AsIs | How::Denominated | How::Is(_) | How::Was(_) | How::IsNot(_))
    };
    let found = all.filter(tellable).filter(|metric| metric.name == name).find(carries)?;
    Some((found.signal, found.how, found.combine))
}

fn combined(how: Combine, first: f64, second: f64) -> f64 {
    match how {
        Combine::Sum => first + second,
        Combine::Min => first.min(second),
        Combine::Max => first.max(second),
    }
}

#[cfg(test)]
mod tests {
    use mainstay_core::signal::Value;

    use super::*;

    #[test]
    fn heights_of_one_target_are_never_added_and_must_be_of_one_chain() {
        let head = |heights: [&str; 2]| {
            let series =
                heights.map(|height| serde_json::json!({"metric": {"pod": "a"}, "values": [[1, height]]}));
            let text = serde_json::json!({"data": {"resultType": "matrix", "result": series}}).to_string();
            read("f", &text, Some(Signal::Head), None, |_| ()).map(|points| points[0].3.clone())
        };
        assert_eq!(head(["700", "699"]).unwrap(), Value::Whole(700));
        assert!(matches!(head(["700", "90000"]), Err(RecordingError::Heights { .. })));
    }

    #[test]
    fn target_is_unreachable_if_one_of_its_series_is() {
        let series = ["0", "1"].map(|up| serde_json::json!({"metric": {"pod": "a"}, "values": [[1, up]]}));
        let text = serde_json::json!({"data": {"resultType": "matrix", "result": series}}).to_string();
        assert_eq!(read("f", &text, Some(Signal::Reachable), None, |_| ()).unwrap()[0].3, Value::Whole(0));
    }

    #[test]
    fn prometheus_metrics_are_mapped_to_signals() {
        let values: Vec<_> = (0..60).map(|step| (1_767_571_200 + step * 15, (100 + step).to_string())).collect();
        let body = serde_json::json!({"status": "success", "data": {"resultType": "matrix", "result": [
            {"metric": {"__name__": "cometbft_consensus_height", "pod": "full-0"}, "values": values},
            {"metric": {"__name__": "something_else", "pod": "full-0"}, "values": values},
        ]}})
        .to_string();
        let points = read("x.json", &body, None, None, |_| ()).unwrap();
        assert_eq!(points.len(), 60);
        assert!(points.iter().all(|(target, signal, ..)| target.as_ref() == "full-0" && signal.name() == "head"));
        let named = read("x.json", &body, Signal::named("peers"), None, |_| ()).unwrap();
        assert!(named.iter().all(|(_, signal, ..)| signal.name() == "peers"));
        let wrong = read("x.json", &body, None, Some("node"), |_| ()).unwrap_err().to_string();
        assert!(wrong.contains("--label"), "{wrong}");
    }

    #[test]
    fn refused_range_query_is_reported_with_the_reason_of_prometheus() {
        let why = "exceeded maximum resolution of 11,000 points per timeseries";
        let body = serde_json::json!({"status": "error", "errorType": "bad_data", "error": why}).to_string();
        let error = read("x.json", &body, None, None, |_| ()).unwrap_err().to_string();
        assert!(error.starts_with(&format!("x.json: Prometheus refused the query: {why}")), "{error}");
    }
}
