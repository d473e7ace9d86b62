//! Ethereum clients. Execution: geth (`core/blockchain.go`, `p2p/metrics.go`), reth (`reth_*`), Besu and Nethermind
//! (`ethereum_*`, `nethermind_*`), Erigon (`stages/metrics.go`, `txpool`). Consensus: Lighthouse, Prysm, Teku, Nimbus and Lodestar, as
//! of 2024.

use super::{ACTIVE_KEYS, ATTESTATIONS, Combine, How, Metric, PREVENTED_SIGNINGS, Signal, UNVERIFIED_KEYS};

/// Execution clients. geth and Erigon export counters as gauges too, so the declared types mean nothing.
pub(super) const EXECUTION: &[Metric] = &[
    Metric::new(Signal::Head, "chain_head_block").by(Combine::Max),
    Metric::new(Signal::Head, "reth_blockchain_tree_canonical_chain_height").by(Combine::Max),
    Metric::new(Signal::Head, "ethereum_blockchain_height").by(Combine::Max),
    Metric::new(Signal::Head, "nethermind_blocks").by(Combine::Max),
    // Erigon: a block is complete when it has passed the last stage.
    Metric::new(Signal::Head, "sync").with(&[("stage", "finish")]).by(Combine::Max),
    Metric::new(Signal::Finalized, "chain_head_finalized").by(Combine::Max),
    Metric::new(Signal::Finalized, "reth_blockchain_tree_finalized_block_height").by(Combine::Max),
    Metric::new(Signal::Finalized, "ethereum_blockchain_finalized_block").by(Combine::Max),
    Metric::new(Signal::Peers, "p2p_peers"),
    Metric::new(Signal::Peers, "reth_network_connected_peers"),
    Metric::new(Signal::Peers, "ethereum_peer_count"),
    Metric::new(Signal::Peers, "nethermind_sync_peers"),
    Metric::new(Signal::Syncing, "besu_synchronizer_in_sync").by(Combine::Max).how(How::Is(0)),
    Metric::new(Signal::Mempool, "txpool_pending"),
    Metric::new(Signal::Mempool, "reth_transaction_pool_pending_pool_transactions"),
    Metric::new(Signal::Mempool, "nethermind_transaction_count"),
    // geth 1.16: in snap sync the head stays at genesis. First come headers and receipts, then the peers' answers to
    // requests for accounts, storage, code and trie nodes (`eth/protocols/snap/protocol.go`).
    Metric::progress("chain_head_header"),
    Metric::progress("chain_head_receipt"),
    Metric::progress("p2p_ingress_snap_1_0x01"),
    Metric::progress("p2p_ingress_snap_1_0x03"),
    Metric::progress("p2p_ingress_snap_1_0x05"),
    Metric::progress("p2p_ingress_snap_1_0x07"),
    // geth 1.17.12 with snap/2 gets access lists instead of trie nodes, and builds its trie in the end, which it begins
    // again after a restart (`eth/protocols/snap/metrics.go`).
    Metric::progress("p2p_ingress_snap_2_0x01"),
    Metric::progress("p2p_ingress_snap_2_0x03"),
    Metric::progress("p2p_ingress_snap_2_0x05"),
    Metric::progress("eth_protocols_snap_sync_catchup_bal_fetched"),
    Metric::progress("eth_protocols_snap_sync_generation"),
    // reth: a height per stage, and the progress of a stage within an unfinished range.
    Metric::progress("reth_sync_checkpoint"),
    Metric::progress("reth_sync_entities_processed"),
    // Erigon: a height per stage.
    Metric::progress("sync"),
];

/// Consensus clients. `head` is a slot and `finalized` an epoch, as in the Beacon API.
pub(super) const CONSENSUS: &[Metric] = &[
    Metric::new(Signal::Head, "beacon_head_slot").by(Combine::Max),
    Metric::new(Signal::Head, "beacon_head_state_slot").by(Combine::Max),
    Metric::new(Signal::Finalized, "beacon_finalized_epoch").by(Combine::Max),
    Metric::new(Signal::Finalized, "beacon_head_state_finalized_epoch").by(Combine::Max),
    Metric::new(Signal::Finalized, "head_finalized_epoch").by(Combine::Max),
    // Prysm counts per state; newer versions of Teku count by direction and transport.
    Metric::new(Signal::Peers, "p2p_peer_count").with(&[("state", "Connected")]),
    Metric::new(Signal::Peers, "beacon_peer_count"),
    Metric::new(Signal::Peers, "libp2p_peers"),
    Metric::new(Signal::Peers, "nbc_peers"),
    Metric::new(Signal::Syncing, "sync_eth2_synced").by(Combine::Max).how(How::Is(0)),
    Metric::new(Signal::Syncing, "beacon_node_syncing_active").by(Combine::Max).how(How::IsNot(0)),
    // Lodestar: 0 stalled, 1 syncing finalized, 2 syncing head, 3 synced.
    Metric::new(Signal::Syncing, "lodestar_sync_status").by(Combine::Max).how(How::IsNot(3)),
    // The validator monitors of Lighthouse and Lodestar. Their `head_attester_miss` also counts votes that were only late.
    // Lighthouse has a total beside the single validators.
    Metric::new(Signal::MissedBlocks, "validator_monitor_prev_epoch_on_chain_attester_miss")
        .with(&[("validator", "total")]),
    Metric::new(Signal::MissedBlocks, "validator_monitor_prev_epoch_on_chain_attester_miss"),
    Metric::new(Signal::MissedBlocks, "validator_monitor_prev_epoch_on_chain_source_attester_miss_total"),
];

