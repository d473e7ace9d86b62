//! PURE. Votes and proposals, as views of the messages of `proto/tendermint/types/types.proto` of `CometBFT` 0.38. They
//! borrow, because a vote may have an extension of nearly a mebibyte.

use tendermint_proto::{google::protobuf, v0_38::types};

use super::Malformed;

/// The type of a prevote, `SIGNED_MSG_TYPE_PREVOTE`.
pub const PREVOTE: i32 = 1;
/// The type of a precommit, `SIGNED_MSG_TYPE_PRECOMMIT`.
pub const PRECOMMIT: i32 = 2;
/// The type of a proposal, `SIGNED_MSG_TYPE_PROPOSAL`.
pub const PROPOSAL: i32 = 32;

/// A vote. Its content is not validated here, but in [`super::request`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Vote<'a> {
    /// [`PREVOTE`] or [`PRECOMMIT`].
    pub kind: i32,
    pub height: i64,
    pub round: i32,
    /// Zero for nil.
    pub block: BlockId<'a>,
    /// When the node created it. Part of the sign-bytes.
    pub time: Timestamp,
    /// Address of the validator. Not part of the sign-bytes.
    pub address: &'a [u8],
    /// Index in the validator set. Not part of the sign-bytes.
    pub index: i32,
    pub signature: &'a [u8],
    /// Data that the application adds to a precommit. It has its own signature.
    pub extension: &'a [u8],
    pub extension_signature: &'a [u8],
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposal<'a> {
    /// [`PROPOSAL`].
    pub kind: i32,
    pub height: i64,
    pub round: i32,
    /// The round of the block's proof of lock; -1 if there is none.
    pub pol_round: i32,
    pub block: BlockId<'a>,
    /// When the node created it. Part of the sign-bytes.
    pub time: Timestamp,
    pub signature: &'a [u8],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BlockId<'a> {
    pub hash: &'a [u8],
    pub parts: PartSetHeader<'a>,
}

/// Number and root hash of the parts in which a block is gossiped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartSetHeader<'a> {
    pub total: u32,
    pub hash: &'a [u8],
}

/// A time between the years 1 and 9999.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp {
    seconds: i64,
    nanos: i32,
}

impl<'a> Vote<'a> {
    pub fn of(vote: &'a types::Vote) -> Result<Self, Malformed> {
        Ok(Self {
            kind: vote.r#type,
            height: vote.height,
            round: vote.round,
            block: vote.block_id.as_ref().map_or_default(BlockId::of),
            time: Timestamp::of(vote.timestamp)?,
            address: &vote.validator_address,
            index: vote.validator_index,
            signature: &vote.signature,
            extension: &vote.extension,
            extension_signature: &vote.extension_signature,
        })
    }

    pub(super) fn to_message(&self) -> types::Vote {
        types::Vote {
            r#type: self.kind,
            height: self.height,
            round: self.round,
            block_id: Some(self.block.to_message()),
            timestamp: Some(self.time.to_message()),
            validator_address: self.address.into(),
            validator_index: self.index,
            signature: self.signature.into(),
            extension: self.extension.into(),
            extension_signature: self.extension_signature.into(),
        }
    }
}

impl<'a> Proposal<'a> {
    pub fn of(proposal: &'a types::Proposal) -> Result<Self, Malformed> {
        let types::Proposal { r#type: kind, height, round, pol_round, timestamp, .. } = *proposal;
        let (block, time) = (proposal.block_id.as_ref().map_or_default(BlockId::of), Timestamp::of(timestamp)?);
        Ok(Self { kind, height, round, pol_round, block, time, signature: &proposal.signature })
    }

    pub(super) fn to_message(&self) -> types::Proposal {
        let Self { kind, height, round, pol_round, block, time, signature } = *self;
        let (block_id, timestamp) = (Some(block.to_message()), Some(time.to_message()));
        types::Proposal {
            r#type: kind,
            height,
            round,
            pol_round,
            block_id,
            timestamp,
            signature: signature.into(),
        }
    }
}

impl<'a> BlockId<'a> {
    fn of(block: &'a types::BlockId) -> Self {
        let parts =
            block.part_set_header.as_ref().map_or_default(|of| PartSetHeader { total: of.total, hash: &of.hash });
        Self { hash: &block.hash, parts }
    }

    fn to_message(self) -> types::BlockId {
        let parts = types::PartSetHeader { total: self.parts.total, hash: self.parts.hash.into() };
        types::BlockId { hash: self.hash.into(), part_set_header: Some(parts) }
    }

    /// Whether a vote for this is a vote for nil.
    pub fn is_nil(&self) -> bool {
        *self == Self::default()
    }

    /// Whether hash and parts have valid sizes.
    pub const fn is_complete(&self) -> bool {
        self.hash.len() == 32 && self.parts.total > 0 && self.parts.hash.len() == 32
    }
}

impl Timestamp {
    /// The value of an absent time in `CometBFT`: Go's zero time, the beginning of the year 1, not of 1970.
    pub const ABSENT: Self = Self { seconds: -62_135_596_800, nanos: 0 };

    /// From seconds and nanoseconds since the Unix epoch; `None` outside the range of protobuf.
    pub fn new(seconds: i64, nanos: i32) -> Option<Self> {
        const YEAR_10000: i64 = 253_402_300_800;
        let exists = (Self::ABSENT.seconds..YEAR_10000).contains(&seconds) && (0..1_000_000_000).contains(&nanos);
        exists.then_some(Self { seconds, nanos })
    }

    /// Nanoseconds since the Unix epoch.
    pub fn in_nanos(self) -> i128 {
        i128::from(self.seconds) * 1_000_000_000 + i128::from(self.nanos)
    }

    pub(super) fn of(time: Option<protobuf::Timestamp>) -> Result<Self, Malformed> {
        time.map_or(Some(Self::ABSENT), |time| Self::new(time.seconds, time.nanos)).ok_or(Malformed::Field("time"))
    }

    pub(super) const fn to_message(self) -> protobuf::Timestamp {
        protobuf::Timestamp { seconds: self.seconds, nanos: self.nanos }
    }
}

impl Default for Timestamp {
    fn default() -> Self {
        Self::ABSENT
    }
}
