//! The operator: it watches the cluster, performs what `mainstay_core` and `mainstay_signing` decide, and reports it.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

pub mod cluster;
#[deny(clippy::disallowed_methods)]
pub mod config;
pub mod controller;
pub mod dashboard;
pub mod leader;
pub mod notify;
pub mod server;