const TEKU_ATTESTED: &[(&str, &str)] = &[("type", "attestation"), ("result", "success")];

const ACTIVE_ONGOING: &[(&str, &str)] = &[("state", "active_ongoing")];

const fn has_duties(name: &'static str) -> Metric {
    Metric::new(Signal::Signing, name).by(Combine::Max).how(How::IsNot(0))
}

/// Validator clients (Lighthouse 5.3, Prysm 7.1, Teku 26.8, Nimbus 24.9, Lodestar 1.22, Vouch 64d4db5, Vero 1.4.1),
/// and Web3Signer's own metrics.
pub(super) const VALIDATOR: &[Metric] = &[
    Metric::new(ATTESTATIONS, "vc_signed_attestations_total").with(&[("status", "success")]),
    Metric::new(ATTESTATIONS, "validator_successful_attestations"),
    Metric::new(ATTESTATIONS, "validator_duties_performed_total").with(TEKU_ATTESTED),
    Metric::new(ATTESTATIONS, "validator_duties_performed").with(TEKU_ATTESTED),
    Metric::new(ATTESTATIONS, "beacon_attestations_sent_total"),
    Metric::new(ATTESTATIONS, "vc_published_attestations_total"),
    Metric::new(ATTESTATIONS, "vouch_attestation_process_requests_total").with(&[("result", "succeeded")]),
    // Lighthouse leaves out the keys that wait for doppelgangers, and Teku reads the statuses only after that wait.
    has_duties("vc_beacon_attester_count").with(&[("task", "current_epoch")]),
    has_duties("validator_statuses").how(How::Is(3)),
    has_duties("validator_local_validator_counts").with(&[("status", "active_ongoing")]),
    has_duties("vc_attester_duties_count"),
    has_duties("vouch_accountmanager_accounts_total").with(ACTIVE_ONGOING),
    has_duties("validator_status").with(&[("status", "active")]),
    Metric::new(ACTIVE_KEYS, "vc_beacon_attester_count").with(&[("task", "current_epoch")]),
    Metric::new(ACTIVE_KEYS, "validator_statuses").how(How::Is(3)),
    Metric::new(ACTIVE_KEYS, "validator_local_validator_counts").with(&[("status", "active_ongoing")]),
    // Lodestar counts the duties of up to four epochs.
    Metric::new(ACTIVE_KEYS, "vc_attester_duties_count").how(How::DividedBy(4)),
    Metric::new(ACTIVE_KEYS, "vouch_accountmanager_accounts_total").with(ACTIVE_ONGOING),
    Metric::new(ACTIVE_KEYS, "validator_status").with(&[("status", "active")]),
    Metric::new(UNVERIFIED_KEYS, "vc_doppelganger_validator_status_count").with(&[("status", "Unverified")]),
    Metric::new(Signal::BeaconNodes, "vc_beacon_nodes_synced_count"),
    Metric::new(Signal::BeaconNodes, "validator_client_node_counts").with(&[("status", "good")]),
    Metric::new(Signal::BeaconNodes, "vc_beacon_health").how(How::Is(0)),
    Metric::new(Signal::MissedBlocks, "validator_failed_attestations"),
    // Prysm: each validator attests once per epoch, at a newly drawn slot, so this slot is not a head.
    Metric::new(Signal::LastSignedAge, "validator_last_attested_slot").by(Combine::Min).how(How::Unchanged),
    // Prysm: 3 active, 5 slashing. A slashed key ends as 6, like one that exited by choice.
    Metric::new(Signal::Tombstoned, "validator_statuses").by(Combine::Max).how(How::Was(5)),
    // Vero 1.5 then stops all duties on purpose, and does so again after a restart.
    Metric::new(Signal::Tombstoned, "slashing_detected").by(Combine::Max).how(How::IsNot(0)),
    // Lighthouse: beacon nodes that the client can use.
    Metric::new(Signal::Peers, "vc_beacon_nodes_available_count"),
    // Lodestar reports only whether it can use any: 0 ready, 1 syncing, 2 error.
    Metric::new(Signal::Peers, "vc_beacon_health").how(How::Is(0)),
    // An increase means that two signers use one key, or that the beacon node follows another fork.
    Metric::new(PREVENTED_SIGNINGS, "eth2_slashingprotection_prevented_signings_total"),
    Metric::new(PREVENTED_SIGNINGS, "vc_slashing_protection_attestation_errors_total"),
    Metric::new(PREVENTED_SIGNINGS, "vc_signed_attestations_total").with(&[("status", "slashable")]),
];
