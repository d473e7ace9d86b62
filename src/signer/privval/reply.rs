//! PURE. The signer's answers.

use mainstay_core::signal::text::first_chars;

use super::{
    message::{Proposal, Vote},
    wire::{put_bytes, put_delimited, put_message},
};

/// The longest message that a node accepts (bytes), `maxRemoteSignerMsgSize` of `privval/signer_endpoint.go`. A longer one
/// halts the node. The answer to a valid vote or proposal (see [`Unfit`](super::request::Unfit)) has a few hundred.
pub const LONGEST: usize = 10_240;

/// How many characters of a refusal's reason are sent.
const LONGEST_REASON: usize = 200;

/// An answer. After a refusal the node continues without the signature; without an answer it would freeze.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply<'a> {
    PubKey(&'a [u8; 32]),
    NoPubKey(&'a str),
    /// The vote with its signatures, but without its extension: the node has it, and reads no more than [`LONGEST`].
    Vote(Vote<'a>),
    /// A refusal and its reason.
    NoVote(&'a str),
    /// The proposal with its signature.
    Proposal(Proposal<'a>),
    /// A refusal and its reason.
    NoProposal(&'a str),
    /// A refusal to sign arbitrary bytes, and its reason.
    NoBytes(&'a str),
    Pong,
}

impl Reply<'_> {
    /// Appends the message with its length in front.
    pub fn write(&self, out: &mut Vec<u8>) {
        let (number, body) = match self {
            Self::PubKey(key) => {
                let mut sum = Vec::new();
                put_bytes(&mut sum, 1, *key);
                // A request does not show the node's version. 0.x reads field 1 and 1.x fields 3 and 4; each skips the rest.
                let mut body = answer(&sum, None);
                put_bytes(&mut body, 3, *key);
                put_bytes(&mut body, 4, b"ed25519");
                (2, body)
            }
            Self::NoPubKey(why) => (2, answer(&[], Some(why))),
            Self::Vote(vote) => (4, answer(&Vote { extension: &[], ..vote.clone() }.write(), None)),
            Self::NoVote(why) => (4, answer(&Vote::default().write(), Some(why))),
            Self::Proposal(proposal) => (6, answer(&proposal.write(), None)),
            Self::NoProposal(why) => (6, answer(&Proposal::default().write(), Some(why))),
            Self::NoBytes(why) => (10, answer(&[], Some(why))),
            Self::Pong => (8, Vec::new()),
        };
        let mut message = Vec::with_capacity(body.len() + 4);
        put_message(&mut message, number, &body);
        put_delimited(out, &message);
    }
}

/// The body of an answer: its content, present even if empty, and a `RemoteSignerError` for a refusal.
fn answer(content: &[u8], refusal: Option<&str>) -> Vec<u8> {
    let mut body = Vec::new();
    put_message(&mut body, 1, content);
    if let Some(why) = refusal {
        let mut error = Vec::new();
        // Field 1 is an error code. CometBFT's own signer always sends zero, which protobuf omits.
        put_bytes(&mut error, 2, first_chars(why, LONGEST_REASON).as_bytes());
        put_message(&mut body, 2, &error);
    }
    body
}
