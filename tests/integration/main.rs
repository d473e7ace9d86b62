//! Tests of several crates together, and of the binary. They need no other program.

// Tests may read the clock.
#![allow(clippy::disallowed_methods)]

mod api_server;
mod architecture;
mod commands;
mod compatibility;
mod cross_validation;
mod demo_scenarios;
mod discovery;
mod docs;
mod drill_format;
mod label_docs;
mod operator;
mod signer;
mod telemetry;
