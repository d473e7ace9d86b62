//! Relayers: Hermes 1.10 to 1.13 (`telemetry/src/state.rs`), the Go relayer v2 (`metrics.go`), Hyperlane agents.
//!
//! Hermes' `wallet_balance` has no timestamp and may freeze while relaying continues (informalsystems/hermes issue 4418):
//! use a `wallet` source to read the balance from the chain.

use super::{Combine, DELIVERIES, FAILING_CHECKS, How, Metric, Signal};

const PACKET: &[(&str, &str)] = &[("type", "packet")];

pub(super) const HERMES: &[Metric] = &[
    Metric::new(Signal::RelayWorkers, "workers").with(PACKET),
    Metric::new(Signal::RelayBacklog, "backlog_size"),
    // The backlog of a busy channel is never empty, but its oldest packet changes.
    Metric::new(Signal::RelayBacklogAge, "backlog_oldest_sequence").by(Combine::Max).how(How::Pending),
    Metric::new(Signal::RelayBacklogAge, "backlog_oldest_timestamp").by(Combine::Max).how(How::PendingSince),
    Metric::new(Signal::RelayBacklogAge, "backlog_size").by(Combine::Max).how(How::NotZero),
    // One counter per chain, each for its own websocket. New blocks count too, so the counter of a connected chain always
    // rises.
    Metric::new(Signal::RelayEventsAge, "ws_events_total").by(Combine::Max).how(How::Unchanged),
    Metric::new(Signal::RelayLag, "ws_events_total").by(Combine::Max).how(How::EventsOfChain),
    Metric::new(Signal::RelayEventsAge, "ws_events").by(Combine::Max).how(How::Unchanged),
    Metric::new(Signal::RelayLag, "ws_events").by(Combine::Max).how(How::EventsOfChain),
    Metric::new(Signal::WalletBalance, "wallet_balance").by(Combine::Min).how(How::Denominated),
];

pub(super) const RLY: &[Metric] = &[
    Metric::new(Signal::RelayBacklog, "cosmos_relayer_unrelayed_packets"),
    Metric::new(Signal::RelayBacklogAge, "cosmos_relayer_unrelayed_packets").by(Combine::Max).how(How::NotZero),
    // One height per chain.
    Metric::new(Signal::RelayEventsAge, "cosmos_relayer_chain_latest_height").by(Combine::Max).how(How::Unchanged),
    Metric::new(Signal::RelayLag, "cosmos_relayer_chain_latest_height").by(Combine::Max).how(How::HeightOfChain),
    Metric::new(DELIVERIES, "cosmos_relayer_relayed_packets_total"),
    Metric::new(DELIVERIES, "cosmos_relayer_relayed_packets"),
    Metric::new(Signal::ClientExpiry, "cosmos_relayer_client_expiration_seconds").by(Combine::Min),
    Metric::new(Signal::WalletBalance, "cosmos_relayer_wallet_balance").by(Combine::Min).how(How::Denominated),
];

pub(super) const HYPERLANE: &[Metric] = &[
    // Messages in `confirm_queue` are delivered, and wait for finality.
    Metric::new(Signal::RelayBacklog, "hyperlane_submitter_queue_length")
        .without(&[("queue_name", &["confirm_queue"])]),
    Metric::new(Signal::RelayBacklogAge, "hyperlane_submitter_queue_length")
        .without(&[("queue_name", &["confirm_queue"])])
        .by(Combine::Max)
        .how(How::NotZero),
    // The oldest of the loops that read the chains counts.
    // In agents 1.6 to 2.3 `tx_id_task` waits for the next message, however long that takes (`contract_sync/mod.rs`).
    Metric::new(Signal::RelayEventsAge, "hyperlane_contract_sync_liveness")
        .without(&[("task", &["tx_id_task"])])
        .by(Combine::Min)
        .how(How::SinceUnix),
    // One height per chain.
    Metric::new(Signal::RelayEventsAge, "hyperlane_block_height").by(Combine::Max).how(How::Unchanged),
    Metric::new(Signal::RelayLag, "hyperlane_block_height").by(Combine::Max).how(How::HeightOfChain),
    Metric::new(DELIVERIES, "hyperlane_operations_processed_count").with(&[("phase", "confirmed")]),
    Metric::new(FAILING_CHECKS, "hyperlane_critical_error"),
    Metric::new(Signal::WalletBalance, "hyperlane_wallet_balance").by(Combine::Min),
];
