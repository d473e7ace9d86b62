//! When one series reaches a limit.
//!
//! Lines are fitted to the recent samples at three resolutions, and the narrowest forecast counts. A window that
//! contains a pruning or a top-up has a wide range, so in effect only the samples since then count. A longer history
//! adds a daily and weekly profile, a mean rate for what is used in bursts, and the trend of the peaks of what swings.
//!
//! A rise like one that was undone before has no forecast until it has clearly passed that peak. A very young rise, or
//! one in a young series, may be the first of a swing: it has none until it has covered half of the way to the limit.

use mainstay_core::signal::Arrival;
use serde::{Deserialize, Serialize};

use super::{
    Goal,
    history::{BLOCKS_A_DAY, History},
    numbers::{HOUR, Prediction, float, hours, median, whole},
    swings::Swing,
    trend::Trend,
};

/// Nothing is forecast further ahead (hours).
const FURTHEST: f64 = 60.0 * 24.0;
/// A forecast is withheld if its latest time is more than this multiple of its earliest.
const WIDEST: f64 = 3.0;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Forecaster(pub(super) History);

/// One sample and its past. Times are hours.
struct Moment<'a> {
    goal: &'a Goal,
    history: &'a History,
    at: i64,
    distance: f64,
}

impl Forecaster {
    /// Takes a sample at a Unix time in milliseconds. `None`: the limit is too far away, the range is too wide, or the
    /// series has turned back from here before.
    pub fn observe(&mut self, goal: &Goal, at: i64, value: f64) -> Option<Arrival> {
        let distance = (value - float(goal.limit.reaches) / 1e6) * if goal.limit.falling { -1.0 } else { 1.0 };
        self.0.record(goal.step(), at, distance);
        if distance >= 0.0 {
            return Some(Arrival::default());
        }
        let moment = Moment { goal, history: &self.0, at, distance };
        let of_level = moment.by_trend().or_else(|| moment.by_season()).or_else(|| moment.by_bursts());
        of_level
            .into_iter()
            .chain(moment.by_peaks())
            .chain(moment.by_last_swings())
            .min_by_key(|arrival| arrival.expected)
    }

    /// Whether the newest sample is no further from the limit than the one 60 steps before.
    pub(super) fn approaches(&self) -> bool {
        self.0.recent[0].first().zip(self.0.recent[0].last()).is_some_and(|(first, last)| last.1 >= first.1)
    }
}

