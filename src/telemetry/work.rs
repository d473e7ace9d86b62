//! Reads the metrics that show the work of a validator or a signer. `mainstay_core::work` judges them.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use mainstay_core::{
    policy::{self, LabelValue, MetricQuery, Term, WorkMetrics},
    signal::{CounterReading, Mono, Poll, QuorumReport, Signal, Unit, Unknown, float, text::unmasked_excerpt},
};
use mainstay_net::{Client, Clock};

use super::{
    exposition::{Series, Sink},
    report::{Report, flag},
    scrape::read_page,
    source::Source,
};

/// Further members of a quorum do not count.
const MOST_MEMBERS: usize = 100;
/// An age is renewed on the page only now and then (milliseconds).
const AGE_IS_EXACT_TO: u64 = 2_000;

#[derive(Clone, Debug)]
pub struct Work {
    client: Client,
    url: Result<String, Unknown>,
    timeout: Duration,
    metrics: WorkMetrics,
    signals: Arc<[Signal]>,
    /// For each counter that is an age.
    resets: Vec<Resets>,
}

/// Turns the time since the last signature into a count.
#[derive(Clone, Copy, Debug, Default)]
struct Resets {
    count: u64,
    /// The age, and by when it was read.
    last: Option<(u64, Mono)>,
}

struct Page<'a> {
    metrics: &'a WorkMetrics,
    results: Vec<QueryResult<'a>>,
    own_name: Option<String>,
}

struct QueryResult<'a> {
    query: &'a MetricQuery,
    sum: Option<f64>,
    /// Those whose series is above 0.
    members: BTreeSet<String>,
}

impl Work {
    pub fn new(
        client: &Client,
        url: Result<String, Unknown>,
        source: &policy::Source,
        metrics: &WorkMetrics,
    ) -> Self {
        Self {
            client: client.polling_every(Duration::from_millis(source.every)),
            url,
            timeout: Duration::from_millis(source.timeout),
            resets: vec![Resets::default(); metrics.counters.len()],
            metrics: metrics.clone(),
            signals: source.kind.signals().into(),
        }
    }
}

impl Resets {
    fn note(&mut self, age: u64, asked_at: Mono, now: Mono) -> u64 {
        let before = self.last.replace((age, now));
        self.count += u64::from(before.is_none_or(|(before, at)| {
            age < before || age.saturating_add(AGE_IS_EXACT_TO) < before.saturating_add(asked_at.since(at))
        }));
        self.count
    }
}

impl Source for Work {
    fn signals(&self) -> &[Signal] {
        &self.signals
    }

    async fn poll(&mut self, clock: &dyn Clock, _asks: &[u64]) -> Poll {
        let (mut report, metrics, asked_at) = (Report::begin(&self.signals, clock), &self.metrics, clock.mono());
        let url = match &self.url {
            Ok(url) => url,
            Err(why) => return report.unasked(why),
        };
        let mut page = Page::new(metrics);
        match read_page(&self.client, url, self.timeout, &mut page).await {
            Ok((latency, _)) => report.answered(latency),
            Err(error) => return report.failed(&error),
        }
        for (counter, resets) in metrics.counters.iter().zip(&mut self.resets) {
            let count = if counter.is_age {
                page.scale(&counter.value, 1e3).map(|age| resets.note(age, asked_at, clock.mono()))
            } else {
                page.scale(&counter.value, 1.0)
            };
            report.reported.counters.push(CounterReading {
                count,
                has_duties: page.is_set(&counter.duties),
                progress: page.scale(&counter.progress, 1.0),
            });
        }
        let has_duties = report.reported.counters.iter().filter_map(|counter| counter.has_duties).max();
        let is_clear = |query| page.is_set(query).map(|is_set| !is_set);
        for (signal, holds) in [
            (Signal::Signing, has_duties),
            (Signal::BeaconNodes, is_clear(&metrics.beacon_node_fails)),
            (Signal::SignerAnswers, is_clear(&metrics.unready)),
        ] {
            report.put(signal, holds.map(flag).ok_or(Unknown::Unsupported));
        }
        let head = page.sum(&metrics.head).ok_or_else(|| Unknown::Invalid("its metric is not on the page".into()));
        report.put(Signal::Head, head.and_then(|head| float::value(head, Unit::Height)));
        report.reported.quorum = metrics.has_quorum.then(|| Box::new(page.read_quorum()));
        report.end()
    }
}

