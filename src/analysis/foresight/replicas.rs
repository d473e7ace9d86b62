//! One signal of all replicas. From three replicas on, each detector sees the distance from their median: what happens to
//! all of them at once is no fault of a node.

use std::collections::BTreeMap;

use mainstay_core::signal::Signal;
use serde::{Deserialize, Serialize};

use super::{
    Anomaly, Detector, Tuning,
    detector::LASTING,
    numbers::{median, narrow},
};

const FEWEST: usize = 3;
const OWN_SAMPLES: f64 = 360.0;
/// A series starts over after so many samples with too few replicas for its comparison, or with enough for a first one.
const REGROUP_AFTER: u8 = 60;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Replicas(pub(super) BTreeMap<String, Box<Replica>>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Replica {
    pub detector: Detector,
    pub compared: bool,
    pub skipped: u8,
    #[serde(skip)]
    pub own: OwnLevel,
}

/// The mean of a replica's own values in the last hours, and for how many samples they have been far from it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct OwnLevel {
    level: Option<f32>,
    last_off: f32,
    far_for: u8,
}

impl OwnLevel {
    /// The side to which the values have moved for long, if they have: whether it is upwards.
    fn observe(&mut self, value: f64) -> Option<bool> {
        let level = self.level.map_or(value, f64::from);
        let off = narrow((value - level).abs());
        self.level = Some(narrow(level + (value - level) / OWN_SAMPLES));
        // A spike at the top of the daily cycle has not lasted.
        let goes_on = off < 3.0 * std::mem::replace(&mut self.last_off, off);
        self.far_for = if goes_on && off > narrow(level.abs()) / 3.0 { self.far_for.saturating_add(1) } else { 0 };
        (self.far_for >= LASTING).then_some(value > level)
    }
}

impl Replicas {
    /// The shortest interval between samples (milliseconds): the detector's constants hold for it and longer ones.
    pub const EVERY: i64 = 60_000;
    /// A node is left out for so long after its start (milliseconds): it finds peers and fills its caches.
    pub const STARTS_FOR: i64 = 30 * 60_000;
    /// The state of one series (bytes), without its name.
    pub const SERIES_BYTES: usize = size_of::<Replica>();

    /// Takes the values of the healthy replicas at one moment. Returns the anomalies, each with the index of its value.
    pub fn observe(&mut self, at: i64, values: &[(&str, f64)]) -> Vec<(usize, Anomaly)> {
        let compared = values.len() >= FEWEST;
        let center = if compared { median(values.iter().map(|(_, value)| *value)) } else { 0.0 };
        let (mut anomalies, mut spread) = (Vec::new(), None);
        for (index, &(name, value)) in values.iter().enumerate() {
            let replica = match self.0.get_mut(name) {
                Some(replica) => replica,
                None => self.0.entry(name.to_owned()).or_default(),
            };
            if replica.compared != compared {
                if replica.detector.is_warm() && replica.skipped < REGROUP_AFTER {
                    replica.skipped += 1;
                    continue;
                }
                **replica = Replica { compared, ..Replica::default() };
            }
            replica.skipped = 0;
            let moved = replica.own.observe(value);
            let Some(anomaly) = replica.detector.observe(&Tuning::CHOSEN, at, value - center) else { continue };
            let expected = center + anomaly.expected;
            // A common surge also widens the distances between replicas.
            let spread = *spread.get_or_insert_with(|| median(values.iter().map(|(_, of)| (of - center).abs())));
            if !compared || (value - expected).abs() > (4.0 * spread).max(center.abs() / 4.0) {
                // It is no fault of this node if the others have changed.
                let has_moved = moved == Some(value > expected);
                anomalies.push((index, Anomaly { value, expected, lasts: anomaly.lasts && has_moved, ..anomaly }));
            } else if anomaly.is_new {
                replica.detector.withdraw_anomaly();
            }
        }
        anomalies
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.0.retain(|name, _| keep(name));
    }
}

impl Anomaly {
    /// Whether it is worth a notice: it lasts, and is a large change for the worse.
    pub fn alerts(&self, signal: Signal) -> bool {
        // Which direction is bad for a custom signal is not known.
        let is_worse =
            matches!(signal, Signal::Custom(_)) || (self.value < self.expected) == signal.is_worse_when_low();
        // Earlier spikes keep the score of any change low, and so does the end of a fall at 0.
        let is_vast = self.expected > 0.0 && !(self.expected / 4.0..=5.0 * self.expected).contains(&self.value);
        self.lasts && is_worse && self.score > if is_vast { 1.5 } else { 3.0 }
    }
}
