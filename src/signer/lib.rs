//! `mainstay signer`: the remote signer of a `CometBFT` 0.38 node. It signs only heights that are reserved for its signing
//! term. The rules are in `mainstay_signing::signing`, pure and model-checked; this module has the socket, the key, the disk
//! and the API server.
//!
//! - `privval/` is the protocol, tested against vectors made by `CometBFT`. [`answer`] answers one request and asks a
//!   [`DoubleSignGuard`] about every vote and proposal. [`frame`] and [`dial`] are the socket, [`key`] and [`state`] the
//!   node's files. A [`key_store`] signs what the guard has approved: that key, or tmkms through [`kms`].
//! - [`durable_guard`] is the guard in production: it stores each decision ([`store`], [`signature_log`]) before the
//!   signature leaves. [`follow`] reads and writes the signing record for it, through a [`registry`].
//! - [`chain`] and [`commit`] look for signatures of the key that this signer did not make; the [`first_signature`] signature waits
//!   for them. [`light_client`] verifies the commits that renew its heights.
//! - [`process`] runs all of it, with what every process of a [`member`] needs.
//! - [`launcher`] starts and stops a signer that has no such socket. A [`backend`] gives a running client its key
//!   ([`keymanager`], for Ethereum) or its identity ([`solana`]); [`client`] finds and ends the client's processes.
//!
//! An audit of what decides about a signature needs `decide.rs`, `state.rs`, `watch.rs` and `reach.rs` of
//! `mainstay_signing::signing`, and here `answer.rs`, `double_sign_guard.rs`, `durable_guard.rs`, `light_client.rs` and `store.rs`.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

pub mod adoption_floor;
#[deny(clippy::disallowed_methods)]
pub mod answer;
pub mod arbiter;
pub mod backend;
mod boot_clock;
pub mod chain;
pub mod client;
#[deny(clippy::disallowed_methods)]
pub mod commit;
pub mod counts;
pub mod dial;
#[deny(clippy::disallowed_methods)]
pub mod double_sign_guard;
pub mod durable_file;
pub mod durable_guard;
mod file_access;
#[deny(clippy::disallowed_methods)]
pub mod first_signature;
pub mod follow;
pub mod frame;
pub mod key;
pub mod key_store;
pub mod keymanager;
pub mod kms;
pub mod last_height;
pub mod launcher;
pub mod light_client;
pub mod member;
pub mod messages;
mod operator_wait;
#[deny(clippy::disallowed_methods)]
pub mod privval;
pub mod process;
pub mod registry;
pub mod signature_log;
pub mod solana;
pub mod state;
pub mod status_server;
pub mod store;
mod supervise;

pub use answer::Outcome;
pub use counts::Counts;
pub use dial::{converse, dial};
pub use double_sign_guard::{DoubleSignGuard, SigningDecision, SigningRequest};
pub use key::Key;
pub use key_store::Signer;
pub use state::State;
