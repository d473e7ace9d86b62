//! Reads signals from the Prometheus server in Mainstay's configuration: one query for all targets of a policy, never one
//! per pod.
//!
//! An instant query returns a series for five minutes after its last sample, with the time of the query. So the samples' own
//! times are read too, with `timestamp()`. A sample older than the source's interval allows is unknown, and so is one
//! from the future.
//!
//! Thanos and `VictoriaMetrics` answer although a part of their stores is missing, unless a request forbids it
//! (`partial_response`, Thanos at 003eb7a, `docs/components/query.md`; `deny_partial_response`, `VictoriaMetrics`,
//! `docs/Cluster-VictoriaMetrics.md`). A sum over some of the series would be a wrong value, so such answers are unknown.

use std::{collections::BTreeMap, time::Duration};

use http::HeaderMap;
use mainstay_core::signal::{Mono, Poll, Signal, Unknown, Value, Wall, float, text::excerpt};
use mainstay_net::{BODY_CAP, Client, Clock, Deadline};
use serde::Deserialize;

use super::ask::{AskError, document, encoded};

/// A sample further in the future (milliseconds) is invalid.
const FURTHEST: i64 = 60_000;
/// The most points of a history.
const MOST_POINTS: u64 = 500;

/// A Prometheus server. Its address comes from Mainstay's configuration, never from a policy.
#[derive(Clone, Debug)]
pub struct Prometheus {
    client: Client,
    base: String,
    headers: HeaderMap,
}

/// One query about the targets of one policy.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Query {
    /// In `PromQL`. `$namespace` stands for the policy's namespace.
    pub text: String,
    /// The policy's namespace. Series with another `namespace` label are ignored, and so are series without one, unless the
    /// query uses `$namespace`.
    pub namespace: String,
    /// The label that holds the pod's name.
    pub target_label: String,
    /// The signal of the value.
    pub signal: Signal,
    /// The highest age of a sample (milliseconds).
    pub stale_after: u64,
    /// The time limit for all requests of the query.
    pub timeout: Duration,
}

#[derive(Deserialize)]
struct Answer<T> {
    status: String,
    data: Option<Data<T>>,
    #[serde(default)]
    error: String,
    /// Errors that did not end the query, such as a store of Thanos that does not answer.
    #[serde(default)]
    warnings: Vec<String>,
    /// The same in `VictoriaMetrics`.
    #[serde(default, rename = "isPartial")]
    is_partial: bool,
}

#[derive(Deserialize)]
struct Data<T> {
    result: Vec<T>,
}

#[derive(Deserialize)]
struct Instant {
    metric: BTreeMap<String, String>,
    value: (f64, String),
}

#[derive(Deserialize)]
struct Range {
    metric: BTreeMap<String, String>,
    values: Vec<(f64, String)>,
}

/// The measured values of each pod by name, oldest first.
pub type History = BTreeMap<String, Vec<(Wall, Value)>>;

/// The value of one target, and when it was measured (milliseconds since the Unix epoch).
type Found = Result<(f64, i64), Unknown>;

impl Prometheus {
    /// The server at `base`, which gets these headers.
    pub fn new(client: Client, base: &str, headers: HeaderMap) -> Self {
        Self { client, base: base.trim_end_matches('/').to_owned(), headers }
    }

    /// Queries all targets at once and returns a poll for each pod's name. A target without a series is unknown (an
    /// empty answer means neither healthy nor unhealthy).
    pub async fn ask(&self, query: &Query, targets: &[String], clock: &dyn Clock) -> Vec<(String, Poll)> {
        let asked_at = clock.mono();
        let deadline = Deadline::within(query.timeout);
        let reported = self.instant(query, deadline).await;
        let (now, wall) = (clock.mono(), clock.wall());
        let poll = |found: Found| {
            let dated = found.and_then(|(value, at)| dated(value, at, query, now, wall));
            let (value, observed_at) = match dated {
                Ok((value, observed_at)) => (Ok(value), observed_at),
                Err(why) => (Err(why), now),
            };
            let asked_at = asked_at.min(observed_at);
            Poll { asked_at, observed_at, values: vec![(query.signal, value)], ..Poll::default() }
        };
        targets
            .iter()
            .map(|target| {
                let found = match &reported {
                    Err(why) => Err(why.clone()),
                    Ok(found) => found.get(target).cloned().unwrap_or_else(|| {
                        Err(Unknown::Invalid(format!("no series with {}=\"{target}\"", query.target_label)))
                    }),
                };
                (target.clone(), poll(found))
            })
            .collect()
    }

    /// The values of the last `back` for each pod's name, oldest first, so that Mainstay knows the time before its start.
    pub async fn history(&self, query: &Query, back: Duration, clock: &dyn Clock) -> Result<History, Unknown> {
        let deadline = Deadline::within(query.timeout);
        let end = clock.wall().0 / 1000;
        let seconds = i64::try_from(back.as_secs()).unwrap_or(i64::MAX).min(86_400);
        let step = u64::try_from(seconds).unwrap_or(0).div_ceil(MOST_POINTS).max(15);
        let path = format!(
            "/api/v1/query_range?query={}&start={}&end={end}&step={step}",
            encoded(&query.filled()),
            end - seconds
        );
        let series: Vec<Range> = self.get(&path, deadline).await?;
        let mut history = History::new();
        for Range { metric, values } in series {
            let Some(target) = query.target_of(&metric) else { continue };
            let points = values.iter().filter_map(|(at, text)| {
                let value = float::value(text.parse().ok()?, query.signal.unit()).ok()?;
                Some((Wall(millis(*at)), value))
            });
            history.entry(target).or_default().extend(points);
        }
        Ok(history)
    }

