//! Reads responses of Prometheus to range queries.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use mainstay_core::signal::{
    Signal, Unit, float,
    metrics::{EXPORTERS, How, Metric, is_counter_as_time, known, name_wallet},
    text::line,
};
use mainstay_resources::policy::Combine;
use serde::Deserialize;

use super::{MOST_TARGETS, RecordingError, Samples, milliseconds, samples::encode};

/// Series of one height that differ by more blocks are not of the same chain or stage.
const HEIGHTS_APART: f64 = 1_000.0;
/// Pods of one name are different ones if they differ in one of these.
pub(super) const PLACE_LABELS: [&str; 6] = [
    "namespace",
    "kubernetes_namespace",
    "exported_namespace",
    "k8s_namespace_name",
    "cluster",
    "k8s_cluster_name",
];
/// Series that differ only in these are one measurement, scraped through two Services, by two servers or at two addresses.
const SCRAPE_LABELS: [&str; 7] =
    ["job", "service", "instance", "endpoint", "prometheus", "prometheus_replica", "replica"];

type Labels = BTreeMap<String, String>;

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
    metric: Labels,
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

/// The series of one target and signal.
#[derive(Default)]
struct Found<'a> {
    /// The labels of the first one.
    first: Option<&'a Labels>,
    /// The value at each time, and the labels of the series that gave the first part of it.
    values: BTreeMap<i64, (f64, &'a Labels)>,
    /// For sums: the times at which each measurement is counted, however often it is scraped.
    counted: BTreeMap<Vec<(&'a String, &'a String)>, BTreeSet<i64>>,
    /// The times at which one container answers and another does not.
    disputed: BTreeSet<i64>,
    /// The balances of each wallet.
    wallets: BTreeMap<String, BTreeMap<i64, f64>>,
}

/// The series of a response, or of the output of `promtool query range -o json`.
fn read_series(file: &str, text: &str, warn: &mut impl FnMut(&str)) -> Result<Vec<Series>, String> {
    if text.trim_start().starts_with('<') {
        return Err("it is HTML, such as the page of a login".into());
    }
    if text.trim_start().starts_with('[') {
        return serde_json::from_str(text).map_err(|error| error.to_string());
    }
    let answer: Answer = serde_json::from_str(text).map_err(|error| error.to_string())?;
    if !answer.error.is_empty() {
        return Err(format!("Prometheus refused the query: {}", answer.error));
    }
    let data = answer.data.ok_or("it has no data")?;
    if data.result_type != "matrix" {
        return Err(format!("its result is a {} and not a matrix", data.result_type));
    }
    for warning in answer.warnings.iter().filter(|warning| !warning.starts_with("PromQL ")) {
        warn(&format!("{file} may lack values, because Prometheus warned: {}", line(warning)));
    }
    Ok(data.result)
}

