//! A straight line through recent samples. Its range comes from how much the slope differs between parts of them, so that
//! a burst, a reset or a change of pace makes it wide until that has left the window.

use super::numbers::{Prediction, float, median};

/// Student's t for 95 % with the four degrees of freedom of five slopes.
const T: f64 = 2.78;

/// Times are hours, and now is 0.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trend {
    pub slope: f64,
    /// The time that it is based on.
    pub span: f64,
    level: f64,
    slope_deviation: f64,
    noise: f64,
}

impl Trend {
    pub const PARTS: usize = 6;
    /// The numbers of samples that are tried; multiples of [`Self::PARTS`].
    pub const WINDOWS: [usize; 4] = [60, 36, 24, 12];

    /// `points`: times and values, oldest first, a multiple of [`Self::PARTS`].
    pub fn fit(points: &[(f64, f64)]) -> Self {
        let center =
            |part: &[(f64, f64)]| (median(part.iter().map(|of| of.0)), median(part.iter().map(|of| of.1)));
        let parts: Vec<_> = points.chunks(points.len() / Self::PARTS).map(center).collect();
        let between = |a: usize, b: usize| (parts[b].1 - parts[a].1) / (parts[b].0 - parts[a].0);
        // The Theil-Sen estimator.
        let slope = median((0..Self::PARTS).flat_map(|b| (0..b).map(move |a| between(a, b))));
        let squares: f64 = (1..Self::PARTS).map(|b| (between(b - 1, b) - slope).powi(2)).sum();
        let levels = || points.iter().rev().map(|(at, value)| value - slope * at);
        let level = median(levels().take(3));
        let noise = 1.5 * median(levels().map(|of| (of - level).abs()));
        Self {
            slope,
            span: -points[0].0,
            level,
            slope_deviation: (squares / float(Self::PARTS - 2)).sqrt(),
            noise,
        }
    }

    pub fn predict(&self, ahead: f64) -> Prediction {
        // The error of the slope, and its future variation from part to part.
        let wandering = ahead * ahead / float(Self::PARTS - 1) + ahead * self.span / float(Self::PARTS);
        (
            self.level + self.slope * ahead,
            T * (self.noise.powi(2) + self.slope_deviation.powi(2) * wandering).sqrt(),
        )
    }
}
