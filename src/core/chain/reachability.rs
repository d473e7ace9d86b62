//! Which successful probes show that Mainstay can reach the nodes of a network.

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
    let reported = references.chain(own).filter_map(|(who, vote)| vote.witness().map(|reported| (who, reported)));
    let (mut first, mut second) = (None, None);
    let lasts = |(at, within): (Mono, u64)| (at.plus(within), at);
    for (who, reported) in reported {
        let beats =
            |other: &Option<(_, (Mono, u64))>| other.is_none_or(|(_, other)| lasts(reported) > lasts(other));
        if beats(&first) {
            second = first.replace((who, reported));
        } else if beats(&second) {
            second = Some((who, reported));
        }
    }
    [first, second].map(|best| best.map(|(who, (at, within))| Witness { who: who.cloned(), at, within }))
}
