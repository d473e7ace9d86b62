//! Scenarios on the local cluster.

pub mod control;
mod reader;
pub mod scenario;
pub mod traffic;
