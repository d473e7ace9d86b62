//! Telemetry and health of real nodes, evaluated by the code of the operator process.
//!
//! Each test starts its own processes on loopback. `make chains` builds and installs geth, anvil, EthereumJS, `CometBFT` and
//! Prometheus; `make chains-full` also wasmd, Hermes and Lodestar, which takes a quarter of an hour.

// Tests may read the clock.
#![allow(clippy::disallowed_methods)]
#![allow(clippy::unwrap_used, missing_docs)]
// Callers pass `json!` literals.
#![allow(clippy::needless_pass_by_value)]

mod cosmos;
mod ethereum;
mod liars;
mod lodestar;
#[path = "../ports.rs"]
mod ports;
mod process;
mod prometheus;
mod proxy;
#[path = "../gate/records.rs"]
mod records;
mod rig;
