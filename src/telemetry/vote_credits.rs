//! PURE. What the votes of a Solana validator earn beside those of a typical one. A vote earns 16 credits if it lands within two
//! slots, less if it is late, and nothing on a fork that dies (Agave 3.1.12).

use std::collections::VecDeque;

use mainstay_core::keys::VOTE_LANDS_WITHIN;

/// A minute of slots.
const SPAN: u64 = 150;
/// Credits come when a vote is rooted, 32 votes later.
const ROOTED_WITHIN: u64 = 64;

#[derive(Clone, Copy, Debug)]
pub(super) struct Credits {
    pub slot: u64,
    pub own: u64,
    pub typical: u64,
}

#[derive(Debug, Default)]
pub(super) struct CreditHistory {
    /// Oldest first.
    readings: VecDeque<Credits>,
    counts_from: u64,
}

impl CreditHistory {
    /// In percent, once it has voted for a minute. Missing votes are judged by themselves.
    pub fn note(&mut self, credits: Credits, last_vote: u64) -> Option<u64> {
        if credits.slot.saturating_sub(last_vote) > VOTE_LANDS_WITHIN {
            *self = Self { counts_from: credits.slot.saturating_add(ROOTED_WITHIN), ..Self::default() };
        }
        if credits.slot >= self.counts_from && self.readings.back().is_none_or(|last| last.slot < credits.slot) {
            self.readings.push_back(credits);
        }
        let old = self.readings.partition_point(|past| credits.slot.saturating_sub(past.slot) >= SPAN);
        self.readings.drain(..old.checked_sub(1)?);
        let first = self.readings.front()?;
        credits
            .own
            .checked_sub(first.own)?
            .saturating_mul(100)
            .checked_div(credits.typical.checked_sub(first.typical)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `at`: its credits, the typical ones and its last vote.
    fn find_lowest(at: fn(u64) -> [u64; 3]) -> Option<u64> {
        let mut history = CreditHistory::default();
        (0..2_000)
            .step_by(10)
            .filter_map(|slot| {
                let [own, typical, last_vote] = at(slot);
                history.note(Credits { slot, own, typical }, last_vote)
            })
            .min()
    }

    #[test]
    fn late_votes_earn_less_unless_all_are_late() {
        assert_eq!(find_lowest(|slot| [8 * slot, 16 * slot, slot]), Some(50));
        assert_eq!(find_lowest(|slot| [8 * slot, 8 * slot, slot]), Some(100));
        assert_eq!(find_lowest(|slot| [7, 16 * slot, slot]), Some(0));
        assert_eq!(find_lowest(|slot| [7, 9, slot]), None, "no roots");
    }

    #[test]
    fn outage_does_not_count_again_as_few_credits() {
        let at = |slot: u64| [16 * slot.saturating_sub(1_030), 16 * slot, if slot < 1_000 { 0 } else { slot }];
        assert_eq!(find_lowest(at), Some(100));
    }
}
