//! A mean rate for what is used in bursts. No line fits such a series, and its range is that of a random walk.

use super::numbers::{Prediction, float};

/// Changes are taken over so many hours: a burst shows in the means of two hours in a row.
const STRIDE: usize = 3;
/// The rate must be so many standard errors above 0. One step, such as a large file, has about 1.
const SIGNIFICANT: f64 = 2.5;
/// The same for a series that never falls: three equal steps.
const SIGNIFICANT_STEPS: f64 = 1.6;

/// Times are hours.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bursts {
    rate: f64,
    /// Of the change in an hour.
    variance: f64,
    pub span: f64,
    /// The time since the last burst.
    pause: f64,
}

impl Bursts {
    pub const WINDOWS: [usize; 5] = [24, 48, 96, 168, 330];

    /// `hourly`: consecutive hours, oldest first. `None` unless they rise beyond doubt, and still do.
    pub fn fit(hourly: &[f64]) -> Option<Self> {
        let ends: Vec<_> = hourly.iter().rev().step_by(STRIDE).collect();
        let changes: Vec<_> = ends.windows(2).map(|pair| pair[0] - pair[1]).collect();
        let count = float(changes.len());
        let mean = changes.iter().sum::<f64>() / count;
        let variance = changes.iter().map(|change| (change - mean).powi(2)).sum::<f64>() / (count - 1.0);
        let mut pauses = changes.split(|change| *change > mean / 4.0).map(<[f64]>::len);
        let pause = pauses.next()?;
        let goes_on = pause <= 2 * pauses.max()?;
        let least = if changes.iter().all(|change| *change > -mean) { SIGNIFICANT_STEPS } else { SIGNIFICANT };
        let stride = float(STRIDE);
        (goes_on && mean > least * (variance / count).sqrt()).then_some(Self {
            rate: mean / stride,
            variance: variance / stride,
            span: count * stride,
            pause: float(pause) * stride,
        })
    }

    /// The change from now on.
    pub fn predict(&self, ahead: f64) -> Prediction {
        // Bursts on a schedule make up for the pause. The range is that of future ones, and of the rate.
        (self.rate * (ahead + self.pause), 2.0 * (self.variance * (ahead + ahead * ahead / self.span)).sqrt())
    }
}
