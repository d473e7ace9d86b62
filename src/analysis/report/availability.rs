//! Uptime, signed blocks and time in jail. Time without samples counts as neither good nor bad, except for a pod that was gone.

use std::collections::BTreeSet;

use jiff::Timestamp;
use mainstay_core::signal::{Signal, Value};
use serde::Serialize;

use super::Period;
use crate::{foresight::float, recording::SIGNED, simulation::Recording};

const BLOCKS: &str = "blocks signed";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    pub target: String,
    pub measure: &'static str,
    /// Of the observed time or of the blocks, rounded down; `None` without samples.
    pub percent: Option<f64>,
    pub good_samples: usize,
    pub samples: usize,
    pub longest_interval_seconds: i64,
    /// Of the period, rounded down.
    pub observed_percent: f64,
    pub interruptions: Vec<Period>,
    pub unobserved: Vec<Period>,
    pub source: String,
}

pub fn rows(recording: &Recording, period: Period, source: &str) -> Vec<Row> {
    let series = || recording.series().filter(|(target, ..)| !target.starts_with('@'));
    let reachable = series().filter(|(_, signal, _)| *signal == Signal::Reachable);
    let mut observed = BTreeSet::new();
    observed.extend(reachable.flat_map(|(.., points)| points.iter().map(|(at, _)| *at)));
    let rows = series().filter_map(|(target, signal, points)| {
        let (measure, good) = match signal.name() {
            "reachable" => ("uptime", true),
            "jailed" => ("not jailed", false),
            SIGNED => (BLOCKS, true),
            _ => return None,
        };
        let sample = |(at, value): &(i64, Value)| (*at, (value.micros() > Some(0)) == good);
        let mut samples: Vec<_> = points.iter().map(sample).collect();
        samples.dedup_by_key(|(at, _)| *at);
        if signal == Signal::Reachable {
            add_absences(&mut samples, &observed);
        }
        Some(row(target, measure, samples, period, source))
    });
    rows.collect()
}

/// Prometheus has no `up` for a pod that does not exist. Between two of its samples, it was down while others were `observed`.
fn add_absences(samples: &mut Vec<(i64, bool)>, observed: &BTreeSet<i64>) {
    for pair in with_intervals(samples).windows(2) {
        let ((last, _, interval), (next, ..)) = (pair[0], pair[1]);
        if is_gap(next - last - interval, interval) {
            samples.extend(observed.range(last + interval..next).map(|at| (*at, false)));
        }
    }
    samples.sort_by_key(|(at, _)| *at);
}

/// Whether `length` without a sample is more than jitter.
fn is_gap(length: i64, interval: i64) -> bool {
    length > (interval / 2).max(30_000)
}

fn row(target: &str, measure: &'static str, mut samples: Vec<(i64, bool)>, period: Period, source: &str) -> Row {
    let (from, to) = (period.from.as_millisecond(), period.to.as_millisecond());
    samples.retain(|(at, _)| (from..to).contains(at));
    let samples = with_intervals(&samples);
    let between = |from, to| {
        let [from, to] = [from, to].map(|at| Timestamp::from_millisecond(at).unwrap_or_default());
        Period { from, to }
    };
    let (mut unobserved, mut interruptions, mut covered) = (Vec::new(), Vec::new(), from);
    for run in samples.chunk_by(|a, b| a.1 == b.1 && !is_gap(b.0 - a.0 - a.2, a.2)) {
        let ((begin, good, interval), last) = (run[0], run[run.len() - 1]);
        unobserved.extend(is_gap(begin - covered, interval).then(|| between(covered, begin)));
        covered = to.min(last.0 + last.2);
        interruptions.extend((!good).then(|| between(begin, covered)));
    }
    unobserved.extend(is_gap(to - covered, samples.last().map_or(0, |last| last.2)).then(|| between(covered, to)));
    let missing: i64 = unobserved.iter().map(|gap| gap.to.as_millisecond() - gap.from.as_millisecond()).sum();
    let percent = |part: f64, all: f64| (100_000.0 * part / all).floor() / 1_000.0;
    let good = || samples.iter().filter(|(_, good, _)| *good);
    let weight =
        |(.., interval): &(i64, bool, i64)| if measure == BLOCKS { 1.0 } else { float(*interval).max(1.0) };
    Row {
        target: target.to_owned(),
        measure,
        percent: (!samples.is_empty())
            .then(|| percent(good().map(weight).sum::<f64>().abs(), samples.iter().map(weight).sum())),
        good_samples: good().count(),
        longest_interval_seconds: samples.iter().map(|(.., interval)| interval / 1000).max().unwrap_or(0),
        samples: samples.len(),
        observed_percent: percent(float(to - from - missing), float(to - from)),
        interruptions,
        unobserved,
        source: source.to_owned(),
    }
}

/// Adds the time that each sample stands for: the usual interval around it, which may change within a recording.
fn with_intervals(samples: &[(i64, bool)]) -> Vec<(i64, bool, i64)> {
    let gaps: Vec<_> = samples.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
    let interval = |index: usize| {
        let mut around = gaps[index.saturating_sub(10)..gaps.len().min(index + 11)].to_vec();
        around.sort_unstable();
        // A few samples that are days apart do not cover those days.
        around.get(around.len() / 2).map_or(0, |usual| 3_600_000.min(*usual))
    };
    samples.iter().enumerate().map(|(index, (at, good))| (*at, *good, interval(index))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_is_down_while_only_others_are_observed() {
        let minutes = |pod: &'static str, ranges: &'static [(i64, i64)]| {
            let times = ranges.iter().flat_map(|(from, to)| *from..*to);
            times.map(move |at| (pod.to_owned(), Signal::Reachable, at * 60_000, Value::Whole(1)))
        };
        let points = minutes("gone", &[(0, 25), (50, 100), (150, 250)]).chain(minutes("late", &[(200, 250)]));
        let recording = Recording::of(points.chain(minutes("other", &[(0, 100), (150, 250)]))).unwrap();
        let period = Period { from: Timestamp::UNIX_EPOCH, to: Timestamp::from_second(250 * 60).unwrap() };
        let results: Vec<_> =
            rows(&recording, period, "").iter().map(|of| (of.percent, of.interruptions.len())).collect();
        assert_eq!(results, [(Some(87.5), 1), (Some(100.0), 0), (Some(100.0), 0)]);
    }

    #[test]
    fn uptime_does_not_depend_on_the_interval() {
        let day = 86_400_000;
        let up = (0..day).step_by(15_000).map(|at| (at, true));
        let down = (day..2 * day).step_by(300_000).map(|at| (at, false));
        let period = Period { from: Timestamp::UNIX_EPOCH, to: Timestamp::from_millisecond(2 * day).unwrap() };
        let row = row("a", "uptime", up.chain(down).collect(), period, "");
        assert_eq!((row.percent, row.interruptions.len(), row.unobserved.len()), (Some(50.0), 1, 0));
    }
}
