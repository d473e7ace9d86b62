//! When a voter's head is so old that it says nothing about the present, given another voter's recent block.

use super::vote::Vote;
use crate::signal::{DOUBT_AFTER, Mono};

/// After a slow block, the voter that is polled first leads by the blocks of one interval. These are four (milliseconds).
const LEAD: u64 = 20_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct OldHead {
    /// A block of this age (milliseconds) is outranked by any higher one.
    age: u64,
    /// A head that has stood for this long (milliseconds) is outranked by one that is `lead` blocks higher. That takes less
    /// time than the alert about a validator may.
    standstill: u64,
    pub lead: u64,
}

impl OldHead {
    /// `recent`: the age (milliseconds) up to which a block is recent.
    pub fn new(block_time: u64, recent: u64) -> Self {
        Self {
            // Twice as long, so that voters of a slow chain do not outrank each other by turns.
            age: recent.saturating_mul(2),
            standstill: block_time.saturating_mul(3).max(DOUBT_AFTER),
            lead: (LEAD / block_time.max(1)).max(2),
        }
    }

    /// For blocks at random or on demand: the next one may come too late to wait for it.
    pub const IRREGULAR: Self = Self { age: u64::MAX, standstill: DOUBT_AFTER, lead: 1 };

    pub fn is_outranked(self, vote: &Vote, recent_head: Option<u64>, now: Mono) -> bool {
        let lead = recent_head.zip(vote.fresh(now)).map_or(0, |(recent, own)| recent.saturating_sub(own));
        (lead > 0 && vote.is_older_than(self.age)) || (lead >= self.lead && vote.has_stood_for(self.standstill))
    }
}
