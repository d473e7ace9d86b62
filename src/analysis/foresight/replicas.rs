//! One signal of all replicas. From three replicas on, each detector sees the distance from their median: what happens to
//! all of them at once is no fault of a node.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Anomaly, Detector, numbers::median};

const FEWEST: usize = 3;
/// A series starts over after so many samples with too few replicas for its comparison, or with enough for a first one.
const REGROUP_AFTER: u8 = 60;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Replicas(BTreeMap<String, Box<Series>>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Series {
    detector: Detector,
    compared: bool,
    skipped: u8,
}

impl Replicas {
    /// The shortest interval between samples (milliseconds): the detector's constants hold for it and longer ones.
    pub const EVERY: i64 = 60_000;
    /// The state of one series (bytes), without its name.
    pub const SERIES_BYTES: usize = size_of::<Series>();

    /// Takes the values of the healthy replicas at one moment. Returns the alerts, each with the index of its value.
    pub fn observe(&mut self, at: i64, values: &[(&str, f64)]) -> Vec<(usize, Anomaly)> {
        let compared = values.len() >= FEWEST;
        let center = if compared { median(values.iter().map(|(_, value)| *value)) } else { 0.0 };
        let (mut alerts, mut spread) = (Vec::new(), None);
        for (index, &(name, value)) in values.iter().enumerate() {
            let series = match self.0.get_mut(name) {
                Some(series) => series,
                None => self.0.entry(name.to_owned()).or_default(),
            };
            if series.compared != compared {
                if series.detector.is_warm() && series.skipped < REGROUP_AFTER {
                    series.skipped += 1;
                    continue;
                }
                **series = Series { compared, ..Series::default() };
            }
            series.skipped = 0;
            let Some(anomaly) = series.detector.observe(at, value - center) else { continue };
            let expected = center + anomaly.expected;
            // A common surge also widens the distances between replicas.
            let spread = *spread.get_or_insert_with(|| median(values.iter().map(|(_, of)| (of - center).abs())));
            if compared && (value - expected).abs() <= (4.0 * spread).max(center.abs() / 4.0) {
                series.detector.withdraw_alert();
            } else {
                alerts.push((index, Anomaly { value, expected, ..anomaly }));
            }
        }
        alerts
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.0.retain(|name, _| keep(name));
    }
}
