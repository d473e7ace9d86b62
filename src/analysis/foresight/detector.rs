//! Finds anomalies in one series, from past samples only and in constant memory.
//!
//! Eight deviations are computed from each sample. Each has an envelope: the largest deviation of the last weeks, upwards
//! and downwards. A sample is anomalous if it exceeds an envelope by a margin. Telemetry has heavy tails, so that multiples
//! of a standard deviation would alert at every usual spike. An envelope grows only slowly, so that one incident does not
//! hide the next. `docs/anomalies.md` says on which series the constants were chosen.

use serde::{Deserialize, Serialize};

use super::numbers::{HOUR, hour_of_day, hours, narrow};

/// How one kind of deviation is scored.
struct Kind {
    /// The factors by which it must exceed its envelope, upwards and downwards.
    margin: [f32; 2],
    /// The hours of learning before it counts.
    after: f32,
}

const KINDS: [Kind; 8] = [
    // From the long mean: of the sample, of the last few, and of the last twenty.
    Kind { margin: [1.16; 2], after: 0.0 },
    Kind { margin: [1.17; 2], after: 0.0 },
    Kind { margin: [1.1; 2], after: 0.0 },
    // From the preceding samples: as it is, and relative to the current noise.
    Kind { margin: [1.4; 2], after: 0.0 },
    Kind { margin: [1.35; 2], after: 0.0 },
    // From the usual value at this hour: of the sample, and of the last few.
    Kind { margin: [1.4; 2], after: 52.0 },
    Kind { margin: [1.38; 2], after: 52.0 },
    // Of the noise from the usual noise.
    Kind { margin: [1.08, 1.55], after: 0.0 },
];
/// Samples before the first alert.
const WARM_UP: f32 = 48.0;
/// Memory of the long means and of the envelopes (hours), and of the daily profile (days).
const MEAN_HOURS: f32 = 380.0;
const ENVELOPE_HOURS: f32 = 35.0 * 24.0;
const PROFILE_DAYS: f32 = 9.5;
/// Envelopes take over new extremes at this interval (hours); at every sample they would follow any gradual failure.
const UPDATE_HOURS: f32 = 3.5;
/// The most that an envelope grows at once, and the same while an anomaly lasts.
const GROWTH: (f32, f32) = (1.28, 1.06);
/// An anomaly ends after this long without an anomalous sample. Until then only a far higher score alerts again.
const REST: i64 = 4 * HOUR;
const FAR_HIGHER: f32 = 3.3;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Anomaly {
    pub value: f64,
    pub expected: f64,
    /// Above 1: the deviation as a multiple of the largest one that counts as normal.
    pub score: f64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Detector {
    /// The first value. All others are relative to it, so that large values with small changes keep their digits.
    origin: f64,
    last_at: i64,
    alerted_at: i64,
    rests_until: i64,
    alerted_score: f32,
    samples: f32,
    /// Hours of learning, in all and since the envelopes were updated.
    age: f32,
    since_update: f32,
    mean: f32,
    /// Moving averages over about 2, 4 and 20 samples.
    recent: [f32; 3],
    off_profile: f32,
    noise: f32,
    usual_noise: f32,
    /// For each hour of the day: the usual value, and for how many hours it was observed.
    profile: [(f32, f32); 24],
    envelopes: [Envelope; KINDS.len()],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Envelope {
    /// Upwards and downwards.
    largest: [f32; 2],
    pending: [f32; 2],
    mean_size: f32,
}

impl Detector {
    pub(super) fn is_warm(&self) -> bool {
        self.samples > WARM_UP
    }

    /// Learns from a sample at a Unix time in milliseconds. Returns the alert that it causes.
    pub fn observe(&mut self, at: i64, value: f64) -> Option<Anomaly> {
        if self.samples == 0.0 {
            (self.origin, self.last_at) = (value, at);
        }
        let elapsed = narrow(hours(at.saturating_sub(self.last_at).clamp(0, HOUR)));
        (self.last_at, self.samples, self.age) = (at, self.samples + 1.0, self.age + elapsed);
        let (sample, hour) = (narrow(value - self.origin), hour_of_day(at));
        let usual = Some(self.profile[hour]).filter(|(_, observed)| *observed > 0.99).map(|(usual, _)| usual);
        let baselines = [self.mean, self.recent[0], usual.unwrap_or(self.mean)];
        let mut deviations = self.deviations(sample, usual);
        let weight = (elapsed / MEAN_HOURS).max(1.0 / self.samples);
        let (score, kind) = self.score(&mut deviations, elapsed, weight);

        let [off_mean, .., off_profile, _, off_noise] = deviations;
        self.mean += off_mean * weight;
        self.usual_noise += off_noise * weight;
        let (level, observed) = &mut self.profile[hour];
        *observed = (*observed + elapsed).min(PROFILE_DAYS);
        if elapsed > 0.0 {
            *level += usual.map_or(sample - *level, |_| off_profile) * elapsed / *observed;
        }
        self.update_envelopes(elapsed);

        if score <= 1.0 {
            return None;
        }
        let is_new = at >= self.rests_until || score > self.alerted_score * FAR_HIGHER;
        self.rests_until = at.saturating_add(REST);
        is_new.then(|| {
            (self.alerted_at, self.alerted_score) = (at, score);
            let expected = match kind {
                0..=2 => baselines[0],
                3 | 4 => baselines[1],
                _ => baselines[2],
            };
            Anomaly { value, expected: self.origin + f64::from(expected), score: f64::from(score.min(1000.0)) }
        })
    }

    /// Lets the next anomalous sample alert, because the last alert was not sent.
    pub(super) fn withdraw_alert(&mut self) {
        self.alerted_score = 0.0;
    }

    /// In the order of [`KINDS`].
    fn deviations(&mut self, sample: f32, usual: Option<f32>) -> [f32; KINDS.len()] {
        let samples = self.samples;
        let follow = |average: &mut f32, value: f32, span: f32| *average += (value - *average) / span.min(samples);
        let jump = sample - self.recent[0];
        let relative = jump * (self.usual_noise / (self.noise + 0.3 * self.usual_noise + 1e-12));
        let off_profile = usual.map_or(0.0, |usual| sample - usual);
        for (average, span) in self.recent.iter_mut().zip([2.5, 3.7, 20.0]) {
            follow(average, sample, span);
        }
        follow(&mut self.off_profile, off_profile, 5.5);
        follow(&mut self.noise, jump.abs(), 26.0);
        let [now, few, twenty] = [sample, self.recent[1], self.recent[2]].map(|level| level - self.mean);
        [now, few, twenty, jump, relative, off_profile, self.off_profile, self.noise - self.usual_noise]
    }

    /// The score, and the kind with the highest one. Clips the deviations, so that little is learned from outliers.
    fn score(&mut self, deviations: &mut [f32; KINDS.len()], elapsed: f32, weight: f32) -> (f32, usize) {
        let lasts = self.last_at < self.rests_until && self.last_at - self.alerted_at > HOUR;
        let growth = if lasts { GROWTH.1 } else { GROWTH.0 };
        // A change by a thousandth is no anomaly, however constant the series was.
        let resolution = 1e-9 + 1e-3 * (narrow(self.origin) + self.mean).abs();
        // Sparse samples have shown less of what is normal.
        let least = 3.35 + 0.85 * elapsed;
        let (warm, mut highest, mut second) = (self.is_warm(), (0.0_f32, 0), 0.0_f32);
        for (index, (envelope, deviation)) in self.envelopes.iter_mut().zip(deviations).enumerate() {
            let (kind, direction, size) = (&KINDS[index], usize::from(*deviation < 0.0), deviation.abs());
            let normal = envelope.largest[direction]
                .max(0.27 * envelope.largest[1 - direction])
                .max(least * envelope.mean_size);
            let counts = warm && self.age > kind.after;
            if counts {
                let score = size / ((normal + resolution) * kind.margin[direction]);
                second = second.max(score.min(highest.0));
                if score > highest.0 {
                    highest = (score, index);
                }
            } else {
                envelope.largest[direction] = envelope.largest[direction].max(size);
            }
            let bound = if counts && normal > 0.0 && self.age > 24.0 { normal } else { f32::INFINITY };
            envelope.pending[direction] = envelope.pending[direction].max(size.min(bound * growth));
            *deviation = size.min(2.1 * bound).copysign(*deviation);
            envelope.mean_size += (deviation.abs() - envelope.mean_size) * weight;
        }
        // Two kinds that agree count more, and a young series has not shown its range yet.
        ((highest.0 * 5.0 + second) / 6.0 / (1.0 + 19.0 / (self.age + 1.0)), highest.1)
    }

    fn update_envelopes(&mut self, elapsed: f32) {
        self.since_update += elapsed;
        if self.since_update < UPDATE_HOURS {
            return;
        }
        let kept = 1.0 - std::mem::take(&mut self.since_update) / ENVELOPE_HOURS;
        for Envelope { largest, pending, .. } in &mut self.envelopes {
            *largest = [0, 1].map(|direction| (largest[direction] * kept).max(pending[direction]));
            *pending = [0.0; 2];
        }
    }
}
