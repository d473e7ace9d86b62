//! What the chart's admission policies accept, and from whom.

mod authors;
mod failover_groups;
mod fence;
mod jobs;
mod launchers;
mod own_token;
mod pods;
mod records_and_orders;
mod relayers;
mod remote_signer;
mod repairs;
mod workloads;
