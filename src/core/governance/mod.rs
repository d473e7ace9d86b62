//! PURE. Proposals and slashing parameters of Cosmos SDK chains, and what they mean for policies and validators.

mod replay;
mod slashing;

pub use replay::{Jailing, Signatures, is_shared_miss};
pub use slashing::Slashing;

/// A part is `None` if it could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChainGovernance {
    pub proposals: Option<Vec<Proposal>>,
    pub slashing: Option<Slashing>,
    pub errors: Vec<String>,
}

/// A proposal in its voting period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    pub id: u64,
    pub title: String,
    pub ends: jiff::Timestamp,
    /// Each of our voters, with its vote if it has one.
    pub votes: Vec<(String, Option<String>)>,
    /// The parameters that it would set.
    pub slashing: Option<Slashing>,
}

impl ChainGovernance {
    /// With earlier values for what could not be read.
    #[must_use]
    pub fn or(self, before: Option<Self>) -> Self {
        let before = before.unwrap_or_default();
        Self {
            proposals: self.proposals.or(before.proposals),
            slashing: self.slashing.or(before.slashing),
            errors: self.errors,
        }
    }
}
