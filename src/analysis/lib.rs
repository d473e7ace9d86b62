//! PURE. What is computed from recordings and from the journal: forecasts, anomalies, simulations of a policy, incidents
//! and reports.

pub mod anomalies;
pub mod canary;
pub mod foresight;
pub mod format;
pub mod incidents;
pub mod recording;
pub mod report;
pub mod signal_history;
pub mod simulation;
pub mod slashing;
