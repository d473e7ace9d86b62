//! What the operator and the signer share to reach the outside: the clock, the HTTP client with its address rules, and the
//! HTTP server.

// `clippy.toml` refuses to read the clock; only crates with I/O may.
#![allow(clippy::disallowed_methods)]

pub mod address;
mod client;
mod clock;
mod connection;
pub mod credential;
mod direct;
mod environment;
mod exchange;
mod failure;
mod listener;
mod server;
pub mod tls;
mod transport;

pub use client::{Answer, BEGINNING, BODY_CAP, BuildError, Client, Deadline, Failure, Piece};
pub use clock::{Clock, SystemClock, VirtualClock};
pub use connection::note_connection;
pub use environment::Environment;
pub use server::{ServeError, listen, serve};
pub use transport::{Canned, SendError, Servers, Transport};
