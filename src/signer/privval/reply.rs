//! PURE. The signer's answers.

use mainstay_core::signal::text::first_chars;
use prost::{Message, encoding};
use tendermint_proto::v0_38::{
    crypto::{PublicKey, public_key::Sum::Ed25519},
    privval::RemoteSignerError,
};

use super::message::{Proposal, Vote};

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

/// The form that all answers share. A request does not show the node's version: 0.x reads a public key from the content, and 1.x
/// from the last two fields. Each skips the rest.
#[derive(Message)]
pub(super) struct Answer {
    /// The vote, the proposal or the public key. Present even if it is empty.
    #[prost(bytes = "vec", optional, tag = "1")]
    pub content: Option<Vec<u8>>,
    #[prost(message, optional, tag = "2")]
    pub error: Option<RemoteSignerError>,
    #[prost(bytes = "vec", tag = "3")]
    key: Vec<u8>,
    #[prost(string, tag = "4")]
    key_type: String,
}

impl Reply<'_> {
    /// Appends the message with its length in front.
    pub fn write(&self, out: &mut Vec<u8>) {
        let answer = |content| Answer { content: Some(content), ..Answer::default() };
        let refusal = |content, why| {
            // CometBFT's own signer always sends this code.
            let error = RemoteSignerError { code: 0, description: first_chars(why, LONGEST_REASON).into() };
            Answer { error: Some(error), ..answer(content) }
        };
        let (number, answer) = match self {
            Self::PubKey(key) => {
                let content = PublicKey { sum: Some(Ed25519(key.to_vec())) }.encode_to_vec();
                (2, Answer { key: key.to_vec(), key_type: "ed25519".into(), ..answer(content) })
            }
            Self::NoPubKey(why) => (2, refusal(Vec::new(), why)),
            Self::Vote(vote) => (4, answer(Vote { extension: &[], ..vote.clone() }.to_message().encode_to_vec())),
            Self::NoVote(why) => (4, refusal(Vote::default().to_message().encode_to_vec(), why)),
            Self::Proposal(proposal) => (6, answer(proposal.to_message().encode_to_vec())),
            Self::NoProposal(why) => (6, refusal(Proposal::default().to_message().encode_to_vec(), why)),
            Self::NoBytes(why) => (10, refusal(Vec::new(), why)),
            Self::Pong => (8, Answer::default()),
        };
        encoding::encode_varint(encoding::message::encoded_len(number, &answer) as u64, out);
        encoding::message::encode(number, &answer, out);
    }
}
