//! Mainstay: a Kubernetes operator that detects unhealthy blockchain nodes and restarts, re-routes or fails them over.
//!
//! [`api`] is the public Rust interface: the custom resource types. Every other module serves the binary and its tests, and
//! may change at any time. `ARCHITECTURE.md` describes the modules and their invariants.

// `clippy.toml` refuses to read the clock; only modules with I/O may.
#![allow(clippy::disallowed_methods)]

// kube's derive repeats its own attribute for each print column.
#[allow(clippy::duplicated_attributes)]
#[deny(clippy::disallowed_methods)]
pub mod api;
#[doc(hidden)]
pub mod apiserver;
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
#[deny(clippy::disallowed_methods)]
pub mod config;
#[doc(hidden)]
pub mod controller;
#[deny(clippy::disallowed_methods)]
#[doc(hidden)]
pub mod core;
#[doc(hidden)]
pub mod dashboard;
#[doc(hidden)]
pub mod demo;
#[deny(clippy::disallowed_methods)]
#[doc(hidden)]
pub mod foresight;
#[doc(hidden)]
pub mod leader;
#[doc(hidden)]
pub mod notify;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod signer;
#[doc(hidden)]
pub mod telemetry;
#[doc(hidden)]
pub mod witness;
