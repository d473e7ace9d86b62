//! solana-exporter (asymmetric-research, v3), next to a validator's RPC.

use super::{Combine, How, Metric, Own, Signal};

/// The exporter has series for every validator that it tracks, and counts leader slots of the whole cluster (`collector.go`,
/// `slots.go`). `solana_node_identity` is the node's own answer to `getIdentity`.
const OWN: Own = Own { label: "nodekey", identity: "solana_node_identity", identity_label: "identity" };

pub(super) const METRICS: &[Metric] = &[
    // At commitment `finalized` (`slots.go`): about 32 slots below the head that an RPC source or a reference reports.
    Metric::new(Signal::Head, "solana_node_slot_height").by(Combine::Max),
    Metric::new(Signal::Finalized, "solana_validator_root_slot").own(OWN).by(Combine::Max),
    Metric::new(Signal::Finalized, "solana_node_slot_height").by(Combine::Max),
    Metric::new(Signal::Syncing, "solana_node_is_healthy").by(Combine::Max).how(How::Is(0)),
    // An identity may have several vote accounts, and votes with one.
    Metric::new(Signal::Jailed, "solana_validator_delinquent").own(OWN).by(Combine::Min).how(How::IsNot(0)),
    Metric::new(Signal::MissedBlocks, "solana_validator_leader_slots_total")
        .with(&[("status", "skipped")])
        .own(OWN),
    // The identity pays for votes. Vote accounts are on the page too, and hold little more than their rent.
    Metric::new(Signal::WalletBalance, "solana_account_balance")
        .own(Own { label: "address", ..OWN })
        .by(Combine::Min),
];
