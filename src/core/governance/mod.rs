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
    /// Each of our voters that could be read, with its vote if it has one.
    pub votes: Vec<(String, Option<String>)>,
    /// The others.
    pub unread_voters: Vec<String>,
    /// The parameters that it would set.
    pub slashing: Option<Slashing>,
}

impl ChainGovernance {
    /// With earlier values for what could not be read.
    #[must_use]
    pub fn or(mut self, before: Option<Self>) -> Self {
        let before = before.unwrap_or_default();
        for Proposal { id, votes, unread_voters, .. } in self.proposals.iter_mut().flatten() {
            for known in before.proposals.iter().flatten().filter(|of| of.id == *id).flat_map(|of| &of.votes) {
                if votes.iter().all(|(voter, _)| *voter != known.0) {
                    votes.push(known.clone());
                    unread_voters.retain(|voter| *voter != known.0);
                }
            }
        }
        Self {
            proposals: self.proposals.or(before.proposals),
            slashing: self.slashing.or(before.slashing),
            errors: self.errors,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreadable_vote_keeps_its_last_value() {
        let read = |votes: &[(&str, Option<&str>)]| {
            let votes = votes.iter().map(|(voter, vote)| ((*voter).into(), vote.map(Into::into))).collect();
            let proposal = Proposal {
                unread_voters: Vec::new(),
                id: 1,
                title: String::new(),
                ends: jiff::Timestamp::MAX,
                votes,
                slashing: None,
            };
            ChainGovernance { proposals: Some(vec![proposal]), ..ChainGovernance::default() }
        };
        let merged = read(&[("a", Some("yes"))]).or(Some(read(&[("a", None), ("b", None)])));
        assert_eq!(merged, read(&[("a", Some("yes")), ("b", None)]));
    }
}
