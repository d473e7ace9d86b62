//! Counts who has which hash at each height.

use std::{cmp::Ordering, collections::BTreeMap, sync::Arc};

use super::{Comparison, Who, quorum::ENOUGH_REFERENCES};
use crate::signal::Hash;

/// Votes of a policy on a block, however many nodes it has: otherwise the largest fleet would decide alone. Two, so that the
/// nodes of a single policy can be compared with each other.
const VOTES_PER_POLICY: u32 = 2;

/// The voters per hash and height, updated with each block, so that comparing one voter does not require a pass over all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Tally(pub BTreeMap<u64, BTreeMap<Hash, Side>>);

/// The voters that have one hash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Side {
    pub references: u32,
    /// Own nodes per policy, with the votes that they have together.
    own: BTreeMap<Arc<str>, (u32, u32)>,
}

impl Side {
    pub fn voters(&self) -> u32 {
        self.references + self.own.values().map(|(nodes, _)| nodes).sum::<u32>()
    }

    pub fn has_own_nodes(&self) -> bool {
        !self.own.is_empty()
    }

    pub fn votes(&self) -> u32 {
        self.references + self.own.values().map(|(_, votes)| votes).sum::<u32>()
    }

    /// Its voters and votes without one of its voters.
    fn without(&self, who: &Who) -> (u32, u32) {
        let gone = match who {
            Who::Reference(_) => 1,
            Who::Own(voter) => {
                self.own.get(&voter.policy).map_or(0, |(nodes, votes)| votes - (*votes).min(nodes - 1))
            }
        };
        (self.voters() - 1, self.votes() - gone)
    }
}

impl Tally {
    pub fn add(&mut self, height: u64, hash: Hash, who: &Who) {
        let side = self.0.entry(height).or_default().entry(hash).or_default();
        match who {
            Who::Reference(_) => side.references += 1,
            Who::Own(voter) => side.own.entry(Arc::clone(&voter.policy)).or_default().0 += 1,
        }
        self.count(height);
    }

    pub fn remove(&mut self, height: u64, hash: Hash, who: &Who) {
        let Some(sides) = self.0.get_mut(&height) else { return };
        if let Some(side) = sides.get_mut(&hash) {
            match who {
                Who::Reference(_) => side.references -= 1,
                Who::Own(voter) => {
                    if let Some((nodes, _)) = side.own.get_mut(&voter.policy) {
                        *nodes -= 1;
                    }
                    side.own.retain(|_, (nodes, _)| *nodes > 0);
                }
            }
        }
        sides.retain(|_, side| side.voters() > 0);
        if sides.is_empty() {
            self.0.remove(&height);
        }
        self.count(height);
    }

    pub fn count_references(&self, height: u64) -> usize {
        self.0.get(&height).into_iter().flat_map(BTreeMap::values).map(|side| side.references as usize).sum()
    }

    /// Counts the votes of each policy at a height. They go to the hash that most of its nodes have; with enough references,
    /// own nodes do not vote.
    fn count(&mut self, height: u64) {
        let excluded = self.count_references(height) >= ENOUGH_REFERENCES;
        let Some(sides) = self.0.get_mut(&height) else { return };
        let mut all = BTreeMap::<Arc<str>, u32>::new();
        if sides.len() > 1 {
            for (policy, (nodes, _)) in sides.values().flat_map(|side| &side.own) {
                *all.entry(policy.clone()).or_default() += nodes;
            }
        }
        for (policy, (nodes, votes)) in sides.values_mut().flat_map(|side| &mut side.own) {
            let all = all.get(policy).copied().unwrap_or(*nodes);
            *votes = match (*nodes * 2).cmp(&all) {
                _ if excluded => 0,
                Ordering::Greater => VOTES_PER_POLICY.min(*nodes),
                // Both halves have one, so that another voter can decide.
                Ordering::Equal => 1,
                Ordering::Less => 0,
            };
        }
    }

    /// Compares a voter's hash with the others'. `counted`: the hash under which it is counted itself. The others' hash
    /// counts only with at least two votes, and more than half.
    pub fn compare(&self, height: u64, own: Hash, (who, counted): (&Who, Option<Hash>)) -> Option<Comparison> {
        let sides = self.0.get(&height)?;
        let (mut of, mut votes, mut most) = (0, 0, None::<(u32, u32, Hash)>);
        for (hash, side) in sides {
            let (nodes, its) =
                if counted == Some(*hash) { side.without(who) } else { (side.voters(), side.votes()) };
            of += nodes;
            votes += its;
            most = most.max(Some((its, nodes, *hash)));
        }
        let (_, agree, theirs) = most.filter(|(its, ..)| *its >= 2 && its * 2 > votes)?;
        Some(if own == theirs {
            Comparison::Same { height }
        } else {
            Comparison::Differs { height, own: own.short(), theirs: theirs.short(), agree, of }
        })
    }
}
