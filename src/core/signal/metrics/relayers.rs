//! Relayers: Hermes 1.10 to 1.13 (`telemetry/src/state.rs`), the Go relayer v2 (`metrics.go`), Hyperlane agents.
//!
//! Hermes' `wallet_balance` has no timestamp and may freeze while relaying continues (informalsystems/hermes issue 4418):
//! use a `wallet` source to read the balance from the chain.

use super::{Combine, DELIVERIES, FAILING_CHECKS, How, Metric, START_PROGRESS, Signal};

const PACKET: &[(&str, &str)] = &[("type", "packet")];

/// Hermes scans its chains before it subscribes to their events (1.13, `supervisor/scan.rs`). It makes other queries, such as
/// those for the refresh of clients, also while it is deaf.
const fn scan(query_type: &'static [(&'static str, &'static str)]) -> Metric {
    Metric::new(START_PROGRESS, "queries_total").with(query_type).how(How::Progress)
}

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
    scan(&[("query_type", "query_client_connections")]),
    scan(&[("query_type", "query_connection")]),
    scan(&[("query_type", "query_connection_channels")]),
    scan(&[("query_type", "query_channel")]),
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
    // Agents 4.0 end the loops of a chain that they read from a scraper, and leave their last times on the page.
    Metric::new(Signal::RelayEventsAge, "hyperlane_contract_sync_liveness")
        .unless("hyperlane_relayer_scraper_websocket_authority")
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
