//! PURE. The interface between the protocol, which has the socket and the key, and the guard, which knows the signed and the
//! reserved heights and decides about each signature.

use super::privval::{BlockId, Place, Timestamp};

/// A request to sign a valid vote or proposal of the signer's chain. If a vote is signed, its extension is signed too.
#[derive(Clone, Copy, Debug)]
pub struct SigningRequest<'a> {
    pub place: Place,
    pub block: BlockId<'a>,
    pub time: Timestamp,
    /// The bytes that [`SigningDecision::Sign`] signs.
    pub sign_bytes: &'a [u8],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SigningDecision {
    /// Sign as requested. The guard has already stored the decision durably, so the signature can leave immediately.
    ///
    /// Also the answer to a repeated request: equal sign-bytes have equal signatures (RFC 8032), so no signature has to be
    /// stored.
    Sign,
    /// The same content was signed before with another time: answer with the time and signature of these earlier sign-bytes.
    /// The signer compares the content once more, and refuses if it differs.
    SignAgain(Vec<u8>),
    /// Do not sign. The reason is sent to the node, which logs it.
    Refuse(String),
}

/// Decides about signatures, one request at a time and in order.
///
/// The node's consensus waits for each decision: it may take as long as a small write to a disk, but must not wait for the
/// network.
pub trait DoubleSignGuard {
    fn decide(&mut self, request: &SigningRequest<'_>) -> SigningDecision;
}
