//! PURE. The node's requests, and the validation of votes and proposals.

use super::{
    message::{PRECOMMIT, PREVOTE, PROPOSAL, Proposal, Vote},
    wire::{Fields, Malformed, once},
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
    Request(u64),
}

impl Unknown {
    pub fn find(message: &[u8]) -> Option<Self> {
        let place = match Request::read(message) {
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

/// A step of a round, in the order in which a validator goes through them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Step {
    Propose,
    Prevote,
    Precommit,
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

impl<'a> Request<'a> {
    /// Parses a message. Anything but a request is malformed.
    pub fn read(message: &'a [u8]) -> Result<Self, Malformed> {
        let mut only = None;
        let mut fields = Fields::of(message);
        while let Some(field) = fields.read()? {
            let request = match field.number {
                1 => Self::PubKey { chain: read_chain(field.bytes()?)? },
                3 => {
                    let (vote, chain) = read_signable(field.bytes()?)?;
                    Self::Vote { chain, vote: Vote::read(vote)? }
                }
                5 => {
                    let (proposal, chain) = read_signable(field.bytes()?)?;
                    Self::Proposal { chain, proposal: Proposal::read(proposal)? }
                }
                7 => {
                    field.bytes()?;
                    Self::Ping
                }
                9 => {
                    field.bytes()?;
                    Self::Bytes
                }
                // The answers to these.
                2 | 4 | 6 | 8 | 10 => return Err(Malformed::NotARequest),
                number => return Err(Malformed::UnknownRequest(number)),
            };
            once(&mut only, field, request)?;
        }
        only.ok_or(Malformed::NotARequest)
    }
}

fn read_chain(bytes: &[u8]) -> Result<&str, Malformed> {
    let mut chain = None;
    let mut fields = Fields::of(bytes);
    while let Some(field) = fields.read()? {
        if field.number == 1 {
            once(&mut chain, field, field.text()?)?;
        }
    }
    Ok(chain.unwrap_or_default())
}

/// `SignVoteRequest` and `SignProposalRequest`: what to sign, and the chain. `skip_extension_signing` of 1.x is only a
/// permission: the node discards a signature that it does not need.
fn read_signable(bytes: &[u8]) -> Result<(&[u8], &str), Malformed> {
    let (mut what, mut chain) = (None, None);
    let mut fields = Fields::of(bytes);
    while let Some(field) = fields.read()? {
        match field.number {
            1 => once(&mut what, field, field.bytes()?)?,
            2 => once(&mut chain, field, field.text()?)?,
            _ => {}
        }
    }
    Ok((what.ok_or(Malformed::Missing(1))?, chain.unwrap_or_default()))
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
