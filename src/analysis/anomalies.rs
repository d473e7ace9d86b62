//! Runs the anomaly detection of the operator on a recording.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use mainstay_core::signal::{Signal, Unit, Value};
use serde::Serialize;

use crate::{
    foresight::{Replicas, has_default_goal, number, rounded},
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
}

/// `None` if no series is long enough.
pub fn find(recording: &Recording) -> Option<Vec<Row>> {
    let minute = |at: i64| at.div_euclid(Replicas::EVERY);
    let (mut samples, mut unhealthy, mut longest) = (Vec::new(), BTreeSet::new(), 0);
    for (target, signal, points) in recording.series().filter(|(target, ..)| !target.starts_with('@')) {
        if matches!(signal, Signal::Reachable | Signal::Ready | Signal::Syncing) {
            let bad = Value::Whole(u64::from(signal == Signal::Syncing));
            unhealthy
                .extend(points.iter().filter(|(_, value)| *value == bad).map(|(at, _)| (target, minute(*at))));
        } else if !matches!(signal.unit(), Unit::Flag | Unit::Height) && !has_default_goal(signal) {
            let firsts = points.chunk_by(|a, b| minute(a.0) == minute(b.0)).map(|points| &points[0]);
            let before = samples.len();
            samples.extend(
                firsts.filter_map(|(at, value)| Some(((signal, minute(*at)), *at, target, number(value)?))),
            );
            longest = longest.max(samples.len() - before);
        }
    }
    samples.retain(|((_, minute), _, target, _)| !unhealthy.contains(&(*target, *minute)));
    samples.sort_by_key(|(moment, at, ..)| (*moment, *at));
    let (mut rows, mut signals) = (Vec::new(), BTreeMap::<Signal, Replicas>::new());
    for moment in samples.chunk_by(|a, b| a.0 == b.0) {
        // An alert has the time of the last sample that it depends on.
        let ((signal, _), at, ..) = moment[moment.len() - 1];
        let values: Vec<_> = moment.iter().map(|(.., target, value)| (*target, *value)).collect();
        rows.extend(signals.entry(signal).or_default().observe(at, &values).into_iter().map(
            |(index, anomaly)| Row {
                time: Timestamp::from_millisecond(at).unwrap_or_default(),
                target: values[index].0.to_owned(),
                signal,
                value: anomaly.value,
                expected: (anomaly.expected * 1e6).round() / 1e6,
                score: rounded(anomaly.score),
            },
        ));
    }
    (longest > 48).then_some(rows)
}
