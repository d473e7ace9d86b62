//! PURE. The remote signer protocol of `CometBFT` 0.38 (`proto/tendermint/privval/types.proto`) and 1.0
//! (`proto/cometbft/privval/v1/types.proto`), and the sign-bytes.
//!
//! The node sends requests, and the signer answers each one once and in order. Both send a `Message` with its length in
//! front.

pub mod as_node;
pub mod canonical;
pub mod message;
pub mod reply;
pub mod request;
pub mod wire;

pub use message::{BlockId, PartSetHeader, Proposal, Timestamp, Vote};
pub use reply::Reply;
pub use request::{Place, Request, Step, Unknown};
pub use wire::Malformed;
