//! Whether a key misses more votes than the other validators do.
//!
//! Some chains close a commit at two thirds of the votes, so that every sound validator is absent from many, and now and then
//! from several in a row. There, misses count only once chance no longer explains them. Shares are in millionths.

use std::collections::{BTreeSet, VecDeque};

const WHOLE: u64 = 1_000_000;
/// Below this share, chance never adds up to a fault, and every miss counts at once.
const RARE: u64 = WHOLE / 50;
/// The commits that the share is measured over. The short span shows soon that the chain has become worse.
const SPANS: [usize; 2] = [4, 32];
/// Against a run of misses being chance. If a third of the votes is absent, that takes 15 blocks, and a sound validator
/// has such a run once in four years of 6 s blocks.
const ODDS_OF_A_RUN: u64 = 10_000_000 * WHOLE;
/// The same for misses between signatures, which only add up to lost work.
const ODDS_OF_A_SHARE: u64 = 1_000_000 * WHOLE;

/// How the votes of other owners' validators come and go.
#[derive(Debug, Default)]
pub(super) struct UsualAbsence {
    voters: BTreeSet<String>,
    /// From each commit to the next that was read, newest first.
    changes: VecDeque<Change>,
}

#[derive(Clone, Copy, Debug)]
struct Change {
    voters_before: usize,
    left: usize,
    returned: usize,
}

impl UsualAbsence {
    /// Notes a commit, and returns the chance that a sound validator is absent from one. Only those that come and go count:
    /// validators that are always absent, or stop together, excuse no other.
    pub fn note(&mut self, voters: BTreeSet<String>) -> u64 {
        let before = std::mem::replace(&mut self.voters, voters);
        if !before.is_empty() {
            let (left, returned) =
                (before.difference(&self.voters).count(), self.voters.difference(&before).count());
            self.changes.push_front(Change { voters_before: before.len(), left, returned });
            self.changes.truncate(SPANS[1]);
        }
        self.find_share(SPANS[0]).max(self.find_share(SPANS[1]))
    }

    fn find_share(&self, span: usize) -> u64 {
        let sum = |count: fn(&Change) -> usize| self.changes.iter().take(span).map(count).sum::<usize>() as u64;
        WHOLE * sum(|of| of.left).min(sum(|of| of.returned)) / sum(|of| of.voters_before).max(1)
    }
}

/// The longest run of misses that chance explains, on a chain with these voters in its recent commits.
pub fn count_chance_misses(commits: impl IntoIterator<Item = BTreeSet<String>>) -> u64 {
    let mut absence = UsualAbsence::default();
    for voters in commits {
        absence.note(voters);
    }
    let (usual, mut odds) = (absence.find_share(SPANS[1]), Odds::default());
    (0..u8::MAX).take_while(|_| odds.note_miss(usual, 0).is_none()).count() as u64
}

/// How much likelier the misses of one key are with a fault than by chance: Page's cumulative sum test, as a product.
#[derive(Clone, Copy, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Odds {
    /// For a key that has stopped, since its last signature.
    run: u64,
    /// For a key that misses half of the votes that a sound one has.
    share: u64,
    /// The time (milliseconds) of the misses that chance may explain so far.
    withheld: u64,
    /// Whether the newest miss is one of these.
    pub may_be_chance: bool,
}

impl Odds {
    pub fn note_signature(&mut self) {
        // A run that has counted by itself says nothing about the misses after it.
        let share = if self.run >= ODDS_OF_A_RUN { 0 } else { self.share / 2 };
        *self = Self { share, withheld: if share > WHOLE { self.withheld } else { 0 }, ..Self::default() };
    }

    /// Notes a miss of `millis`, where `usual` is the chance of one. Once misses count, returns the time of the earlier ones
    /// that have not counted yet.
    pub fn note_miss(&mut self, usual: u64, millis: u64) -> Option<u64> {
        if usual < RARE {
            self.run = ODDS_OF_A_RUN;
        } else {
            self.run = (self.run.max(WHOLE) * WHOLE / usual).min(ODDS_OF_A_RUN);
            self.share = (self.share.max(WHOLE) * (WHOLE + usual) / (2 * usual)).min(ODDS_OF_A_SHARE);
        }
        self.may_be_chance = self.run < ODDS_OF_A_RUN && self.share < ODDS_OF_A_SHARE;
        if self.may_be_chance {
            self.withheld += millis;
            return None;
        }
        Some(std::mem::take(&mut self.withheld))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_votes_that_come_and_go_make_misses_likely() {
        let count = |is_absent: fn(u32, u32) -> bool| {
            let voters = |height| (0..99).filter(|of| !is_absent(*of, height)).map(|of| of.to_string()).collect();
            count_chance_misses((0..33).map(voters))
        };
        assert_eq!([count(|_, _| false), count(|of, _| of < 20), count(|of, height| of == height)], [0; 3]);
        assert!((14..30).contains(&count(|of, height| (of + height) % 3 == 0)));
    }
}
