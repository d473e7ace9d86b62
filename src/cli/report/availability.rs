//! PURE. Uptime, signed blocks and time in jail. Time without samples counts as neither good nor bad.

use jiff::Timestamp;
use serde::Serialize;

use super::Period;
use crate::{
    cli::recording::SIGNED,
    core::{signal::Value, simulation::Recording},
    foresight::float,
};

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    pub target: String,
    pub measure: &'static str,
    /// Of the samples, rounded down; `None` without any.
    pub percent: Option<f64>,
    pub good_samples: usize,
    pub samples: usize,
    /// Of the period, rounded down.
    pub observed_percent: f64,
    pub interruptions: Vec<Period>,
    pub unobserved: Vec<Period>,
    pub source: String,
}

pub fn rows(recording: &Recording, period: Period, source: &str) -> Vec<Row> {
    let rows = recording.series().filter(|(target, ..)| !target.starts_with('@')).filter_map(
        |(target, signal, points)| {
            let (measure, good) = match signal.name() {
                "reachable" => ("uptime", true),
                "jailed" => ("not jailed", false),
                SIGNED => ("blocks signed", true),
                _ => return None,
            };
            let sample = |(at, value): &(i64, Value)| (*at, (value.micros() > Some(0)) == good);
            Some(row(target, measure, points.iter().map(sample).collect(), period, source))
        },
    );
    rows.collect()
}

fn row(target: &str, measure: &'static str, mut samples: Vec<(i64, bool)>, period: Period, source: &str) -> Row {
    let (from, to) = (period.from.as_millisecond(), period.to.as_millisecond());
    samples.dedup_by_key(|(at, _)| *at);
    samples.retain(|(at, _)| (from..to).contains(at));
    let mut gaps: Vec<_> = samples.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    gaps.sort_unstable();
    // A few samples that are days apart do not cover those days.
    let spacing = gaps.get(gaps.len() / 2).map_or(0, |usual| 3_600_000.min(*usual));
    let is_gap = |length: i64| length > (spacing / 2).max(30_000);
    let between = |from, to| {
        let [from, to] = [from, to].map(|at| Timestamp::from_millisecond(at).unwrap_or_default());
        Period { from, to }
    };
    let (mut unobserved, mut interruptions, mut covered) = (Vec::new(), Vec::new(), from);
    for run in samples.chunk_by(|a, b| a.1 == b.1 && !is_gap(b.0 - a.0 - spacing)) {
        let (begin, good) = run[0];
        unobserved.extend(is_gap(begin - covered).then(|| between(covered, begin)));
        covered = to.min(run[run.len() - 1].0 + spacing);
        interruptions.extend((!good).then(|| between(begin, covered)));
    }
    unobserved.extend(is_gap(to - covered).then(|| between(covered, to)));
    let missing: i64 = unobserved.iter().map(|gap| gap.to.as_millisecond() - gap.from.as_millisecond()).sum();
    let percent = |part: f64, all: f64| (100_000.0 * part / all).floor() / 1_000.0;
    let good_samples = samples.iter().filter(|(_, good)| *good).count();
    Row {
        target: target.to_owned(),
        measure,
        percent: (!samples.is_empty()).then(|| percent(float(good_samples), float(samples.len()))),
        good_samples,
        samples: samples.len(),
        observed_percent: percent(float(to - from - missing), float(to - from)),
        interruptions,
        unobserved,
        source: source.to_owned(),
    }
}
