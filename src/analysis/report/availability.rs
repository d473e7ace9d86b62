//! Uptime, signed blocks and time in jail. Time without samples counts as neither good nor bad, except for a pod that was gone.

use std::collections::BTreeSet;

use jiff::Timestamp;
use mainstay_core::signal::Signal;
use serde::Serialize;

use super::Period;
use crate::{
    foresight::float,
    recording::{
        Point, SIGNED,
        pace::{LONGEST, Pace},
    },
    simulation::Recording,
};

const BLOCKS: &str = "blocks signed";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    pub target: String,
    pub measure: &'static str,
    /// Of the observed time or of the blocks, rounded down; `None` without samples.
    pub percent: Option<f64>,
    /// If its samples end before those of other targets: `percent` with the rest as down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lowest_percent: Option<f64>,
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
    let series = || recording.samples().iter().filter(|(target, ..)| !target.starts_with('@'));
    let (mut observed, mut before) = (BTreeSet::new(), &[][..]);
    for (.., points) in series().filter(|(_, signal, _)| *signal == Signal::Reachable) {
        // The targets of a query mostly have the same times.
        if !points.iter().map(|(at, _)| at).eq(before.iter().map(|(at, _): &Point| at)) {
            observed.extend(points.iter().map(|(at, _)| *at));
        }
        before = points;
    }
    let rows = series().filter_map(|(target, signal, points)| {
        let (measure, good) = match signal.name() {
            "reachable" => ("uptime", true),
            "jailed" => ("not jailed", false),
            SIGNED => (BLOCKS, true),
            _ => return None,
        };
        let mut samples: Vec<_> = points.iter().map(|(at, number)| (*at, (*number > 0) == good)).collect();
        samples.dedup_by_key(|(at, _)| *at);
        if signal != Signal::Reachable {
            return Some(row(target, measure, samples, period, source));
        }
        let after = add_absences(&mut samples, &observed);
        let worst =
            (!after.is_empty()).then(|| row(target, measure, [&samples[..], &after].concat(), period, source));
        let row = row(target, measure, samples, period, source);
        Some(Row { lowest_percent: worst.and_then(|of| of.percent).filter(|of| Some(*of) != row.percent), ..row })
    });
    rows.collect()
}

/// Prometheus has no `up` for a pod that does not exist. Between two of its samples, it was down while others were `observed`.
/// Returns such samples for the time after its last one, when it may have been removed on purpose.
fn add_absences(samples: &mut Vec<(i64, bool)>, observed: &BTreeSet<i64>) -> Vec<(i64, bool)> {
    let spans = with_intervals(samples);
    let absent = |(last, _, interval): (i64, bool, i64), next: i64| {
        let times = is_gap(next - last - interval, interval).then(|| observed.range(last + interval.max(1)..next));
        times.into_iter().flatten().map(|at| (*at, false))
    };
    samples.extend(spans.windows(2).flat_map(|pair| absent(pair[0], pair[1].0)));
    samples.sort_by_key(|(at, _)| *at);
    spans.last().zip(observed.last()).into_iter().flat_map(|(last, end)| absent(*last, end + 1)).collect()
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
        lowest_percent: None,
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
    let pace = Pace::of(samples.iter().map(|(at, _)| *at));
    let interval = |index: usize| {
        let around = &gaps[index.saturating_sub(10)..gaps.len().min(index + 11)];
        let usual = match gaps.get(index) {
            Some(gap) if pace.is_pause(*gap) || around.iter().all(|other| other == gap) => *gap,
            _ => {
                Pace::of(samples[index.saturating_sub(10)..].iter().take(around.len() + 1).map(|(at, _)| *at))
                    .spacing
            }
        };
        // A few samples that are days apart do not cover those days.
        usual.min(LONGEST)
    };
    samples.iter().enumerate().map(|(index, (at, good))| (*at, *good, interval(index))).collect()
}

#[cfg(test)]
mod tests {
    use mainstay_core::signal::Value;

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

    fn report(minutes: impl Iterator<Item = i64>) -> Row {
        let point = |pod: &str, at: i64| (pod.to_owned(), Signal::Reachable, at * 60_000, Value::Whole(1));
        let points = minutes.map(|at| point("a", at)).chain((0..1_000).map(|at| point("b", at)));
        let period = Period { from: Timestamp::UNIX_EPOCH, to: Timestamp::from_second(60_000).unwrap() };
        rows(&Recording::of(points).unwrap(), period, "").remove(0)
    }

    #[test]
    fn pod_that_never_returns_has_a_range_of_uptime() {
        let row = report(0..700);
        assert_eq!((row.lowest_percent, row.percent), (Some(70.0), Some(100.0)));
        assert_eq!(report(0..1_000).lowest_percent, None);
    }

    #[test]
    fn pause_before_each_rare_scrape_is_no_outage() {
        let row = report((0..1_000).filter(|minute| (minute + 5) % 10 < 5));
        assert_eq!((row.percent, row.interruptions.len()), (Some(100.0), 0));
        let hourly = report((0..1_000).filter(|minute| minute % 60 >= 6));
        assert_eq!(hourly.interruptions.len(), 16);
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
