//! Scenarios on the local cluster.

mod reader;
pub mod rig;
pub mod stage;
pub mod traffic;