/// Parses a response of Prometheus. Several series of one target and signal are combined as the operator process does.
/// `warn` gets the warnings of Prometheus, and what is left out.
pub fn read(
    file: &str,
    text: &str,
    signal: Option<Signal>,
    label: Option<&str>,
    mut warn: impl FnMut(&str),
) -> Result<Samples, RecordingError> {
    let wrong = |why: String| RecordingError::Answer { file: file.to_owned(), why: line(&why) };
    let all = read_series(file, text, &mut warn).map_err(wrong)?;
    if all.is_empty() {
        return Err(RecordingError::NoSeries(file.to_owned()));
    }
    let labels: Vec<&str> = label.map_or_else(|| vec!["pod", "instance"], |label| vec![label]);
    let mut found = BTreeMap::<(Rc<str>, Signal), Found<'_>>::new();
    let (mut strange, mut targets) = (BTreeSet::new(), BTreeSet::new());
    for Series { metric, values } in &all {
        let Some((reported, how, combine)) = meaning(metric, signal) else {
            let name = metric.get("__name__").filter(|name| !name.is_empty());
            strange.insert(name.map_or_else(|| "a series without a name".into(), |name| line(name)));
            continue;
        };
        if let Some(name) = metric.get("__name__").filter(|name| is_counter_as_time(reported, name)) {
            return Err(RecordingError::Counter { file: file.to_owned(), metric: line(name), signal: reported });
        }
        let target = labels.iter().find_map(|label| metric.get(*label)).map(|target| line(target));
        let target =
            target.ok_or_else(|| RecordingError::NoTarget { file: file.to_owned(), labels: labels.join(", ") })?;
        if !target.starts_with('@') && targets.insert(target.clone()) && targets.len() > MOST_TARGETS {
            return Err(RecordingError::Targets(targets.len()));
        }
        let own = found.entry((target.as_str().into(), reported)).or_default();
        let first = *own.first.get_or_insert(metric);
        let differs = |label: &&str| first.get(*label).zip(metric.get(*label)).is_some_and(|(one, of)| one != of);
        if let Some(label) = PLACE_LABELS.into_iter().find(differs) {
            return Err(RecordingError::SameName { file: file.to_owned(), target, label });
        }
        let measurement = metric.iter().filter(|(label, _)| !SCRAPE_LABELS.contains(&label.as_str()));
        let counted = own.counted.entry(measurement.collect()).or_default();
        let wallet = (reported == Signal::WalletBalance).then(|| name_wallet(|label| metric.get(label)));
        let mut balances = wallet.map(|wallet| own.wallets.entry(wallet).or_default());
        for &(seconds, Number(value)) in values {
            let at = milliseconds(seconds).ok_or_else(|| wrong(format!("{seconds} is not a time")))?;
            let Some(number) = float::of_series(how, value, metric.get("denom").map(String::as_str)) else {
                continue;
            };
            if let Some(balances) = &mut balances {
                balances.entry(at).and_modify(|lowest| *lowest = lowest.min(number)).or_insert(number);
            }
            let is_repeated = combine == Combine::Sum && !counted.insert(at);
            let Some((before, earlier)) = own.values.get_mut(&at) else {
                own.values.insert(at, (number, metric));
                continue;
            };
            let is_same = |label: &str| earlier.get(label) == metric.get(label);
            if reported.unit() == Unit::Height && is_same("__name__") && (*before - number).abs() > HEIGHTS_APART {
                return Err(RecordingError::Heights {
                    file: file.to_owned(),
                    target,
                    one: *before,
                    other: number,
                });
            }
            if reported == Signal::Reachable && !is_same("container") && (*before > 0.0) != (number > 0.0) {
                own.disputed.insert(at);
            }
            if !is_repeated {
                *before = combined(combine, *before, number);
            }
        }
    }
    if found.is_empty() {
        return Err(RecordingError::NoSignal {
            file: file.to_owned(),
            named: format!(" (it has {})", join(&strange)),
        });
    }
    if !strange.is_empty() {
        warn(&format!("{file}: left out, as no known signal: {}", join(&strange)));
    }
    let disputed = found.iter().filter(|(_, of)| !of.disputed.is_empty());
    let disputed: BTreeSet<_> = disputed.map(|((target, _), _)| target.to_string()).collect();
    if !disputed.is_empty() {
        let advice = "those samples are left out. Select the node's container in the query";
        warn(&format!("{file}: at times only some containers of {} answer: {advice}", join(&disputed)));
    }
    collect(found)
}

fn collect(found: BTreeMap<(Rc<str>, Signal), Found<'_>>) -> Result<Samples, RecordingError> {
    let mut samples = Samples::default();
    for ((target, signal), Found { values, disputed, wallets, .. }) in found {
        // An invalid value, such as NaN, means unknown.
        let point = |(at, number)| Some((at, encode(signal, &float::value(number, signal.unit()).ok()?)));
        let values = values.into_iter().filter(|(at, _)| !disputed.contains(at));
        samples.extend(&target, signal, values.filter_map(|(at, (number, _))| point((at, number))).collect())?;
        for (wallet, balances) in wallets {
            samples.extend_wallet(&target, wallet, balances.into_iter().filter_map(point).collect())?;
        }
    }
    Ok(samples)
}

fn join(names: &BTreeSet<String>) -> String {
    let first: Vec<&str> = names.iter().take(5).map(String::as_str).collect();
    let more = if names.len() > first.len() { ", …" } else { "" };
    format!("{}{more}", first.join(", "))
}

