//! What the chart's admission policies accept around signers, and from whom.

mod failover_groups;
mod launchers;
mod records_and_orders;
mod relayers;
mod remote_signer;
mod repairs;
mod workloads;
