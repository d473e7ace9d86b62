//! When one series reaches a limit. It keeps the distance to the limit, negative until then, at three resolutions.

use mainstay_core::signal::Arrival;
use serde::{Deserialize, Serialize};

use super::{
    Goal, Seasonal,
    numbers::{HOUR, Prediction, float, hours, median, narrow, whole},
    trend::Trend,
};

/// Nothing is forecast further ahead (hours).
const FURTHEST: f64 = 60.0 * 24.0;
/// A forecast is withheld if its latest time is more than this multiple of its earliest.
const WIDEST: f64 = 3.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Forecaster {
    /// Means of the hours before `hour`.
    hourly: Vec<f32>,
    hour: i64,
    /// Sum and number of the samples in that hour.
    partial: (f64, f64),
    /// Samples at the goal's step, and at ten times that.
    recent: [Vec<(i64, f32)>; 2],
    #[serde(skip)]
    seasonal: Option<Box<Seasonal>>,
}

impl Forecaster {
    /// Takes a sample at a Unix time in milliseconds. `None`: the limit is too far away, or the range is too wide.
    pub fn observe(&mut self, goal: &Goal, at: i64, value: f64) -> Option<Arrival> {
        let distance = (value - float(goal.limit.reaches) / 1e6) * if goal.limit.falling { -1.0 } else { 1.0 };
        self.record(goal.step(), at, distance);
        if distance >= 0.0 {
            return Some(Arrival::default());
        }
        // The mean of the last complete hour belongs to its middle.
        let age = hours(at - self.hour * HOUR) + 0.5;
        self.by_trend(goal, at, age, distance).or_else(|| {
            let seasonal = self.seasonal.as_ref()?;
            // After a reset the model is outdated until it has seen the new level.
            let (expected, error) = seasonal.predict(age);
            let shift = (distance - expected + error).min(0.0);
            arrival(goal, FURTHEST, |ahead| {
                let (value, error) = seasonal.predict(age + ahead);
                (value + shift, error)
            })
        })
    }

    fn record(&mut self, step: i64, at: i64, distance: f64) {
        let hour = at.div_euclid(HOUR);
        if !(0..=24).contains(&(hour - self.hour)) {
            *self = Self { hour, ..Self::default() };
        }
        if hour > self.hour && self.partial.1 > 0.0 {
            let (mean, missing) = (self.partial.0 / self.partial.1, hour - self.hour);
            self.hourly
                .extend((0..missing).map(|gap| narrow(mean + (distance - mean) * float(gap) / float(missing))));
            self.hourly.drain(..self.hourly.len().saturating_sub(Seasonal::MOST));
            (self.partial, self.seasonal) = ((0.0, 0.0), None);
        }
        (self.hour, self.partial) = (hour, (self.partial.0 + distance, self.partial.1 + 1.0));
        if self.seasonal.is_none() && self.hourly.len() >= Seasonal::FEWEST {
            self.seasonal =
                Seasonal::fit(&self.hourly.iter().copied().map(f64::from).collect::<Vec<_>>()).map(Box::new);
        }
        for (samples, step) in self.recent.iter_mut().zip([step, 10 * step]) {
            if samples.last().is_none_or(|(last, _)| at / step > last / step) {
                samples.drain(..samples.len().saturating_sub(Trend::WINDOWS[0] - 1));
                samples.push((at, narrow(distance)));
            }
        }
    }

    /// The narrowest forecast of all windows.
    fn by_trend(&self, goal: &Goal, at: i64, age: f64, distance: f64) -> Option<Arrival> {
        let [fine, coarse] = self.recent.each_ref().map(|samples| {
            samples.iter().map(|(then, value)| (hours(then - at), f64::from(*value))).collect::<Vec<_>>()
        });
        let hourly = self.hourly.iter().rev().take(Trend::WINDOWS[0]).enumerate().rev();
        let tracks = [fine, coarse, hourly.map(|(back, value)| (-age - float(back), f64::from(*value))).collect()];
        // A rise that recurs every day also ends every day.
        let usual = self.seasonal.as_ref().map_or(0.0, |seasonal| 1.5 * seasonal.daily_rise);
        let windows = tracks
            .iter()
            .flat_map(|points| Trend::WINDOWS.map(|length| points.get(points.len().checked_sub(length)?..)));
        // Most series hardly move, and need no fit.
        let approaching =
            windows.flatten().filter(|points| 2.0 * goal.reach * (distance - points[0].1) > -distance);
        let arrivals = approaching.map(Trend::fit).filter(|trend| trend.slope > usual).filter_map(|trend| {
            let (expected, error) = trend.predict(0.0);
            // One sample is noisier than the hourly means that the error may come from.
            let jitter = || median(tracks[0].windows(2).map(|pair| (pair[1].1 - pair[0].1).abs()));
            let beyond = (distance - expected).abs() - 2.0 * error + distance / 20.0;
            let fits = beyond <= 0.0 || (tracks[0].len() > 10 && beyond <= 4.0 * jitter());
            fits.then(|| arrival(goal, (goal.reach * trend.span).min(FURTHEST), |ahead| trend.predict(ahead)))?
        });
        arrivals.min_by_key(|arrival| 1000 * arrival.latest / arrival.earliest.max(1))
    }
}

/// When a prediction and the two ends of its range first reach 0, if the former does within `furthest` hours.
fn arrival(goal: &Goal, furthest: f64, predict: impl Fn(f64) -> Prediction) -> Option<Arrival> {
    // Close to the limit, noise brings the earliest time near 0. The warning must not end for that.
    let imminent = if goal.alerts { hours(goal.limit.within.cast_signed()) / 8.0 } else { 0.0 };
    let (mut ahead, mut earliest, mut expected) = (0.0_f64, None, None);
    loop {
        let before = ahead;
        // Steps of 4 %, and of at least a second.
        ahead += (0.04 * before).max(1.0 / 3600.0);
        let (value, error) = predict(ahead);
        earliest = earliest.or((value + error >= 0.0).then_some(before));
        expected = expected.or((value >= 0.0).then_some(ahead));
        // Within ten minutes no range is too wide to act on.
        if earliest.is_some_and(|earliest| ahead > imminent.max(WIDEST * earliest + 1.0 / 6.0))
            || (expected.is_none() && ahead > furthest)
        {
            return None;
        }
        if value - error >= 0.0 {
            let [earliest, expected, latest] =
                [earliest?, expected?, ahead].map(|at| whole(at * float(HOUR)).unsigned_abs());
            return Some(Arrival { earliest, expected, latest });
        }
    }
}
