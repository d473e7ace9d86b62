//! PURE. The node's requests, and the validation of votes and proposals.

pub use mainstay_signing::signing::Step;
use prost::{Message as _, encoding::decode_key};
use tendermint_proto::v0_38::privval::{Message, message::Sum};

use super::{
    Malformed,
    message::{PRECOMMIT, PREVOTE, PROPOSAL, Proposal, Vote},
};

/// Size of an address (bytes).
pub const ADDRESS: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request<'a> {
    /// A request for the public key.
    PubKey {
        chain: &'a str,
    },
    Vote {
        chain: &'a str,
        vote: Vote<'a>,
    },
    Proposal {
        chain: &'a str,
        proposal: Proposal<'a>,
    },
    Ping,
    /// A request of `CometBFT` 1.x or Celestia to sign arbitrary bytes.
    Bytes,
}

/// A request that this signer refuses in every signing term. The node may go on voting, so nothing else would show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unknown {
    #[error("request 9, to sign arbitrary bytes")]
    Bytes,
    #[error("a vote or proposal of an unknown type")]
    SignedType,
    #[error("request {0}")]
    Request(u32),
}

impl Unknown {
    pub fn find(message: &[u8]) -> Option<Self> {
        let decoded = Decoded::read(message);
        let place = match decoded.as_ref().map_err(Clone::clone).and_then(Decoded::to_request) {
            Ok(Request::Bytes) => return Some(Self::Bytes),
            Err(Malformed::UnknownRequest(number)) => return Some(Self::Request(number)),
            Ok(Request::Vote { vote, .. }) => vote.place(),
            Ok(Request::Proposal { proposal, .. }) => proposal.place(),
            Ok(Request::Ping | Request::PubKey { .. }) | Err(_) => return None,
        };
        (place == Err(Unfit::Kind)).then_some(Self::SignedType)
    }

    /// Its name in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Bytes => "bytes",
            Self::SignedType => "signed_type",
            Self::Request(_) => "other",
        }
    }
}

/// Height, round and step of a signature, ordered by time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    pub height: u64,
    pub round: u32,
    pub step: Step,
}

/// Why a vote or proposal is invalid. The rules are those of `ValidateBasic` in `CometBFT`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    #[error("not a vote or proposal of a known type")]
    Kind,
    #[error("the height is not positive")]
    Height,
    #[error("the round is negative")]
    Round,
    #[error("the round of the lock is below -1")]
    PolRound,
    /// Neither complete nor nil, which only votes may have.
    #[error("the block is incomplete")]
    Block,
    #[error("the validator's address or index is invalid")]
    Address,
    #[error("only a precommit for a block can have an extension")]
    Extension,
}

/// A message of the node. `None` is the request to sign bytes, which 0.38 does not know.
#[derive(Debug)]
pub struct Decoded(Option<Sum>);

impl Decoded {
    pub fn read(message: &[u8]) -> Result<Self, Malformed> {
        match (Message::decode(message)?.sum, decode_key(&mut &*message)?.0) {
            (sum, 1..=9) => Ok(Self(sum)),
            // The answer to request 9.
            (_, 10) => Err(Malformed::NotARequest),
            (_, number) => Err(Malformed::UnknownRequest(number)),
        }
    }

    /// `skip_extension_signing` of 1.x is only a permission: the node discards a signature that it does not need.
    pub fn to_request(&self) -> Result<Request<'_>, Malformed> {
        Ok(match &self.0 {
            Some(Sum::PubKeyRequest(of)) => Request::PubKey { chain: &of.chain_id },
            Some(Sum::SignVoteRequest(of)) => {
                let vote = Vote::of(of.vote.as_ref().ok_or(Malformed::Field("vote"))?)?;
                Request::Vote { chain: &of.chain_id, vote }
            }
            Some(Sum::SignProposalRequest(of)) => {
                let proposal = Proposal::of(of.proposal.as_ref().ok_or(Malformed::Field("proposal"))?)?;
                Request::Proposal { chain: &of.chain_id, proposal }
            }
            Some(Sum::PingRequest(_)) => Request::Ping,
            Some(_) => return Err(Malformed::NotARequest),
            None => Request::Bytes,
        })
    }
}

impl Vote<'_> {
    /// Its height, round and step, if it is valid.
    pub fn place(&self) -> Result<Place, Unfit> {
        let step = match self.kind {
            PREVOTE => Step::Prevote,
            PRECOMMIT => Step::Precommit,
            _ => return Err(Unfit::Kind),
        };
        if !self.block.is_nil() && !self.block.is_complete() {
            return Err(Unfit::Block);
        }
        if self.address.len() != ADDRESS || self.index < 0 {
            return Err(Unfit::Address);
        }
        if !self.extension.is_empty() && !self.is_extended() {
            return Err(Unfit::Extension);
        }
        place(self.height, self.round, step)
    }

    /// Whether its extension has to be signed, even if empty. As in `signVote` of `privval/file.go`: for every precommit for
    /// a block, and for nothing else.
    pub fn is_extended(&self) -> bool {
        self.kind == PRECOMMIT && !self.block.is_nil()
    }
}

impl Proposal<'_> {
    /// Its height, round and step, if it is valid.
    pub fn place(&self) -> Result<Place, Unfit> {
        if self.kind != PROPOSAL {
            return Err(Unfit::Kind);
        }
        if self.pol_round < -1 {
            return Err(Unfit::PolRound);
        }
        if !self.block.is_complete() {
            return Err(Unfit::Block);
        }
        place(self.height, self.round, Step::Propose)
    }
}

fn place(height: i64, round: i32, step: Step) -> Result<Place, Unfit> {
    let height = u64::try_from(height).ok().filter(|height| *height > 0).ok_or(Unfit::Height)?;
    let round = round.try_into().map_err(|_| Unfit::Round)?;
    Ok(Place { height, round, step })
}
