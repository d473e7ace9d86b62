//! Mainstay: a Kubernetes operator that detects unhealthy blockchain nodes and restarts, re-routes or fails them over.
//!
//! [`api`] is the public Rust interface: the custom resource types. Everything else serves the binary and its tests, and
//! may change at any time. `ARCHITECTURE.md` describes the crates and their invariants.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

pub use mainstay_api as api;

#[doc(hidden)]
pub mod cli;
