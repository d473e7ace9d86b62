//! PURE. Decision logic: no I/O, no clock, no randomness, no Kubernetes types. Time is an argument, so that a decision can
//! be tested, simulated and replayed.

pub mod cause;
pub mod chain;
pub mod client;
pub mod decode;
pub mod diagnosis;
pub mod encoding;
pub mod facts;
pub mod fleet;
#[cfg(test)]
mod fleet_tests;
pub mod governance;
pub mod health;
pub mod incident;
pub mod journal;
pub mod keys;
pub mod limitations;
pub mod plan;
pub mod pod;
pub mod policy;
pub mod remediation;
pub mod replica;
pub mod signal;
pub mod snapshot;
pub mod state;
pub mod views;
pub mod yaml;
