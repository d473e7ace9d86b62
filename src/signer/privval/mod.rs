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

pub use message::{BlockId, PartSetHeader, Proposal, Timestamp, Vote};
pub use reply::Reply;
pub use request::{Decoded, Place, Request, Step, Unknown};

/// Why a message cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    #[error(transparent)]
    Protobuf(#[from] prost::DecodeError),
    #[error("its {0} is missing or out of range")]
    Field(&'static str),
    #[error("the message is no request")]
    NotARequest,
    /// Of a fork, or of a later version.
    #[error("unknown request {0}")]
    UnknownRequest(u32),
}
