//! Telemetry and health of real nodes, evaluated by the code of the operator process.
//!
//! Each test starts its own processes on loopback. `scripts/with` builds or installs the programs.

#![allow(clippy::unwrap_used, missing_docs)]
// Callers pass `json!` literals.
#![allow(clippy::needless_pass_by_value)]

mod cosmos;
mod ethereum;
mod faulty_proxy;
mod faulty_references;
pub mod hermes;
mod lodestar;
mod monitor;
pub mod process;
mod prometheus;
