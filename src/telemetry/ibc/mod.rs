//! What the chains show of an IBC relayer: the packets that wait, its light clients, and its accounts.
//!
//! The queries are those of ibc-go 8.7, 10.3 and 11.1, sent as `abci_query` to the RPC that every node has. None lists old
//! packets, so a channel costs the same however many undeliverable ones it has.

pub mod messages;
mod packets;
mod question;
mod reader;
mod relayer;
mod report;

pub use reader::{Network, REQUEST_EVERY, Reader};
pub use relayer::Relayer;
