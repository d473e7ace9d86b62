//! The node's side: builds requests as bytes, and verifies the signatures in the answers.

use std::collections::BTreeMap;

use mainstay_signer::{
    DoubleSignGuard,
    frame::Broken,
    privval::{
        Place, Proposal, Vote, canonical,
        message::{PRECOMMIT, PREVOTE, PROPOSAL},
        reply,
    },
};
use prost::Message as _;
use ring::signature::{ED25519, UnparsedPublicKey};
use tendermint_proto::v0_38::privval::{Message, SignedProposalResponse, SignedVoteResponse, message::Sum};

use super::fields::{put_bytes, put_delimited, put_int, put_message};
use crate::signer::{CHAIN, exchange_messages, key, messages};

/// A request for a signature.
#[derive(Clone, Copy, Debug)]
pub struct SignRequest {
    pub kind: i32,
    pub height: i64,
    pub round: i32,
    /// The value of every byte of the block's hash; `None` for nil.
    pub block: Option<u8>,
    pub seconds: i64,
}

/// A prevote for a block.
pub const fn prevote(height: i64, block: u8) -> SignRequest {
    SignRequest { kind: PREVOTE, height, round: 0, block: Some(block), seconds: 1_000 }
}

impl SignRequest {
    /// The request in its wire format, with an extension of this size (bytes).
    pub fn extended(&self, extension: usize) -> Vec<u8> {
        let (of_proposal, mut content, mut time) = (self.kind == PROPOSAL, Vec::new(), Vec::new());
        put_int(&mut time, 1, self.seconds);
        put_int(&mut content, 1, self.kind.into());
        put_int(&mut content, 2, self.height);
        put_int(&mut content, 3, self.round.into());
        if of_proposal {
            put_int(&mut content, 4, -1);
        }
        put_message(&mut content, if of_proposal { 5 } else { 4 }, &self.block.map_or_else(Vec::new, block));
        put_message(&mut content, if of_proposal { 6 } else { 5 }, &time);
        if !of_proposal {
            put_bytes(&mut content, 6, &[7; 20]);
            put_bytes(&mut content, 9, &vec![8; extension]);
        }
        let (mut body, mut message, mut frame) = (Vec::new(), Vec::new(), Vec::new());
        put_message(&mut body, 1, &content);
        put_bytes(&mut body, 2, CHAIN.as_bytes());
        put_message(&mut message, if of_proposal { 5 } else { 3 }, &body);
        put_delimited(&mut frame, &message);
        frame
    }

    /// The request in its wire format.
    pub fn frame(&self) -> Vec<u8> {
        self.extended(0)
    }
}

fn block(byte: u8) -> Vec<u8> {
    let (mut parts, mut block) = (Vec::new(), Vec::new());
    put_int(&mut parts, 1, 1);
    put_bytes(&mut parts, 2, &[byte; 32]);
    put_bytes(&mut block, 1, &[byte; 32]);
    put_message(&mut block, 2, &parts);
    block
}

/// The types of signed messages, in the order of a round.
pub const KINDS: [i32; 3] = [PROPOSAL, PREVOTE, PRECOMMIT];

/// The sign-bytes of all signatures of the key, by height, round and step.
#[derive(Clone, Debug, Default)]
pub struct Signatures(BTreeMap<Place, Vec<u8>>);

impl Signatures {
    /// Sends `requests` to the signer and checks every signature. Returns the numbers of signatures and of other answers.
    pub fn send(
        &mut self,
        requests: &[u8],
        double_sign_guard: &mut impl DoubleSignGuard,
    ) -> Result<(usize, usize), Broken> {
        let (answers, ended, _) = exchange_messages(requests, double_sign_guard);
        let (mut signed, mut others) = (0, 0);
        for message in messages(&answers) {
            assert!(message.len() <= reply::LONGEST);
            if self.read(message) {
                signed += 1;
            } else {
                others += 1;
            }
        }
        ended.map(|()| (signed, others))
    }

    /// Whether an answer is a signature. Panics if it contradicts an earlier one.
    pub fn read(&mut self, message: &[u8]) -> bool {
        let (sign_bytes, signature) = match Message::decode(message).unwrap().sum {
            Some(Sum::SignedVoteResponse(SignedVoteResponse { vote: Some(vote), error: None })) => {
                (canonical::vote(CHAIN, &Vote::of(&vote).unwrap()), vote.signature)
            }
            Some(Sum::SignedProposalResponse(SignedProposalResponse {
                proposal: Some(proposal),
                error: None,
            })) => (canonical::proposal(CHAIN, &Proposal::of(&proposal).unwrap()), proposal.signature),
            _ => return false,
        };
        UnparsedPublicKey::new(&ED25519, *key().public()).verify(&sign_bytes, &signature).unwrap();
        let place = canonical::Signed::read(&sign_bytes).unwrap().place;
        let before = self.0.entry(place).or_insert_with(|| sign_bytes.clone());
        assert_eq!(*before, sign_bytes, "signed twice at {place:?}");
        true
    }

    /// All signed heights, rounds and steps, in order.
    pub fn places(&self) -> Vec<Place> {
        self.0.keys().copied().collect()
    }
}
