//! Which successful probes show that Mainstay can reach the nodes of a network.

use std::cmp::Reverse;

use super::{Voter, vote::Vote};
use crate::signal::Mono;

/// A successful probe: evidence that Mainstay can reach nodes of this network.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Witness {
    /// The own node that answered; `None`: a reference.
    pub who: Option<Voter>,
    pub at: Mono,
    pub within: u64,
}

/// The two probes that count as evidence longest.
pub(super) fn longest<'a>(
    references: impl Iterator<Item = &'a Vote>,
    own: impl Iterator<Item = (&'a Voter, &'a Vote)>,
) -> [Option<Witness>; 2] {
    let references = references.map(|vote| (None, vote));
    let own = own.map(|(voter, vote)| (Some(voter), vote));
    let mut probes: Vec<_> =
        references.chain(own).filter_map(|(who, vote)| Some((who, vote.witness()?))).collect();
    // Of equal ones, the first counts.
    probes.sort_by_key(|&(_, (at, within))| Reverse((at.plus(within), at)));
    [probes.first(), probes.get(1)]
        .map(|best| best.map(|&(who, (at, within))| Witness { who: who.cloned(), at, within }))
}
