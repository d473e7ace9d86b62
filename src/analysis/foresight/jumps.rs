//! The short memory of the detector: how far a sample is from those before it, beside the noise of the last hours.

use serde::{Deserialize, Serialize};

use super::detector::{Tuning, WARM_UP};

/// The samples from which the noise is known.
const WINDOW: u16 = 300;
/// The factor by which `usual_largest` follows each window.
const STEP: f32 = 1.1;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Jumps {
    /// Counts up to [`WINDOW`].
    samples: u16,
    in_window: u16,
    /// A moving average of about three samples.
    level: f32,
    variance: f32,
    /// In standard deviations: the largest jump of this window, and the median of that over many windows. A series with
    /// spikes in every window gets a high threshold, and a rare anomaly does not raise it.
    largest: f32,
    usual_largest: f32,
}

impl Jumps {
    /// The score of a sample, and the value that was expected.
    pub fn observe(&mut self, tuning: &Tuning, sample: f32, resolution: f32) -> (f32, f32) {
        self.samples = WINDOW.min(self.samples + 1);
        let samples = f32::from(self.samples);
        let expected = if self.samples == 1 { sample } else { self.level };
        let jump = sample - expected;
        let size = jump.abs() / (self.variance.sqrt() + resolution);
        self.level = expected + jump / samples.min(3.0);
        self.variance += (jump * jump - self.variance) / samples;
        if samples <= WARM_UP {
            self.usual_largest = tuning.least_jump / tuning.jump_margin;
            return (0.0, expected);
        }
        let score = size / tuning.least_jump.max(tuning.jump_margin * self.usual_largest);
        (self.largest, self.in_window) = (self.largest.max(size), (self.in_window + 1) % WINDOW);
        if self.in_window == 0 {
            let is_larger = std::mem::take(&mut self.largest) > self.usual_largest;
            // A constant series must not bring it to 0, from where it could not rise.
            self.usual_largest =
                if is_larger { self.usual_largest * STEP } else { self.usual_largest / STEP }.max(1.0);
        }
        (score, expected)
    }
}
