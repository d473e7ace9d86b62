//! Finds anomalies in one series, from past samples only and in constant memory.
//!
//! The memory of weeks compares four deviations with their envelopes: the largest ones so far, upwards and downwards.
//! Telemetry has heavy tails, so that multiples of a standard deviation would alert at every usual spike. An envelope
//! grows only slowly, so that one incident does not hide the next. The [short memory](super::jumps) finds what is small
//! beside the daily range, but sudden.

use serde::{Deserialize, Serialize};

use super::{
    jumps::Jumps,
    numbers::{HOUR, hour_of_day, hours, narrow},
};

/// The constants that are chosen by cross-validation: `make bench NAME=anomalies`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Tuning {
    /// The factors by which a deviation must exceed its envelope: one from the mean, and one from the daily profile.
    pub level_margin: f32,
    pub profile_margin: f32,
    /// An envelope is at least this multiple of the mean deviation.
    pub least_envelope: f32,
    pub memory_days: f32,
    /// A jump must exceed so many standard deviations, and this multiple of the largest jump of usual hours.
    pub least_jump: f32,
    pub jump_margin: f32,
}

impl Tuning {
    pub const CHOSEN: Self = Self {
        level_margin: 1.1,
        profile_margin: 1.25,
        least_envelope: 3.0,
        memory_days: 60.0,
        least_jump: 8.0,
        jump_margin: 2.75,
    };
}