impl<'a> Page<'a> {
    fn new(metrics: &'a WorkMetrics) -> Self {
        let of_counters =
            metrics.counters.iter().flat_map(|counter| [&counter.value, &counter.duties, &counter.progress]);
        let queries = of_counters
            .chain([
                &metrics.head,
                &metrics.beacon_node_fails,
                &metrics.unready,
                &metrics.threshold,
                &metrics.signature_age,
            ])
            .chain(&metrics.members);
        let results = queries.filter(|query| !query.0.is_empty()).map(|query| QueryResult {
            query,
            sum: None,
            members: BTreeSet::new(),
        });
        Self { metrics, results: results.collect(), own_name: None }
    }

    fn find(&self, query: &MetricQuery) -> Option<&QueryResult<'_>> {
        self.results.iter().find(|result| result.query == query)
    }

    fn sum(&self, query: &MetricQuery) -> Option<f64> {
        self.find(query)?.sum.filter(|sum| sum.is_finite() && *sum >= 0.0)
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "it is not negative, and saturates"
    )]
    fn scale(&self, query: &MetricQuery, factor: f64) -> Option<u64> {
        Some((self.sum(query)? * factor) as u64)
    }

    fn is_set(&self, query: &MetricQuery) -> Option<bool> {
        Some(self.sum(query)? > 0.0)
    }

    fn read_quorum(&self) -> QuorumReport {
        let lists = self.metrics.members.iter().filter_map(|query| Some(self.find(query)?.members.clone()));
        let mut others = lists.reduce(|all, next| &all & &next).unwrap_or_default();
        // Without its own name, it could count itself.
        others.retain(|name| self.own_name.as_ref().is_some_and(|own| own != name));
        let threshold = self.scale(&self.metrics.threshold, 1.0).and_then(|threshold| threshold.try_into().ok());
        QuorumReport {
            threshold: threshold.filter(|threshold| *threshold > 0),
            own_name: self.own_name.clone().unwrap_or_default(),
            signature_age: self.scale(&self.metrics.signature_age, 1e3),
            others,
        }
    }
}

fn has_labels(term: &Term, series: &Series<'_>) -> bool {
    term.labels.iter().all(|(label, wanted)| match (series.labels.get(label), wanted) {
        (Some(value), LabelValue::Text(text)) => value == *text,
        (value, LabelValue::SameAs(other)) => value.is_some() && value == series.labels.get(other),
        (None, LabelValue::Text(text)) => text.is_empty(),
    })
}

impl Sink for Page<'_> {
    fn series(&mut self, series: &Series<'_>) {
        let (name, label) =
            (series.name(), |label: &str| Some(unmasked_excerpt(series.labels.get(label)?.as_bytes())));
        for result in &mut self.results {
            for term in result.query.0.iter().filter(|term| term.metric == name && has_labels(term, series)) {
                let value = term
                    .equals
                    .map_or(series.value(), |wanted| f64::from(series.value().total_cmp(&wanted.into()).is_eq()));
                *result.sum.get_or_insert(0.0) += value;
                self.own_name = self.own_name.take().or_else(|| label(&self.metrics.own_label));
                let member = label(&self.metrics.member_label)
                    .filter(|_| value > 0.0 && result.members.len() < MOST_MEMBERS);
                result.members.extend(member);
            }
        }
    }

    fn bad(&mut self, line: &[u8], _why: &str) {
        for result in &mut self.results {
            if result.query.0.iter().any(|term| line.starts_with(term.metric.as_bytes())) {
                result.sum = Some(f64::NAN);
            }
        }
    }
}
