//! `CometBFT` v0.38 and v1.0 (`metrics.go` of its packages), and Tendermint v0.34 under its own prefix.
//!
//! Consensus sets its heights only while it runs. During block sync `blocksync` counts the blocks, and so does the histogram
//! of block processing times, which versions before 0.38 have too.
//!
//! The namespace is `cometbft` by default since 0.37 and `tendermint` before; an upgraded node keeps the old one in
//! its `config.toml`. With any other configured namespace, a policy
//! has to name the metrics itself.

use super::{Combine, How, Metric, Signal};

/// For both prefixes. `consensus_validator_missed_blocks` counts since the process started, and only for the validator whose
/// key the node uses.
pub(super) const METRICS: &[Metric] = &[
    Metric::new(Signal::Head, "cometbft_consensus_latest_block_height").by(Combine::Max),
    Metric::new(Signal::Head, "tendermint_consensus_latest_block_height").by(Combine::Max),
    Metric::new(Signal::Head, "cometbft_blocksync_latest_block_height").by(Combine::Max),
    Metric::new(Signal::Head, "tendermint_blocksync_latest_block_height").by(Combine::Max),
    Metric::new(Signal::Head, "cometbft_consensus_height").by(Combine::Max),
    Metric::new(Signal::Head, "tendermint_consensus_height").by(Combine::Max),
    Metric::new(Signal::Round, "cometbft_consensus_rounds").by(Combine::Max),
    Metric::new(Signal::Round, "tendermint_consensus_rounds").by(Combine::Max),
    Metric::new(Signal::Peers, "cometbft_p2p_peers"),
    Metric::new(Signal::Peers, "tendermint_p2p_peers"),
    Metric::new(Signal::Mempool, "cometbft_mempool_size"),
    Metric::new(Signal::Mempool, "tendermint_mempool_size"),
    Metric::new(Signal::MissedBlocks, "cometbft_consensus_validator_missed_blocks"),
    Metric::new(Signal::MissedBlocks, "tendermint_consensus_validator_missed_blocks"),
    Metric::new(Signal::Syncing, "cometbft_blocksync_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "tendermint_blocksync_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "cometbft_consensus_block_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "tendermint_consensus_block_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "cometbft_consensus_fast_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "tendermint_consensus_fast_syncing").by(Combine::Max).how(How::IsNot(0)),
    // The metrics of block sync do not exist until state sync is over.
    Metric::new(Signal::Syncing, "cometbft_statesync_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "tendermint_statesync_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "cometbft_consensus_state_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::new(Signal::Syncing, "tendermint_consensus_state_syncing").by(Combine::Max).how(How::IsNot(0)),
    Metric::progress("cometbft_state_block_processing_time_count"),
    Metric::progress("tendermint_state_block_processing_time_count"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_metric_is_read_in_both_namespaces() {
        let of = |namespace| METRICS.iter().filter_map(|of| of.name.strip_prefix(namespace)).collect::<Vec<_>>();
        assert_eq!(of("cometbft_"), of("tendermint_"));
    }
}
