//! End-to-end tests of the installed chart on the local cluster with real chains. Each scenario has its own namespace, chain
//! and installation, so that scenarios run in parallel. `scripts/suites` starts the cluster first.

mod admission;
mod beside_readiness_probe;
mod chart_lifecycle;
mod discover;
mod dist;
mod ephemeral_data;
pub mod failover;
pub mod jobs;
mod permissions;
mod readiness;
mod removals;
mod reroute;
pub mod sink;
mod stalled_node;
pub mod upgrades;

/// One validator beside the three full nodes.
const CHAIN: &[&str] = &["--validators", "1"];
