//! Tests of several crates together, and of the binary. They need no other program.

// Tests may read the clock.
#![allow(clippy::disallowed_methods)]

mod api_faults;
mod api_server;
mod architecture;
mod compatibility;
mod docs;
mod operator;
mod outside;
mod signer;
mod telemetry;