/// Samples before the first anomaly.
pub(super) const WARM_UP: f32 = 48.0;
/// Envelopes take over new extremes at this interval (hours); at every sample they would follow any gradual failure.
const UPDATE_HOURS: f32 = 4.0;
/// The most that an envelope grows at once.
const GROWTH: f32 = 1.25;
/// An anomaly ends after this long without an anomalous sample.
const REST: i64 = 2 * HOUR;
/// An anomaly lasts if so many samples in a row are far off to one side.
pub(super) const LASTING: u8 = 10;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Anomaly {
    pub value: f64,
    pub expected: f64,
    /// Above 1: the deviation as a multiple of the largest one that counts as normal.
    pub score: f64,
    /// Whether it begins with this sample.
    pub is_new: bool,
    pub lasts: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Detector {
    /// The first value. All others are relative to it, so that large values with small changes keep their digits.
    pub(super) origin: f64,
    pub(super) last_at: i64,
    pub(super) rests_until: i64,
    pub(super) samples: f32,
    /// Hours of learning, in all and since the envelopes were updated.
    pub(super) age: f32,
    pub(super) since_update: f32,
    pub(super) mean: f32,
    /// Moving averages: of about 20 samples, and of about 3 distances from the profile.
    pub(super) recent: f32,
    pub(super) off_profile: f32,
    /// For each hour of the day: the usual value, and for how many hours it was observed.
    pub(super) profile: [(f32, f32); 24],
    /// Of the sample and of `recent` from the mean; of the sample from the profile, and of `off_profile`.
    pub(super) envelopes: [Envelope; 4],
    pub(super) jumps: Jumps,
    /// The side on which the last samples were far off, and their number.
    #[serde(skip)]
    pub(super) streak: (bool, u8),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Envelope {
    /// Upwards and downwards.
    largest: [f32; 2],
    pending: [f32; 2],
    mean_size: f32,
}

impl Detector {
    pub(super) fn is_warm(&self) -> bool {
        self.samples > WARM_UP
    }

    /// Learns from a sample at a Unix time in milliseconds. Returns an anomaly when it begins, and while it lasts.
    pub fn observe(&mut self, tuning: &Tuning, at: i64, value: f64) -> Option<Anomaly> {
        if self.samples == 0.0 {
            (self.origin, self.last_at) = (value, at);
        }
        let elapsed = narrow(hours(at.saturating_sub(self.last_at).clamp(0, HOUR)));
        (self.last_at, self.samples, self.age) = (at, self.samples + 1.0, self.age + elapsed);
        let (sample, hour) = (narrow(value - self.origin), hour_of_day(at));
        let usual = Some(self.profile[hour]).filter(|(_, observed)| *observed > 0.99).map(|(usual, _)| usual);
        let off_profile = usual.map_or(0.0, |usual| sample - usual);
        self.recent += (sample - self.recent) / self.samples.min(20.0);
        self.off_profile += (off_profile - self.off_profile) / self.samples.min(3.0);
        // Until then both are the mean of all samples, and a spike among the first would widen the envelope for weeks.
        let off_recently = if self.samples > 20.0 { self.recent - self.mean } else { 0.0 };
        let mut deviations = [sample - self.mean, off_recently, off_profile, self.off_profile];
        // A change by a thousandth is no anomaly, however constant the series was.
        let resolution = 1e-9 + 1e-3 * (narrow(self.origin) + self.mean).abs();
        let weight = (elapsed / 24.0 / tuning.memory_days).max(1.0 / self.samples);
        let long = self.score(tuning, &mut deviations, resolution, weight, usual.unwrap_or(self.mean));
        let short = self.jumps.observe(tuning, sample, resolution);
        // What an earlier spike has left in the average does not last.
        let lasting = long.0 * ((sample - long.1) / (self.recent - long.1)).abs().min(1.0);
        let lasts = self.extend_streak(tuning, sample - long.1) && lasting > 1.0;

        self.mean += deviations[0] * weight;
        let (level, observed) = &mut self.profile[hour];
        *observed = (*observed + elapsed).min(7.0);
        if elapsed > 0.0 {
            *level += usual.map_or(sample - *level, |_| deviations[2]) * elapsed / *observed;
        }
        self.update_envelopes(tuning, elapsed);

        let highest = if long.0 > short.0 { long } else { short };
        let (score, expected) = if lasts { (lasting, long.1) } else { highest };
        if score <= 1.0 {
            return None;
        }
        let is_new = at >= std::mem::replace(&mut self.rests_until, at.saturating_add(REST));
        let (expected, score) = (self.origin + f64::from(expected), f64::from(score.min(1000.0)));
        (is_new || lasts).then_some(Anomaly { value, expected, score, is_new, lasts })
    }

    /// Lets the next anomalous sample begin an anomaly, because the last one was not listed.
    pub(super) fn withdraw_anomaly(&mut self) {
        self.rests_until = 0;
    }

    /// The highest score, and the value that it expected. Clips the deviations, so that little is learned from outliers.
    fn score(
        &mut self,
        tuning: &Tuning,
        deviations: &mut [f32; 4],
        resolution: f32,
        weight: f32,
        usual: f32,
    ) -> (f32, f32) {
        let level = (tuning.level_margin, self.mean, self.is_warm());
        // The first day makes the profile, and the second shows how far days differ.
        let profile = (tuning.profile_margin, usual, self.is_warm() && self.age > 48.0);
        let mut highest = (0.0, self.mean);
        for ((envelope, deviation), (margin, expected, counts)) in
            self.envelopes.iter_mut().zip(deviations).zip([level, level, profile, profile])
        {
            let (direction, size) = (usize::from(*deviation < 0.0), deviation.abs());
            let normal = envelope.largest[direction]
                .max(envelope.largest[1 - direction] / 2.0)
                .max(tuning.least_envelope * envelope.mean_size);
            let score = size / ((normal + resolution) * margin);
            if !counts {
                envelope.largest[direction] = envelope.largest[direction].max(size);
            } else if score > highest.0 {
                highest = (score, expected);
            }
            let size = if counts && normal > 0.0 && self.age > 24.0 { size.min(normal * GROWTH) } else { size };
            envelope.pending[direction] = envelope.pending[direction].max(size);
            envelope.mean_size += (size - envelope.mean_size) * weight;
            *deviation = size.copysign(*deviation);
        }
        // A young series has not shown its range yet.
        (highest.0 / (1.0 + 24.0 / (self.age + 1.0)), highest.1)
    }

    /// Whether the samples have been far off for long. It counts samples, because an average stays high after one spike.
    fn extend_streak(&mut self, tuning: &Tuning, off: f32) -> bool {
        let [from_mean, _, from_profile, _] = self.envelopes.map(|envelope| envelope.mean_size);
        let usual = if self.age > 48.0 { from_mean.min(from_profile) } else { from_mean };
        let (side, before) = (off > 0.0, self.streak);
        let length = if side == before.0 { before.1.saturating_add(1) } else { 1 };
        self.streak = (side, if off.abs() > tuning.least_envelope * usual { length } else { 0 });
        self.streak.1 >= LASTING
    }

    fn update_envelopes(&mut self, tuning: &Tuning, elapsed: f32) {
        self.since_update += elapsed;
        if self.since_update < UPDATE_HOURS {
            return;
        }
        let kept = 1.0 - std::mem::take(&mut self.since_update) / 24.0 / tuning.memory_days;
        for Envelope { largest, pending, .. } in &mut self.envelopes {
            *largest = [0, 1].map(|direction| (largest[direction] * kept).max(pending[direction]));
            *pending = [0.0; 2];
        }
    }
}
