//! A daily and weekly profile with a drift, from hourly means. Its range is the error that the same method has made on this series.

use super::numbers::{Prediction, float, median, quantile, whole};

/// The hours ahead at which past errors are measured.
const HORIZONS: [usize; 4] = [1, 6, 24, 48];
const WEEK: usize = 168;
const PROFILE_DAYS: usize = 7;
/// Past errors overlap in time, so that their 95th percentile is too small for the future.
const WIDENING: f64 = 1.15;

#[derive(Clone, Debug, PartialEq)]
pub struct Seasonal {
    /// The hours of the next week, without the drift.
    profile: [f64; WEEK],
    /// Per hour.
    pub(super) drift: f64,
    offset: Offset,
    errors: [f64; HORIZONS.len()],
}

/// How far the last hour and the last day were from the profile.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Offset {
    hour: f64,
    day: f64,
}

impl Offset {
    /// What accumulates stays where it is; anything else returns to its profile.
    fn after(self, hours: f64, drift: f64) -> f64 {
        let day = if drift == 0.0 { self.day * (-hours / 36.0).exp() } else { self.day };
        day + (self.hour - day) * (-hours / 5.0).exp()
    }
}

impl Seasonal {
    /// The hours that it needs, and the most that it uses.
    pub const FEWEST: usize = 4 * 24;
    pub const MOST: usize = 14 * 24;

    /// `hourly`: consecutive hours, oldest first.
    pub fn fit(hourly: &[f64]) -> Option<Self> {
        if hourly.len() < Self::FEWEST {
            return None;
        }
        let mut values = hourly[hourly.len().saturating_sub(Self::MOST)..].to_vec();
        let (last, drift) = (values.len() - 1, drift(&values));
        if drift != 0.0 {
            remove_reset(&mut values);
        }
        for (hour, value) in values.iter_mut().enumerate() {
            *value += drift * float(last - hour);
        }
        // For each hour, the median of itself and of the same hour on the days before.
        let usual: Vec<_> = (0..=last)
            .map(|hour| median(values[..=hour].iter().rev().step_by(24).take(PROFILE_DAYS).copied()))
            .collect();
        let offset = |origin: usize| {
            let off = |hour: usize| values[hour] - usual[hour];
            Offset { hour: off(origin), day: median((origin - 11..=origin).map(off)) }
        };
        let profile = |origin: usize, ahead: usize| {
            let last_day = origin - 23 + (ahead - 1) % 24;
            let (usual, recent) = (usual[last_day], values[last_day]);
            let last_week = (origin + ahead).checked_sub(WEEK).map_or(usual, |hour| values[hour]);
            // The last day knows a new level, the last week knows weekends, and the median ignores incidents.
            (usual + recent + last_week) / 3.0
        };
        let origins: Vec<_> = (36..last).map(|origin| (origin, offset(origin))).collect();
        let errors = HORIZONS.map(|ahead| {
            let errors = origins.iter().filter_map(|(origin, offset)| {
                Some(
                    (values.get(origin + ahead)? - profile(*origin, ahead) - offset.after(float(ahead), drift))
                        .abs(),
                )
            });
            WIDENING * quantile(&mut errors.collect::<Vec<_>>(), 0.95)
        });
        Some(Self {
            profile: std::array::from_fn(|hour| profile(last, hour + 1)),
            drift,
            offset: offset(last),
            errors,
        })
    }

    /// No value that is predicted for so many hours is higher.
    pub(super) fn highest_until(&self, ahead: f64) -> f64 {
        let offset = self.offset.hour.abs() + 2.0 * self.offset.day.abs();
        self.profile.iter().copied().fold(f64::MIN, f64::max) + offset + (self.drift * ahead).max(0.0)
    }

    /// The value so many hours after the last one, and half the width of its 95 % range.
    pub fn predict(&self, ahead: f64) -> Prediction {
        let hour = usize::try_from((whole(ahead) - 1).rem_euclid(168)).unwrap_or(0);
        let error = match HORIZONS.iter().position(|horizon| ahead <= float(*horizon)) {
            Some(0) => self.errors[0],
            Some(next) => {
                let (from, to) = (float(HORIZONS[next - 1]), float(HORIZONS[next]));
                self.errors[next - 1] + (self.errors[next] - self.errors[next - 1]) * (ahead - from) / (to - from)
            }
            // Between a random walk and a wrong drift.
            None => self.errors[3] * (ahead / 48.0).powf(0.75),
        };
        (self.profile[hour] + self.drift * ahead + self.offset.after(ahead, self.drift), error)
    }
}

/// Per hour; 0 unless the series has moved in one direction on nearly all of the last days.
fn drift(values: &[f64]) -> f64 {
    let mut changes: Vec<_> =
        values.windows(25).rev().take(PROFILE_DAYS * 24).map(|day| (day[24] - day[0]) / 24.0).collect();
    // One reset affects a seventh of them.
    let [low, middle, high] = [0.16, 0.5, 0.84].map(|share| quantile(&mut changes, share));
    if low * high > 0.0 { middle } else { 0.0 }
}

/// Shifts the values before a pruning or a top-up by its size. One that recurs is part of the profile.
fn remove_reset(values: &mut [f64]) {
    // Over two hours, because the hour of a reset has a mean in between.
    let jumps: Vec<_> = values.windows(3).map(|hours| hours[2] - hours[0]).collect();
    let Some((at, jump)) = jumps.iter().enumerate().max_by(|a, b| a.1.abs().total_cmp(&b.1.abs())) else { return };
    if jumps.iter().enumerate().all(|(other, size)| other.abs_diff(at) < 2 || 4.0 * size.abs() < jump.abs()) {
        for value in &mut values[..=at] {
            *value += jump;
        }
        values[at + 1] = values[at];
    }
}
