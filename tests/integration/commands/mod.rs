//! Commands as processes, in real time. Their tests wait for conditions and assert no speed.

#![allow(clippy::unwrap_used)]

mod canary;
mod cluster_access;
mod orders;
mod prepare;
pub mod runner;
mod simulate;
mod unavailable_api_server;
mod witness;
