//! Mainstay: a Kubernetes operator that detects unhealthy blockchain nodes and restarts, re-routes or fails them over.
//!
//! This crate has the commands, for the binary and its tests. Other programs take the types of the custom resources from
//! `mainstay-resources`. `ARCHITECTURE.md` describes the crates and their invariants.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

#[doc(hidden)]
pub mod cli;
