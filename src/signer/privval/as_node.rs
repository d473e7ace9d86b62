//! PURE. The node's side of the protocol, which the signer speaks to tmkms (0.15.0, `src/rpc.rs`).

use prost::{Message as _, encoding::decode_key};
use tendermint_proto::v0_38::privval::{
    Message, PingRequest, PubKeyRequest, SignProposalRequest, SignVoteRequest, message::Sum,
};

use super::{
    Malformed,
    message::{Proposal, Vote},
    reply::Answer,
};

/// A request with its length in front.
#[derive(Clone, Debug)]
pub struct Question {
    /// The number of the field that has its answer.
    answer: u32,
    pub frame: Vec<u8>,
}

impl Question {
    pub fn ping() -> Self {
        Self::new(Sum::PingRequest(PingRequest {}), 8)
    }

    pub fn public_key(chain: &str) -> Self {
        Self::new(Sum::PubKeyRequest(PubKeyRequest { chain_id: chain.into() }), 2)
    }

    pub fn vote(chain: &str, vote: &Vote<'_>) -> Self {
        let vote = Some(Vote { signature: &[], extension_signature: &[], ..vote.clone() }.to_message());
        Self::new(Sum::SignVoteRequest(SignVoteRequest { vote, chain_id: chain.into() }), 4)
    }

    pub fn proposal(chain: &str, proposal: &Proposal<'_>) -> Self {
        let proposal = Some(Proposal { signature: &[], ..proposal.clone() }.to_message());
        Self::new(Sum::SignProposalRequest(SignProposalRequest { proposal, chain_id: chain.into() }), 6)
    }

    fn new(request: Sum, answer: u32) -> Self {
        Self { answer, frame: Message { sum: Some(request) }.encode_length_delimited_to_vec() }
    }

    /// The encoded vote, proposal or public key, or the reason of a refusal. Fails for the answer to another kind of request.
    pub fn read_answer(&self, mut message: &[u8]) -> Result<Result<Vec<u8>, String>, Malformed> {
        if decode_key(&mut message)?.0 != self.answer {
            return Err(Malformed::Field("answer to this request"));
        }
        let Answer { content, error, .. } = Answer::decode_length_delimited(message)?;
        Ok(error.map_or(Ok(content.unwrap_or_default()), |error| Err(error.description)))
    }
}
