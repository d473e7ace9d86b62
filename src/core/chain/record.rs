//! Records when a head last rose.

use std::time::Duration;

use crate::signal::Mono;

/// The history of one quorum's head.
///
/// A rise is a new maximum reached by the same voters. When a vote joins or lapses, the head may jump although no node has a
/// new block: the maximum is recorded, but is not a rise. Neither is a single new maximum: on a halted chain, a stuck node
/// that catches up causes one too. A running chain rises again soon after.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Record {
    /// The highest head seen.
    most: Option<u64>,
    /// When the head last rose.
    pub risen_at: Option<Mono>,
    /// The last new maximum reached by the same voters, whether or not it counted as a rise.
    climbed_at: Option<Mono>,
    /// When `most` was reached, for any reason.
    noted_at: Mono,
    /// When the head last changed, up or down.
    changed_at: Mono,
    /// Since when the head has continuously been below `most`.
    below_since: Option<Mono>,
    /// Whether there was a head at the last refresh.
    present: bool,
    /// The last head, and when it was counted. It does not expire.
    pub last: Option<(u64, Mono)>,
}

/// The conditions of one refresh, shared by all records.
#[derive(Clone, Copy, Debug)]
pub(super) struct Look {
    /// A vote joined or lapsed since the previous refresh.
    pub regrouped: bool,
    /// If the head stays below the maximum for this long (milliseconds), the maximum came from a faulty voter or from a
    /// previous chain (a development network that was recreated), and the record starts over.
    pub patience: u64,
    /// Within this time (milliseconds) a running chain rises again.
    pub soon: u64,
    pub now: Mono,
}

impl Record {
    /// Records the head. `stepped`: a voter advanced by no more than new blocks allow; one that jumped was catching up.
    pub fn note(&mut self, head: Option<u64>, stepped: bool, look: Look) {
        let Look { regrouped, patience, soon, now } = look;
        let returned = !self.present;
        self.present = head.is_some();
        let Some(head) = head else {
            self.below_since = None;
            return;
        };
        if self.last.is_none_or(|(before, _)| before != head) {
            self.changed_at = now;
        }
        self.last = Some((head, now));
        match self.most {
            Some(most) if head == most => self.below_since = None,
            Some(most) if head < most => {
                // Voters that return with an old block show nothing of the time without a head.
                self.noted_at = if returned { now } else { self.noted_at };
                let since = *self.below_since.get_or_insert(now);
                if now.since(since) >= patience {
                    // To start over is no sign of a new block: a head that has stood meanwhile still stands.
                    let noted_at = self.noted_at.max(self.changed_at);
                    *self = Self { most: Some(head), noted_at, below_since: None, ..*self };
                }
            }
            before => {
                self.most = Some(head);
                self.below_since = None;
                self.noted_at = now;
                if before.is_some() && !regrouped && !returned && stepped {
                    if self.climbed_at.is_some_and(|before| now.since(before) <= soon) {
                        self.risen_at = Some(now);
                    }
                    self.climbed_at = Some(now);
                }
            }
        }
    }

    /// An earlier process has seen this height at that time already. The first voter that answers may be one that is stuck.
    pub fn resume(&mut self, height: u64, since: Mono, now: Mono) {
        const ALL_ANSWER_WITHIN: Duration = Duration::from_secs(10);
        if self.most == Some(height) && now.time_since(self.noted_at) >= ALL_ANSWER_WITHIN {
            self.noted_at = self.noted_at.min(since);
        }
    }

    /// Since when the head has not risen, as far as known.
    pub fn stands_since(&self) -> Mono {
        self.noted_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn look(at: u64) -> Look {
        Look { regrouped: false, patience: 100, soon: 50, now: Mono(at) }
    }

    fn seen(looks: &[(u64, Option<u64>, bool)]) -> Record {
        let mut record = Record::default();
        for (at, head, regrouped) in looks {
            record.note(*head, true, Look { regrouped: *regrouped, ..look(*at) });
        }
        record
    }

    #[test]
    fn first_head_is_not_a_rise() {
        let record = seen(&[(5, Some(100), true)]);
        assert_eq!((record.risen_at, record.stands_since()), (None, Mono(5)));
    }

    #[test]
    fn only_a_new_maximum_is_a_rise() {
        let record = seen(&[
            (5, Some(100), true),
            (6, Some(101), false),
            (7, Some(102), false),
            (8, Some(99), true),
            (9, Some(102), false),
        ]);
        assert_eq!(record.risen_at, Some(Mono(7)));
    }

    #[test]
    fn single_new_maximum_is_not_a_rise() {
        let halted = [(5, Some(100), true), (6, Some(101), false), (7, Some(102), false), (90, Some(109), false)];
        assert_eq!(seen(&halted).risen_at, Some(Mono(7)));
        let goes_on = [&halted[..], &[(92, Some(110), false)]].concat();
        assert_eq!(seen(&goes_on).risen_at, Some(Mono(92)));
    }

    #[test]
    fn jump_by_a_joined_or_lapsed_vote_is_not_a_rise() {
        let record = seen(&[(5, Some(90), true), (6, Some(100), true)]);
        assert_eq!((record.risen_at, record.stands_since()), (None, Mono(6)));
    }

    #[test]
    fn voter_that_catches_up_causes_no_rise() {
        let mut record = Record::default();
        for (at, head) in [(0, 999), (1, 1000), (2, 1001)] {
            record.note(Some(head), true, look(at));
        }
        record.note(Some(1060), false, look(4));
        assert_eq!((record.risen_at, record.stands_since()), (Some(Mono(2)), Mono(4)));
        record.note(Some(1061), true, look(5));
        assert_eq!(record.risen_at, Some(Mono(5)), "the next block is a rise");
    }

    #[test]
    fn quorum_that_returns_has_not_risen() {
        let record = seen(&[(5, Some(90), true), (6, None, true), (7, Some(100), true)]);
        assert_eq!((record.risen_at, record.stands_since()), (None, Mono(7)));
    }

    #[test]
    fn maximum_that_is_never_reached_again_is_reset() {
        let liar = [(5, Some(100), true), (6, Some(9_999), false), (7, Some(101), false), (107, Some(110), false)];
        assert_eq!(seen(&liar).risen_at, None);
        let recovered = [&liar[..], &[(108, Some(111), false), (109, Some(112), false)]].concat();
        assert_eq!(seen(&recovered).risen_at, Some(Mono(109)));
    }
}
