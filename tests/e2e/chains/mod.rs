//! Telemetry and health of real nodes, evaluated by the code of the operator process.
//!
//! Each test starts its own processes on loopback. `make chains` builds and installs geth, anvil, EthereumJS, `CometBFT` and
//! Prometheus; `make chains-full` also wasmd, Hermes and Lodestar, which takes a quarter of an hour.

#![allow(clippy::unwrap_used, missing_docs)]
// Callers pass `json!` literals.
#![allow(clippy::needless_pass_by_value)]

mod cosmos;
mod ethereum;
mod liars;
mod lodestar;
mod process;
mod prometheus;
mod proxy;
mod rig;
