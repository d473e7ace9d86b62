//! End-to-end tests of the installed chart on the local cluster with real chains. Each scenario has its own namespace, chain
//! and installation, so that scenarios run in parallel. `scripts/suites` starts the cluster first.

mod admission;
mod beside_readiness_probe;
mod chart_lifecycle;
mod discover;
mod dist;
mod ephemeral_data;
mod failover;
mod jobs;
mod permissions;
mod presets;
mod readiness;
mod relayers;
mod removals;
mod repairs;
mod repeated;
mod reroute;
mod sink;
mod smoke;
mod stalled_node;
mod upgrades;
mod validator_client;
mod validators;
