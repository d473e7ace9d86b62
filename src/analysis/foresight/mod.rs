//! PURE. Forecasts, anomalies and learned thresholds. It is outside of `core` because it computes with floats; only whole
//! milliseconds of a forecast reach a decision, and anomalies never do.

mod bursts;
mod detector;
mod forecaster;
mod goals;
mod history;
mod jumps;
pub mod learn;
mod learned;
mod numbers;
mod replicas;
mod seasonal;
mod state;
mod stored;
mod swings;
#[cfg(test)]
mod tests;
mod trend;

pub use detector::{Anomaly, Detector, Tuning};
pub use forecaster::Forecaster;
pub use goals::{Goal, has_default_goal};
pub use learned::{Findings, Forecast, Learned, Target, Unusual};
pub use numbers::{float, median, number, quantile, rounded, whole};
pub use replicas::Replicas;
pub use seasonal::Seasonal;
pub use state::Foresight;
