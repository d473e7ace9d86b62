//! PURE. Which validators voted for which blocks of the simulated chain.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_core::encoding;
use sha2::{Digest, Sha256};

use crate::machine::IDENTITY;

/// Validators of other operators, which always vote.
const OTHERS: usize = 16;

#[derive(Clone, Debug, Default)]
pub(super) struct Votes {
    /// For each of our validators, the heights at which it stopped and began to vote, in turn. Shared with each answer.
    changes: Arc<BTreeMap<String, Vec<(u64, bool)>>>,
    /// Whether a commit is closed at two thirds of the votes, so that each lacks another third of the validators.
    pub is_closed_early: bool,
}

/// The public key of a validator. That of the signers is in the name of their identity.
pub(super) fn key(name: &str) -> Vec<u8> {
    let written = name.split_once('.').filter(|_| name == IDENTITY).and_then(|(_, key)| encoding::hex(key));
    written.unwrap_or_else(|| Sha256::digest(name).to_vec())
}

impl Votes {
    pub fn add(&mut self, name: &str, height: u64) {
        Arc::make_mut(&mut self.changes)
            .entry(name.to_owned())
            .or_insert_with(|| vec![(height.saturating_sub(200), true)]);
    }

    /// Whether a validator votes after this height.
    pub fn set(&mut self, name: &str, votes: bool, height: u64) {
        if let Some(changes) = Arc::make_mut(&mut self.changes).get_mut(name)
            && changes.last().is_none_or(|(_, before)| *before != votes)
        {
            changes.push((height + 1, votes));
        }
    }

    /// The validator with a standby votes only for the blocks that one of its signers has signed.
    pub fn note_signature(&mut self, height: u64) {
        self.add(IDENTITY, height);
        let Some(changes) = Arc::make_mut(&mut self.changes).get_mut(IDENTITY) else { return };
        match changes.last() {
            Some((from, false)) if *from > height => return,
            Some((from, false)) if *from == height => drop(changes.pop()),
            _ => changes.push((height, true)),
        }
        changes.push((height + 1, false));
    }

    /// The last height up to this one that a validator voted for.
    pub fn last_vote(&self, name: &str, height: u64) -> u64 {
        let last = self.changes.get(name).and_then(|changes| changes.iter().rfind(|(from, _)| *from <= height));
        last.filter(|(_, votes)| !votes).map_or(height, |(from, _)| from - 1)
    }

    /// `index`: among our validators, in the order of their names.
    pub fn own_has_voted(&self, index: usize, height: u64) -> bool {
        self.changes.keys().nth(index).is_some_and(|name| self.last_vote(name, height) == height)
    }

    /// Every validator, and whether it voted for the block at this height.
    pub fn at(&self, height: u64) -> Vec<(String, bool)> {
        let others = (0..OTHERS).map(|number| (format!("other-{number}"), true));
        let ours = self.changes.iter().map(|(name, changes)| {
            let last = changes.iter().rev().find(|(from, _)| *from <= height);
            (name.clone(), last.is_some_and(|(_, votes)| *votes))
        });
        let is_late = |name: &str| self.is_closed_early && Sha256::digest(format!("{name} {height}"))[0] < 0x52;
        let mut all: Vec<_> = others.chain(ours).collect();
        for (name, votes) in &mut all {
            *votes &= !is_late(name);
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_validator_misses_the_blocks_while_it_is_down() {
        let mut votes = Votes::default();
        votes.add("val-0", 1_000);
        votes.set("val-0", false, 1_010);
        votes.set("val-0", true, 1_013);
        let missed: Vec<_> =
            (1_005..1_020).filter(|height| votes.at(*height).contains(&("val-0".into(), false))).collect();
        assert_eq!(missed, [1_011, 1_012, 1_013]);
    }

    #[test]
    fn signers_miss_the_blocks_between_their_signatures() {
        let mut votes = Votes::default();
        for height in [1_000, 1_001, 1_001, 1_004] {
            votes.note_signature(height);
        }
        let misses = |height: &u64| votes.at(*height).contains(&(IDENTITY.into(), false));
        assert_eq!((990..1_006).filter(misses).collect::<Vec<_>>(), [1_002, 1_003, 1_005]);
    }
}
