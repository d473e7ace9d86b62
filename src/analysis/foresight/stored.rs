//! The learned state of a policy as bytes: one for the format, then `postcard`.

use std::collections::BTreeMap;

use mainstay_core::{
    policy::Limit,
    signal::{Arrival, Signal},
};
use serde::Deserialize;

use super::{
    Detector, Forecaster, Replicas,
    detector::Envelope,
    history::History,
    learned::{Learned, Pod, Series},
    replicas::Replica,
};

/// Every change of a serialized type needs a new one, and a migration.
const FORMAT: u8 = 2;

pub(super) fn write(learned: &Learned) -> Option<Vec<u8>> {
    let mut bytes = vec![FORMAT];
    postcard::to_extend(learned, &mut bytes).ok()?;
    Some(bytes)
}

pub(super) fn read(saved: &[u8]) -> Option<Learned> {
    match saved.split_first()? {
        (1, bytes) => postcard::from_bytes::<LearnedV1>(bytes).ok().map(LearnedV1::migrate),
        (&FORMAT, bytes) => postcard::from_bytes(bytes).ok(),
        _ => None,
    }
}

#[derive(Deserialize)]
struct LearnedV1 {
    pods: BTreeMap<String, (String, i64, Vec<SeriesV1>)>,
    signals: BTreeMap<Signal, BTreeMap<String, (DetectorV1, bool, u8)>>,
}

#[derive(Deserialize)]
struct SeriesV1 {
    of: (Signal, Limit),
    hourly: Vec<f32>,
    hour: i64,
    partial: (f64, f64),
    recent: [Vec<(i64, f32)>; 2],
    last: Option<(Arrival, i64)>,
    urgent: bool,
}

#[derive(Deserialize)]
struct DetectorV1 {
    origin: f64,
    last_at: i64,
    _alerted_at: i64,
    rests_until: i64,
    _alerted_score: f32,
    samples: f32,
    age: f32,
    since_update: f32,
    mean: f32,
    recent: [f32; 3],
    off_profile: f32,
    _noise: [f32; 2],
    profile: [(f32, f32); 24],
    envelopes: [Envelope; 8],
}

impl LearnedV1 {
    fn migrate(self) -> Learned {
        let series = |SeriesV1 { of, hourly, hour, partial, recent, last, urgent }| {
            let forecaster = Forecaster(History { hourly, hour, partial, recent, ..History::default() });
            Series { of, forecaster, last, urgent }
        };
        let pods = self.pods.into_iter().map(|(name, (uid, seen_at, all))| {
            (name, Pod { uid, seen_at, series: all.into_iter().map(series).collect() })
        });
        let replica = |(name, (detector, compared, skipped)): (String, (DetectorV1, bool, u8))| {
            (name, Box::new(Replica { detector: detector.migrate(), compared, skipped, ..Replica::default() }))
        };
        let signals = self
            .signals
            .into_iter()
            .map(|(signal, all)| (signal, Replicas(all.into_iter().map(replica).collect())));
        Learned { pods: pods.collect(), signals: signals.collect(), ..Learned::default() }
    }
}

impl DetectorV1 {
    /// The short memory takes the place of the other envelopes, and is ready after 48 samples.
    fn migrate(self) -> Detector {
        let Self { origin, last_at, rests_until, samples, age, since_update, mean, off_profile, profile, .. } =
            self;
        Detector {
            origin,
            last_at,
            rests_until,
            samples,
            age,
            since_update,
            mean,
            recent: self.recent[2],
            off_profile,
            profile,
            envelopes: [0, 2, 5, 6].map(|kind| self.envelopes[kind]),
            ..Detector::default()
        }
    }
}