/// The signal of a series.
fn meaning(labels: &Labels, signal: Option<Signal>) -> Option<(Signal, How, Combine)> {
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
        |metric: &&Metric| metric.labels.iter().copied().all(has) && !metric.without.iter().copied().any(has_any);
    let all = EXPORTERS.iter().flat_map(|exporter| known(*exporter));
    // The others need the local time at which they were read, which the recording does not have.
    let tellable = |metric: &&Metric| {
        matches!(metric.how, How::AsIs | How::Denominated | How::Is(_) | How::Was(_) | How::IsNot(_))
    };
    // Any other prefix of Hermes cannot be known from the name of another program's metric.
    let name = name.strip_prefix("hermes_").unwrap_or(name);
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
            read("f", &text, Some(Signal::Head), None, |_| ()).map(|points| points.flatten().remove(0).2)
        };
        assert_eq!(head(["700", "699"]).unwrap(), Value::Whole(700));
        assert!(matches!(head(["700", "90000"]), Err(RecordingError::Heights { .. })));
    }

    #[test]
    fn target_is_unreachable_if_one_of_its_series_is() {
        let series = ["0", "1"].map(|up| serde_json::json!({"metric": {"pod": "a"}, "values": [[1, up]]}));
        let text = serde_json::json!({"data": {"resultType": "matrix", "result": series}}).to_string();
        assert_eq!(
            read("f", &text, Some(Signal::Reachable), None, |_| ()).unwrap().flatten()[0].2,
            Value::Whole(0)
        );
    }

    /// The values of one sample each with these labels beside `pod: a`, as promtool writes them, and the warnings.
    fn read_samples(samples: &[(&str, &str)]) -> Result<(Vec<Value>, String), RecordingError> {
        let series = |(labels, value): &(&str, &str)| {
            format!(r#"{{"metric": {{"pod": "a", {labels}}}, "values": [[1, "{value}"]]}}"#)
        };
        let text = format!("[{}]", samples.iter().map(series).collect::<Vec<_>>().join(","));
        let mut warnings = String::new();
        let points =
            crate::recording::parse("f", &text, None, None, crate::recording::Repeats::Refuse, |warning| {
                warnings += warning;
            })?;
        Ok((points.flatten().into_iter().map(|(.., value)| value).collect(), warnings))
    }

    #[test]
    fn only_different_measurements_of_one_pod_are_added() {
        let peers = |label: &str| {
            let [one, other] =
                ["x", "y"].map(|of| format!(r#""__name__": "cometbft_p2p_peers", "{label}": "{of}""#));
            read_samples(&[(&one, "30"), (&other, "30")]).map(|(values, _)| values)
        };
        assert_eq!(peers("direction").unwrap(), [Value::Whole(60)]);
        for label in ["service", "instance", "prometheus_replica"] {
            assert_eq!(peers(label).unwrap(), [Value::Whole(30)], "{label}");
        }
        for label in ["namespace", "kubernetes_namespace", "cluster"] {
            assert!(peers(label).unwrap_err().to_string().contains(label));
        }
    }

    #[test]
    fn each_wallet_keeps_its_series() {
        let wallet = |chain: &str, balance: &str| {
            let labels = serde_json::json!({"__name__": "hyperlane_wallet_balance", "pod": "a", "chain": chain});
            serde_json::json!({"metric": labels, "values": [[1, balance]]})
        };
        let text = serde_json::json!([wallet("dear", "0.03"), wallet("cheap", "3000")]).to_string();
        let samples = read("f", &text, None, None, |_| ()).unwrap();
        assert_eq!(samples.flatten()[0].2, Value::Micros(30_000));
        assert_eq!(samples.balances["a"]["cheap"], [(1_000, 3_000_000_000)]);
    }

    #[test]
    fn counter_is_not_read_as_an_age() {
        let text = r#"[{"metric": {"__name__": "hermes_ws_events_total", "pod": "a"}, "values": [[1, "9000"]]}]"#;
        let read = read("f", text, Some(Signal::RelayEventsAge), None, |_| ());
        assert!(matches!(read, Err(RecordingError::Counter { .. })));
    }

    #[test]
    fn nothing_is_left_out_without_a_warning() {
        let [node, exporter] = ["node", "exporter"].map(|of| format!(r#""__name__": "up", "container": "{of}""#));
        let (values, warnings) = read_samples(&[(&node, "1"), (&exporter, "0")]).unwrap();
        assert!(values.is_empty() && warnings.contains("only some containers of a answer"), "{warnings}");
        let (values, warnings) = read_samples(&[(&node, "1"), (r#""job": "x""#, "7")]).unwrap();
        assert!(values.len() == 1 && warnings.contains("a series without a name"), "{warnings}");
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
        assert_eq!(points.count_points(), 60);
        assert!(points.iter().all(|(target, signal, ..)| target == "full-0" && signal.name() == "head"));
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
