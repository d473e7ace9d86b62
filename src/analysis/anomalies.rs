//! Runs the anomaly detection of the operator on a recording.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use mainstay_core::signal::{Signal, Unit};
use serde::Serialize;

use crate::{
    foresight::{Replicas, has_default_goal, number, rounded},
    recording::{Point, decode},
    simulation::Recording,
};

#[derive(Debug, Serialize)]
pub struct Row {
    pub time: Timestamp,
    pub target: String,
    pub signal: Signal,
    pub value: f64,
    pub expected: f64,
    pub score: f64,
    /// Whether the operator sends a notice for it.
    pub notice: bool,
}

/// `None` if no series is long enough.
pub fn find(recording: &Recording) -> Option<Vec<Row>> {
    let (mut searched, mut unsettled) =
        (BTreeMap::<Signal, Vec<_>>::new(), BTreeMap::<&str, BTreeSet<i64>>::new());
    for (target, signal, points) in recording.samples().iter().filter(|(target, ..)| !target.starts_with('@')) {
        if matches!(signal, Signal::Reachable | Signal::Ready | Signal::Syncing) {
            let bad = points.iter().filter(|(_, number)| *number == i64::from(signal == Signal::Syncing));
            unsettled.entry(target).or_default().extend(bad.map(|(at, _)| minute(*at)));
        } else if !matches!(signal.unit(), Unit::Flag | Unit::Height) && !has_default_goal(signal) {
            searched.entry(signal).or_default().push((target, points));
        }
    }
    let minutes = |points: &[Point]| points.chunk_by(|a, b| minute(a.0) == minute(b.0)).count();
    searched.values().flatten().find(|(_, points)| minutes(points) > 48)?;
    // A node that did not answer may have started anew.
    let is_settled = |target: &str, at: i64| {
        let recent = minute(at - Replicas::STARTS_FOR)..=minute(at);
        unsettled.get(target).is_none_or(|minutes| minutes.range(recent).next().is_none())
    };
    Some(searched.into_iter().flat_map(|(signal, series)| search(signal, series, is_settled)).collect())
}

const fn minute(at: i64) -> i64 {
    at.div_euclid(Replicas::EVERY)
}

/// Takes the first point of each minute from the series of all targets.
fn search(signal: Signal, mut series: Vec<(&str, &[Point])>, is_settled: impl Fn(&str, i64) -> bool) -> Vec<Row> {
    let (mut rows, mut open, mut replicas) = (Vec::<Row>::new(), BTreeMap::new(), Replicas::default());
    while let Some(now) = series.iter().filter_map(|(_, points)| Some(minute(points.first()?.0))).min() {
        // An anomaly has the time of the last sample that it depends on.
        let (mut values, mut last) = (Vec::new(), i64::MIN);
        for (target, points) in &mut series {
            let count = points.iter().take_while(|(at, _)| minute(*at) == now).count();
            if let Some(&(at, value)) = points[..count].first().filter(|(at, _)| is_settled(target, *at)) {
                values.extend(number(&decode(signal, value)).map(|value| (*target, value)));
                last = last.max(at);
            }
            *points = &points[count..];
        }
        for (index, anomaly) in replicas.observe(last, &values) {
            let target = values[index].0;
            if anomaly.is_new || !open.contains_key(target) {
                open.insert(target, rows.len());
                rows.push(Row {
                    time: Timestamp::from_millisecond(last).unwrap_or_default(),
                    target: target.to_owned(),
                    signal,
                    value: anomaly.value,
                    expected: (anomaly.expected * 1e6).round() / 1e6,
                    score: rounded(anomaly.score),
                    notice: false,
                });
            }
            rows[open[target]].notice |= anomaly.alerts(signal);
        }
    }
    rows
}
