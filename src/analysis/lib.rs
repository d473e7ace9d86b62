//! PURE. What is computed from series of samples: forecasts, anomalies, and simulations of a policy.

pub mod foresight;
pub mod simulation;
