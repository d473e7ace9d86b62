//! A Kubernetes API server in memory, for demonstrations and tests. It is independent of Mainstay.
//!
//! It supports what an operator, `kubectl` and Helm charts need: lists and watches with versions, bookmarks and 410; merge,
//! strategic, JSON and apply patches; status, scale, resize, ephemeral containers and eviction; preconditions, finalizers and graceful deletion; custom
//! resource definitions with defaults, pruning, schemas and CEL rules; tables, discovery and events. [`Faults`] injects
//! errors. [`controllers`] simulates the controllers and kubelets of a cluster.
//!
//! Its limits:
//! - Every client is an administrator. Roles, admission policies and webhooks are stored but not enforced.
//! - It serves the built-in kinds of `kinds.rs`, and validates none of their fields.
//! - A custom resource is served in its first served version only, without conversion.
//! - `managedFields` contains only applied fields, and none of other updates.
//! - It keeps the last 10,000 changes; a watch from an earlier version gets 410.
//! - JSON over HTTP/1.1 without TLS; no protobuf, no `exec`, one log for all runs of a pod, and port forwards only
//!   to pods on loopback, without the protocol of `kubectl port-forward`.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

mod answer;
mod apply;
mod cluster;
pub mod controllers;
mod definition;
mod discovery;
mod events;
mod evict;
mod fault;
mod fields;
mod kinds;
mod merge;
mod moment;
mod object;
mod port_forward;
mod refusal;
mod request;
mod rules;
mod schema;
mod select;
mod server;
mod store;
mod table;
mod watch;

pub use cluster::Cluster;
pub use definition::{Definition, Problem, without_nulls};
pub use fault::{Effect, Fault, Faults};
pub use moment::Moment;
pub use refusal::Refusal;
pub use server::ApiServer;
pub use store::Object;
