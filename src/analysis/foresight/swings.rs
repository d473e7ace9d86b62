//! Rises that were undone: prunings, deleted snapshots, top-ups. A rise like one of them is no trend.
//!
//! Values are distances to the limit, negative until it is reached. Times are hours.

use super::numbers::float;

#[derive(Clone, Copy, Debug)]
pub(super) struct Swing {
    /// The time from its peak to the last value.
    ago: f64,
    peak: f64,
    fall: f64,
    /// Twice the time above half of its height: the period of a saw-tooth.
    pub duration: f64,
    /// Whether that time began before the first value.
    pub is_first: bool,
}

impl Swing {
    /// The swings that could be taken for a trend. `values` are `step` apart; `highest` has the highest sample that the
    /// value with an index stands for.
    pub fn find_all(values: &[f64], step: f64, highest: impl Fn(usize) -> f64) -> Vec<Self> {
        let swing = |at: usize| {
            let (top, peak) = (values[at], highest(at).max(values[at]));
            let after = values[at + 1..].iter().take_while(|value| **value <= top);
            let bottom = after.copied().fold(top, f64::min);
            let is_high = |value: &&f64| **value > top.midpoint(bottom);
            let high =
                values[..at].iter().rev().take_while(is_high).chain(values[at..].iter().take_while(is_high));
            let (length, flank) = high.fold((0, top), |(length, flank), value| (length + 1, flank.max(*value)));
            // One that has reached the limit was a failure.
            (peak < 0.0 && top - bottom > -peak / 10.0 && flank <= top).then(|| Self {
                ago: step * float(values.len() - 1 - at),
                peak,
                fall: peak - bottom,
                is_first: values[..at].iter().all(|value| is_high(&value)),
                duration: 2.0 * step * float(length),
            })
        };
        let is_top = |at: &usize| values[*at] > values[at + 1] && values[*at] >= values[at.saturating_sub(1)];
        (0..values.len().saturating_sub(1)).filter(is_top).filter_map(swing).collect()
    }

    /// If the last swings like this one have begun and ended ever higher: the time from the last value to the first peak
    /// that reaches the limit, and their period. `all`: oldest first.
    pub fn extend(&self, all: &[Self], most_periods: f64) -> Option<(f64, f64)> {
        // The mean of the hour after a peak does not show the whole fall yet.
        let is_alike = |of: &&Self| of.ago >= 2.0 && (of.fall - self.fall).abs() < self.fall / 3.0;
        let alike: Vec<_> = all.iter().rev().filter(is_alike).take(3).collect();
        let growth = |pair: &[&Self]| pair[0].peak - pair[1].peak - (pair[0].fall - pair[1].fall).max(0.0);
        let growth = alike.windows(2).map(growth).reduce(f64::min)?;
        let (last, period) = (alike[0], alike[1].ago - alike[0].ago);
        // The means are uncertain by the rise of an hour.
        if growth <= last.fall / period {
            return None;
        }
        let periods = (-last.peak / growth).ceil();
        (periods <= most_periods * float(alike.len() - 1) && last.ago < 1.5 * period + 2.0)
            .then_some((periods * period - last.ago, period))
    }

    pub fn find_largest(all: &[Self]) -> Option<&Self> {
        all.iter().max_by(|a, b| a.fall.total_cmp(&b.fall))
    }

    /// Whether a rise in the last `span` hours up to `level` is about as large, as long and as high as this one was.
    pub fn explains(&self, rise: f64, span: f64, level: f64) -> bool {
        rise <= 1.25 * self.fall
            && span <= 2.0 * self.duration + 1.0
            && level <= self.peak + self.fall.min(-self.peak) / 3.0
    }
}