    /// The response to a range query as it is. Times are Unix seconds.
    pub async fn range(
        &self,
        query: &str,
        (start, end): (i64, i64),
        step: u64,
    ) -> Result<String, mainstay_net::Failure> {
        let url =
            self.url(&format!("/api/v1/query_range?query={}&start={start}&end={end}&step={step}", encoded(query)));
        let answer = self
            .client
            .get_as(&url, &self.headers, Deadline::within(Duration::from_secs(120)), 128 * BODY_CAP)
            .await?;
        Ok(String::from_utf8_lossy(&answer.body).into_owned())
    }

    fn url(&self, path: &str) -> String {
        format!("{}{path}&partial_response=false&deny_partial_response=1", self.base)
    }

    async fn instant(&self, query: &Query, deadline: Deadline) -> Result<BTreeMap<String, Found>, Unknown> {
        let text = query.filled();
        let ask = async |text: &str, step: &str| {
            let path = format!("/api/v1/query?query={}{step}", encoded(text));
            self.get::<Instant>(&path, deadline).await
        };
        let values = ask(&text, "").await?;
        // For an expression this is the time of the query, for a selector the time of the sample. A query may end in a
        // comment. `VictoriaMetrics` 1.79 has the time of an expression only at multiples of the step, by default 5 minutes;
        // Prometheus ignores it here.
        let times = ask(&format!("timestamp({text}\n)"), "&step=1s").await?;
        let mut measured = BTreeMap::new();
        for Instant { metric, value: (_, text) } in times {
            if let (Some(target), Ok(seconds)) = (query.target_of(&metric), text.parse::<f64>()) {
                let at = millis(seconds);
                measured.entry(target).and_modify(|before: &mut i64| *before = at.min(*before)).or_insert(at);
            }
        }
        let mut found = BTreeMap::<String, Found>::new();
        for Instant { metric, value: (_, text) } in values {
            let Some(target) = query.target_of(&metric) else { continue };
            let reported = match (text.parse::<f64>(), measured.get(&target)) {
                (Ok(value), Some(at)) => Ok((value, *at)),
                _ => Err(Unknown::Invalid(excerpt(format!("not a number with a timestamp: {text}").as_bytes()))),
            };
            // With two series the value is ambiguous.
            found
                .entry(target)
                .and_modify(|known| {
                    let labels: Vec<_> = metric.keys().map(String::as_str).collect();
                    let why = format!("more than one series; their labels: {}", labels.join(", "));
                    *known = Err(Unknown::Invalid(excerpt(why.as_bytes())));
                })
                .or_insert(reported);
        }
        Ok(found)
    }

    async fn get<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        deadline: Deadline,
    ) -> Result<Vec<T>, AskError> {
        let url = self.url(path);
        let reported = self.client.get_as(&url, &self.headers, deadline, BODY_CAP).await;
        let answer =
            reported.map_err(|failure| AskError::Unusable(Unknown::OurSide(format!("Prometheus: {failure}"))))?;
        let Answer { status, data, error, warnings, is_partial } = document(&answer.body)?;
        if status != "success" {
            return Err(AskError::invalid(&format!("Prometheus: {error}")));
        }
        // Remarks on the query itself, which some versions send here, do not mean that data is missing.
        let missing: Vec<_> = warnings.into_iter().filter(|why| !why.starts_with("PromQL ")).collect();
        if is_partial || !missing.is_empty() {
            return Err(AskError::invalid(&format!(
                "Prometheus: the answer is incomplete: {}",
                missing.join("; ")
            )));
        }
        Ok(data.map_or_default(|data| data.result))
    }
}

impl Query {
    fn filled(&self) -> String {
        // A namespace is a DNS label, so it needs no escaping.
        self.text.replace("$namespace", &self.namespace)
    }

    fn target_of(&self, metric: &BTreeMap<String, String>) -> Option<String> {
        // A series without the label belongs to the policy only if the query itself selects the namespace.
        let ours = match metric.get("namespace") {
            Some(namespace) => *namespace == self.namespace,
            None => self.text.contains("$namespace"),
        };
        metric.get(&self.target_label).filter(|_| ours).cloned()
    }
}

/// The value and when it was observed by the monotonic clock, or why it is unknown.
fn dated(value: f64, at: i64, query: &Query, now: Mono, wall: Wall) -> Result<(Value, Mono), Unknown> {
    let age = wall.0.saturating_sub(at);
    if age < -FURTHEST {
        return Err(Unknown::Invalid(format!("measured {} s in the future", -(age / 1000))));
    }
    let age = u64::try_from(age).unwrap_or(0);
    if age > query.stale_after {
        return Err(Unknown::Stale(age));
    }
    let value = float::value(value, query.signal.unit())?;
    Ok((value, Mono(now.0.saturating_sub(age))))
}

fn millis(seconds: f64) -> i64 {
    // An out-of-range value saturates, and is then rejected by its age.
    #[expect(clippy::cast_possible_truncation)]
    let millis = (seconds * 1000.0) as i64;
    millis
}
