//! PURE. The sign-bytes: the canonical form of a vote, a proposal or a vote's extension, with its length in front.
//!
//! As in `types/canonical.go` and `proto/tendermint/types/canonical.proto` of `CometBFT` 0.38. Height and round take eight
//! bytes each and are omitted if zero; the time is always present; a vote for nil has no block.

use prost::Message;
use sha2::{Digest, Sha256};
use tendermint_proto::v0_38::types::{
    CanonicalBlockId, CanonicalPartSetHeader, CanonicalProposal, CanonicalVote, CanonicalVoteExtension,
};

use super::{
    Malformed,
    message::{BlockId, PRECOMMIT, PREVOTE, PROPOSAL, Proposal, Timestamp, Vote},
    request::{Place, Step},
};

/// The sign-bytes of `vote` on the chain `chain`.
pub fn vote(chain: &str, vote: &Vote<'_>) -> Vec<u8> {
    let (r#type, height, round) = (vote.kind, vote.height, vote.round.into());
    let (block_id, timestamp) = (block(vote.block), Some(vote.time.to_message()));
    CanonicalVote { r#type, height, round, block_id, timestamp, chain_id: chain.into() }
        .encode_length_delimited_to_vec()
}

/// The sign-bytes of `proposal` on the chain `chain`.
pub fn proposal(chain: &str, proposal: &Proposal<'_>) -> Vec<u8> {
    let (height, round, pol_round) = (proposal.height, proposal.round.into(), proposal.pol_round.into());
    let (block_id, timestamp) = (block(proposal.block), Some(proposal.time.to_message()));
    // Always this type, whatever the proposal's own field says.
    CanonicalProposal { r#type: PROPOSAL, height, round, pol_round, block_id, timestamp, chain_id: chain.into() }
        .encode_length_delimited_to_vec()
}

/// The sign-bytes of the extension of `vote` on the chain `chain`. An empty extension is signed, too.
pub fn extension(chain: &str, vote: &Vote<'_>) -> Vec<u8> {
    let (extension, height, round) = (vote.extension.into(), vote.height, vote.round.into());
    CanonicalVoteExtension { extension, height, round, chain_id: chain.into() }.encode_length_delimited_to_vec()
}

fn block(block: BlockId<'_>) -> Option<CanonicalBlockId> {
    let parts = CanonicalPartSetHeader { total: block.parts.total, hash: block.parts.hash.into() };
    (!block.is_nil()).then(|| CanonicalBlockId { hash: block.hash.into(), part_set_header: Some(parts) })
}

/// The content of the sign-bytes of a vote or a proposal, for comparison with later requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signed {
    pub place: Place,
    pub time: Timestamp,
    /// The bytes before and after the time.
    around: (Vec<u8>, Vec<u8>),
}

impl Signed {
    /// Reads sign-bytes of a vote or a proposal, only exactly as [`vote`] and [`proposal`] write them.
    pub fn read(sign_bytes: &[u8]) -> Result<Self, Malformed> {
        // The time and the chain come last. What is left without them are the bytes before the time.
        macro_rules! split {
            ($canonical:ident) => {{
                let mut of = $canonical::decode_length_delimited(sign_bytes)?;
                let is_exact = of.encode_length_delimited_to_vec() == sign_bytes;
                let time = of.timestamp.take().filter(|_| is_exact).ok_or(Malformed::Field("canonical form"))?;
                let after = $canonical { chain_id: std::mem::take(&mut of.chain_id), ..Default::default() };
                (of.height, of.round, time, (of.encode_to_vec(), after.encode_to_vec()))
            }};
        }
        // Every such message begins with its type, which is all that this decodes.
        let (step, (height, round, time, around)) = match i32::decode_length_delimited(sign_bytes)? {
            PROPOSAL => (Step::Propose, split!(CanonicalProposal)),
            PREVOTE => (Step::Prevote, split!(CanonicalVote)),
            PRECOMMIT => (Step::Precommit, split!(CanonicalVote)),
            _ => return Err(Malformed::Field("type")),
        };
        let height = height.try_into().map_err(|_| Malformed::Field("height"))?;
        let round = round.try_into().map_err(|_| Malformed::Field("round"))?;
        Ok(Self { place: Place { height, round, step }, time: Timestamp::of(Some(time))?, around })
    }

    /// A digest of the content without the time: a SHA-256 of the bytes before and after it. `CometBFT` does not sign a
    /// vote with the same content again: it gets the time and signature of the first one (`checkVotesOnlyDifferByTimestamp` of
    /// `privval/file.go`).
    pub fn content(&self) -> [u8; 32] {
        let (before, after) = &self.around;
        let mut hash = Sha256::new();
        // The length makes the boundary between the two parts unambiguous.
        hash.update(u64::try_from(before.len()).unwrap_or(u64::MAX).to_be_bytes());
        hash.update(before);
        hash.update(after);
        hash.finalize().into()
    }
}
