//! Failover of a validator of a real chain: its key moves between two members, which never sign the same height.
//!
//! `switch`, `escalation` and `second_signer` run on a cluster of any kind. The others need two nodes, because machines fail in them. An
//! oracle checks the signature logs of all signers, and all writes of the signing record are replayed. `handovers` has no
//! remote signers: there the oracle checks the nodes' logs, and which processes had the key.

mod conformance;
mod escalation;
pub mod frozen;
mod group;
mod keys;
pub mod members;
pub mod oracle;
mod second_signer;
mod shape;
mod switch;

pub mod chain;
mod demo;
mod everyday;
mod handovers;
mod machines;
mod picture;
mod records;
mod times;
mod unprotected;
