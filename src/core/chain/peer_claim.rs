//! The head that the peers of own nodes claim to have. Anyone can be a peer, so it is no vote.

use super::ReferenceHead;
use crate::signal::Mono;

/// A claim outlasts the restart of the node that reported it, so that the chain does not seem to halt meanwhile.
const COUNTS_FOR: u64 = 300_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct PeerClaim {
    height: u64,
    observed_at: Mono,
    risen_at: Mono,
}

impl PeerClaim {
    /// The claim that follows `before`. The first one shows no rise.
    pub fn after(before: Option<Self>, height: u64, observed_at: Mono) -> Self {
        let before = before.filter(|before| before.counts(observed_at));
        let risen_at = before.map_or(Mono(0), |of| if height > of.height { observed_at } else { of.risen_at });
        Self { height, observed_at, risen_at }
    }

    /// As a head, if it still counts and is more than one block, which may be on its way, above `voted`.
    pub fn ahead_of(self, voted: Option<u64>, now: Mono) -> Option<ReferenceHead> {
        let is_ahead = voted.is_none_or(|voted| self.height > voted.saturating_add(1));
        (is_ahead && self.counts(now)).then_some(ReferenceHead {
            height: self.height,
            risen_at: self.risen_at,
            agree: 1,
            of: 1,
        })
    }

    fn counts(self, now: Mono) -> bool {
        now.since(self.observed_at) <= COUNTS_FOR
    }
}