impl Moment<'_> {
    fn warning(&self) -> f64 {
        hours(self.goal.limit.within.cast_signed())
    }

    /// How far ahead a rise of `span` hours is extended.
    fn reach(&self, span: f64) -> f64 {
        let (age, warning) = (float(self.history.hourly.len() + 1), self.warning());
        if !self.goal.may_swing() || (age > warning && span >= warning / 12.0) {
            return (span * self.goal.reach).min(FURTHEST);
        }
        // It may be the first rise of a swing. Before a day has passed, even the routine of the day is unknown.
        span.min(if age <= (warning / 2.0).min(24.0) { age / 2.0 } else { FURTHEST })
    }

    /// The forecast for a rise in the last `span` hours, unless such a rise was undone before.
    fn unless_usual(&self, rise: f64, span: f64, forecast: impl FnOnce() -> Option<Arrival>) -> Option<Arrival> {
        let swings = self.goal.may_swing().then(|| self.history.swings()).into_iter().flatten();
        let like_this = swings.filter(|swing| swing.explains(rise, span, self.distance));
        let (shortest, count) =
            like_this.fold((f64::MAX, 0), |(least, count), of| (of.duration.min(least), count + 1));
        match count {
            0 => forecast(),
            _ if shortest <= float(count.min(2)) * self.warning() => None,
            // So rare a turn may be the work of a person, who still needs a warning.
            _ => forecast().filter(|arrival| {
                !(self.goal.limit.within / 3..=self.goal.limit.clears_beyond()).contains(&arrival.expected)
            }),
        }
    }

    /// The narrowest forecast of all windows.
    fn by_trend(&self) -> Option<Arrival> {
        let (distance, tracks) = (self.distance, self.history.tracks(self.at));
        let windows = tracks
            .iter()
            .flat_map(|points| Trend::WINDOWS.map(|length| points.get(points.len().checked_sub(length)?..)));
        // Most series hardly move, and need no fit.
        let approaching =
            windows.flatten().filter(|points| 2.0 * self.goal.reach * (distance - points[0].1) > -distance);
        let forecast = |trend: Trend| {
            let (expected, error) = trend.predict(0.0);
            // One sample is noisier than the hourly means that the error may come from.
            let jitter = || median(tracks[0].windows(2).map(|pair| (pair[1].1 - pair[0].1).abs()));
            let beyond = (distance - expected).abs() - 2.0 * error + distance / 20.0;
            let fits = beyond <= 0.0 || (tracks[0].len() > 10 && beyond <= 4.0 * jitter());
            (fits && trend.slope > 0.0).then(|| self.arrive_by(&trend))?
        };
        narrowest(approaching.filter_map(|points| {
            self.unless_usual(distance - points[0].1, -points[0].0, || forecast(Trend::fit(points)))
        }))
    }

    fn by_season(&self) -> Option<Arrival> {
        let (seasonal, age) = (self.history.seasonal()?, self.history.age(self.at));
        if seasonal.highest_until(age + FURTHEST) < 0.0 {
            return None;
        }
        // After a reset the model is outdated until it has seen the new level.
        let (expected, error) = seasonal.predict(age);
        let shift = (self.distance - expected + error).min(0.0);
        let days = 4.0 * 24.0;
        self.unless_usual(seasonal.drift * days, days, || {
            self.find_arrival(FURTHEST, 0.0, |ahead| {
                let (value, error) = seasonal.predict(age + ahead);
                (value + shift, error)
            })
        })
    }

    fn by_bursts(&self) -> Option<Arrival> {
        // Its range cannot become narrow before the warning is due.
        let due = hours(self.goal.limit.clears_beyond().cast_signed());
        let windows = self.history.bursts().iter().filter(|(first, _)| self.distance > *first);
        narrowest(windows.filter_map(|(first, bursts)| {
            self.unless_usual(self.distance - first, bursts.span, || {
                self.find_arrival(self.reach(bursts.span), due, |ahead| {
                    let (change, error) = bursts.predict(ahead);
                    (self.distance + change, error)
                })
            })
        }))
    }

    /// What swings and grows reaches its limit with a peak.
    fn by_peaks(&self) -> Option<Arrival> {
        let before = self.history.hourly.iter().rev().skip(24).take(48).copied().reduce(f32::min)?;
        if !self.goal.may_swing() || self.distance < f64::from(before) || self.history.swings().nth(2).is_none() {
            return None;
        }
        narrowest([BLOCKS_A_DAY, 2 * BLOCKS_A_DAY].into_iter().filter_map(|blocks| {
            let trend = Trend::fit(&self.history.peaks(blocks, Trend::PARTS)?);
            self.unless_usual(trend.slope * trend.span, trend.span, || self.arrive_by(&trend))
        }))
    }

    /// For swings that are too rare for daily peaks, and for growth that is too young for them.
    fn by_last_swings(&self) -> Option<Arrival> {
        let swings = self.goal.may_swing().then(|| self.history.long_swings())?;
        let kinds = swings.last().into_iter().chain(Swing::find_largest(swings));
        let found = kinds.filter_map(|kind| kind.extend(swings, self.goal.reach / 2.0));
        let (ahead, period) = found.min_by(|a, b| a.0.total_cmp(&b.0))?;
        // The limit is reached on the way to that peak, or to the next.
        let ahead = ahead - self.history.age(self.at);
        let [earliest, expected, latest] = [ahead - period, ahead, ahead + period]
            .map(|at| whole(at.max(1.0 / 60.0) * float(HOUR)).unsigned_abs());
        Some(Arrival { earliest, expected, latest })
    }

    fn arrive_by(&self, trend: &Trend) -> Option<Arrival> {
        let furthest = self.reach(trend.span);
        // Most trends end here, before the search.
        (trend.predict(furthest).0 >= 0.0)
            .then(|| self.find_arrival(furthest, 0.0, |ahead| trend.predict(ahead)))?
    }

    /// When a prediction and the two ends of its range first reach 0, if the former does within `furthest` hours. Within
    /// `due` hours its range may have any width.
    fn find_arrival(&self, furthest: f64, due: f64, predict: impl Fn(f64) -> Prediction) -> Option<Arrival> {
        // Close to the limit, noise brings the earliest time near 0. The warning must not end for that.
        let (imminent, due) = if self.goal.alerts { (self.warning() / 8.0, due) } else { (0.0, 0.0) };
        let (mut ahead, mut earliest, mut expected) = (0.0_f64, None, None);
        loop {
            let before = ahead;
            // Steps of 4 %, and of at least a second.
            ahead += (0.04 * before).max(1.0 / 3600.0);
            let (value, error) = predict(ahead);
            earliest = earliest.or((value + error >= 0.0).then_some(before));
            expected = expected.or((value >= 0.0).then_some(ahead));
            // Within ten minutes no range is too wide to act on.
            let is_wide = earliest.is_some_and(|earliest| ahead > imminent.max(WIDEST * earliest + 1.0 / 6.0));
            if (is_wide && expected.unwrap_or(ahead) > due) || (expected.is_none() && ahead > furthest) {
                return None;
            }
            if value - error >= 0.0 || (is_wide && ahead > FURTHEST) {
                let [earliest, expected, latest] =
                    [earliest?, expected?, ahead].map(|at| whole(at * float(HOUR)).unsigned_abs());
                return Some(Arrival { earliest, expected, latest });
            }
        }
    }
}

fn narrowest(arrivals: impl Iterator<Item = Arrival>) -> Option<Arrival> {
    arrivals.min_by_key(|arrival| 1000 * arrival.latest / arrival.earliest.max(1))
}
