//! What the chart's admission policies accept around signers, and from whom.

mod failover_groups;
mod launchers;
mod records_and_orders;
mod remote_signer;
mod workloads;
