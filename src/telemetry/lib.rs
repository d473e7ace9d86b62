//! I/O: polls the nodes. Every kind of source implements [`Source`].
//!
//! A poll never fails: it has a value or a reason for every signal of its source. Only a refused connection or no
//! answer sets `reachable` to 0. An invalid answer or an error on our side is `Unknown` and never leads to an action.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

mod any_source;
mod ask;
mod attestations;
mod beacon_duties;
mod block_age;
pub mod cometbft;
mod compared_heights;
mod consensus;
mod execution;
pub mod exposition;
mod extract;
mod forks;
mod heights;
mod hermes_backlog;
mod hermes_gauges;
mod http_json;
pub mod ibc;
pub mod identify;
pub mod key_activity;
mod number;
mod onchain;
mod op_node;
mod peer_heads;
mod polled_node;
mod prometheus;
mod readiness;
mod report;
mod requests;
mod runner;
mod runway;
mod schedule;
mod scrape;
mod shared;
mod simple;
mod solana;
mod source;
mod stateless_blocks;
mod substrate;
mod support;
mod syncing;
mod syncing_claim;
mod time_limit;
mod validators;
mod vote_accounts;
mod vote_credits;
pub mod witness;
mod work;

pub use any_source::{AnySource, Scheduled};
pub use ask::Endpoint;
pub use beacon_duties::BeaconReader;
pub use compared_heights::ComparedHeights;
pub use prometheus::{History, Prometheus, Query};
pub use runner::{Asks, Probe, ProbeKey, Runner, SIMULTANEOUS_POLLS};
pub use schedule::{Demand, Flag};
pub use scrape::{PAGE_CAP, PageParser};
pub use shared::SharedAnswers;
pub use source::{Expected, Source, Target};
pub use stateless_blocks::drop_blocks_above_head;
pub use validators::find_slashed;
pub use vote_accounts::{VoteReader, leader_slots};
