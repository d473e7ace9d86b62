//! Commands as processes, in real time. Their tests wait for conditions and assert no speed.

#![allow(clippy::unwrap_used)]

mod canary;
mod cluster_access;
mod command_docs;
mod dashboard;
mod drill;
mod fleet;
mod help;
mod manifests;
mod objects;
mod orders;
mod output;
mod prepare;
mod probe;
mod protect;
pub mod runner;
mod simulate;
mod status;
mod steps;
mod unavailable_api_server;
mod version;
mod witness;
