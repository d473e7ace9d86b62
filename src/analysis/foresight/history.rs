//! The past of one series that is forecast: its distances to the limit, negative until then, at three resolutions.

use std::cell::OnceCell;

use serde::{Deserialize, Serialize};

use super::{
    Seasonal,
    bursts::Bursts,
    numbers::{HOUR, float, hours, narrow},
    swings::Swing,
    trend::Trend,
};

/// The hours for which one highest sample is kept.
const BLOCK: i64 = 4;
pub(super) const BLOCKS_A_DAY: usize = 6;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct History {
    /// Means of the hours before `hour`.
    pub hourly: Vec<f32>,
    pub hour: i64,
    /// Sum and number of the samples in that hour.
    pub partial: (f64, f64),
    /// Samples at the goal's step, and at ten times that.
    pub recent: [Vec<(i64, f32)>; 2],
    /// The highest sample of each block, up to that of `hour`.
    pub highest: Vec<f32>,
    #[serde(skip)]
    pub models: Box<Models>,
}

/// What follows from the history, computed when it is first needed.
#[derive(Clone, Debug, Default)]
pub(super) struct Models {
    seasonal: OnceCell<Option<Box<Seasonal>>>,
    bursts: OnceCell<Vec<(f64, Bursts)>>,
    long_swings: OnceCell<Vec<Swing>>,
    short_swings: OnceCell<Vec<Swing>>,
}

impl History {
    pub fn record(&mut self, step: i64, at: i64, distance: f64) {
        let hour = at.div_euclid(HOUR);
        if !(0..=24).contains(&(hour - self.hour)) {
            *self = Self { hour, ..Self::default() };
        }
        if hour > self.hour && self.partial.1 > 0.0 {
            let (mean, missing) = (self.partial.0 / self.partial.1, hour - self.hour);
            self.hourly
                .extend((0..missing).map(|gap| narrow(mean + (distance - mean) * float(gap) / float(missing))));
            self.hourly.drain(..self.hourly.len().saturating_sub(Seasonal::MOST));
            self.highest.extend((self.hour.div_euclid(BLOCK)..hour.div_euclid(BLOCK)).map(|_| narrow(distance)));
            self.highest.drain(..self.highest.len().saturating_sub(Seasonal::MOST / 24 * BLOCKS_A_DAY + 1));
            (self.partial, *self.models) = ((0.0, 0.0), Models::default());
        }
        (self.hour, self.partial) = (hour, (self.partial.0 + distance, self.partial.1 + 1.0));
        let highest = self.highest.pop().map_or(narrow(distance), |before| before.max(narrow(distance)));
        self.highest.push(highest);
        let coarse = self.recent[1].last().copied();
        for (samples, step) in self.recent.iter_mut().zip([step, 10 * step]) {
            if samples.last().is_none_or(|(last, _)| at / step > last / step) {
                samples.drain(..samples.len().saturating_sub(Trend::WINDOWS[0] - 1));
                samples.push((at, narrow(distance)));
            }
        }
        if coarse != self.recent[1].last().copied() {
            self.models.short_swings.take();
        }
    }

    /// The hours since the middle of the last complete hour, to which its mean belongs.
    pub fn age(&self, at: i64) -> f64 {
        hours(at - self.hour * HOUR) + 0.5
    }

    /// The newest points of each resolution, oldest first. Times are hours, and `at` is 0.
    pub fn tracks(&self, at: i64) -> [Vec<(f64, f64)>; 3] {
        let [fine, coarse] = self.recent.each_ref().map(|samples| {
            samples.iter().map(|(then, value)| (hours(then - at), f64::from(*value))).collect::<Vec<_>>()
        });
        let (age, hourly) = (self.age(at), self.hourly.iter().rev().take(Trend::WINDOWS[0]).enumerate().rev());
        [fine, coarse, hourly.map(|(back, value)| (-age - float(back), f64::from(*value))).collect()]
    }

    /// The highest point in each of the last `count` periods of so many blocks, as a track.
    pub fn peaks(&self, blocks: usize, count: usize) -> Option<Vec<(f64, f64)>> {
        let points = self.highest.iter().rev().take(blocks * count).enumerate().rev();
        let points: Vec<_> =
            points.map(|(back, value)| (-float(back) * float(BLOCK), f64::from(*value))).collect();
        let peak = |period: &[(f64, f64)]| period.iter().copied().max_by(|a, b| a.1.total_cmp(&b.1));
        (points.len() == blocks * count).then(|| points.chunks(blocks).filter_map(peak).collect())
    }

    pub fn seasonal(&self) -> Option<&Seasonal> {
        self.models.seasonal.get_or_init(|| Seasonal::fit(&self.means()).map(Box::new)).as_deref()
    }

    /// The windows that rise, each with its first value.
    pub fn bursts(&self) -> &[(f64, Bursts)] {
        self.models.bursts.get_or_init(|| {
            let means = self.means();
            let windows = Bursts::WINDOWS.map(|length| means.get(means.len().checked_sub(length + 1)?..));
            windows.into_iter().flatten().filter_map(|hours| Some((hours[0], Bursts::fit(hours)?))).collect()
        })
    }

    /// Those of the hourly means, oldest first.
    pub fn long_swings(&self) -> &[Swing] {
        self.models.long_swings.get_or_init(|| {
            // A mean hides the peak, which may also lie in the next hour.
            let highest = |index: usize| {
                let hour = self.hour - i64::try_from(self.hourly.len() - index).unwrap_or(0);
                self.highest_around(hour).max(self.highest_around(hour + 1))
            };
            Swing::find_all(&self.means(), 1.0, highest)
        })
    }

    pub fn swings(&self) -> impl Iterator<Item = &Swing> {
        let short = self.models.short_swings.get_or_init(|| {
            let samples = &self.recent[1];
            let span = samples.first().zip(samples.last()).map_or(0, |(first, last)| last.0 - first.0);
            let values: Vec<_> = samples.iter().map(|(_, value)| f64::from(*value)).collect();
            // One that was high already at the first sample is longer than it seems here. The hourly means have it.
            let mut swings = Swing::find_all(&values, hours(span) / float(samples.len()), |index| values[index]);
            swings.retain(|swing| !swing.is_first);
            swings
        });
        self.long_swings().iter().chain(short)
    }

    fn highest_around(&self, hour: i64) -> f64 {
        let back = usize::try_from(self.hour.div_euclid(BLOCK) - hour.div_euclid(BLOCK)).unwrap_or(0);
        self.highest.iter().nth_back(back).map_or(f64::MIN, |value| f64::from(*value))
    }

    fn means(&self) -> Vec<f64> {
        self.hourly.iter().copied().map(f64::from).collect()
    }
}
