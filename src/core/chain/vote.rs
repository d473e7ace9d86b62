//! One voter: its last report, and for how long that counts.

use crate::signal::{Mono, Reported, Unknown, Upgrade, slow_block};

/// The parts of a poll's result that concern the network.
#[derive(Clone, Debug)]
pub struct Seen<'a> {
    /// Its head; an error while the node is catching up, because its head is then not the network's.
    pub head: Result<u64, Unknown>,
    /// Whether it answered correctly, which shows that Mainstay can reach nodes of this network.
    pub answered: bool,
    /// The newest height that it reports as final.
    pub finalized: Option<u64>,
    /// Now minus the time of its latest block (microseconds).
    pub skew: Option<i64>,
    /// What else it reported about the chain.
    pub reported: &'a Reported,
    pub observed_at: Mono,
    /// For how long the result counts (milliseconds).
    pub stale_after: u64,
}

/// One voter. Without an answer the previous vote counts until it is stale; otherwise a reference that fails now and then
/// would keep joining and leaving.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Vote {
    /// The newest head reported, and when.
    head: Option<(u64, Mono)>,
    /// When the head last rose from one sample to the next.
    rose_at: Option<Mono>,
    /// When it rose the time before.
    rose_before_at: Option<Mono>,
    /// When the head was first reported.
    reached_at: Mono,
    /// The head, if its last rise was no larger than new blocks allow.
    step: Option<u64>,
    /// A head that it has had for half a minute or more, and the next with its time.
    settled: (u64, u64, Mono),
    /// The age of its last new block when it got it (milliseconds), if blocks have times.
    age_at_rise: u64,
    /// Whether that block was not recent, but newer than the one before had been. A pause of the chain or a wrong clock is
    /// no such gain.
    pub is_catching_up: bool,
    /// The newest result, and when.
    pub reported: Result<u64, Unknown>,
    pub observed_at: Mono,
    pub stale_after: u64,
    finalized: Option<u64>,
    skew: Option<i64>,
    upgrade: Option<(Option<Upgrade>, Mono)>,
    pub fork: u64,
    pub next_fork: u64,
    /// When a poll last succeeded.
    answered_at: Option<Mono>,
    /// The head that counted at the last refresh.
    pub counted: Option<u64>,
    /// Whether its block differs from that of most others, so that it is on another chain.
    pub elsewhere: bool,
    /// Whether its latest block is old, while another voter has a recent one on the same chain.
    pub outranked: bool,
    /// The head that has outranked it by several blocks. It stays known when its voter falls silent.
    pub outranked_by: Option<u64>,
}

impl Vote {
    pub fn none(stale_after: u64) -> Self {
        Self {
            head: None,
            rose_at: None,
            rose_before_at: None,
            reached_at: Mono(0),
            step: None,
            settled: (0, 0, Mono(0)),
            age_at_rise: 0,
            is_catching_up: false,
            reported: Err(Unknown::NotYet),
            observed_at: Mono(0),
            stale_after,
            finalized: None,
            skew: None,
            upgrade: None,
            fork: 0,
            next_fork: 0,
            answered_at: None,
            counted: None,
            elsewhere: false,
            outranked: false,
            outranked_by: None,
        }
    }

    /// Stores a result, unless a newer one is known.
    pub fn take(&mut self, seen: &Seen<'_>, block_time: u64) {
        let Seen { head, answered, finalized, skew, reported, observed_at, stale_after } = seen;
        if *observed_at < self.observed_at {
            return;
        }
        self.stale_after = *stale_after;
        // A rate limit or an error of a proxy says nothing about the chain.
        let is_missing = !answered && matches!(head, Err(Unknown::Invalid(_)))
            || matches!(head, Err(Unknown::NoAnswer | Unknown::OurSide(_)));
        self.head = match head {
            Ok(head) => {
                if let Some((before, at)) = self.head.filter(|(before, _)| *head > *before) {
                    self.rose_before_at = self.rose_at.replace(*observed_at);
                    let age =
                        |skew: Option<i64>| skew.and_then(|skew| (skew / 1000).try_into().ok()).unwrap_or(0_u64);
                    let former_age = age(self.skew).saturating_sub(at.since(self.reached_at));
                    self.age_at_rise = age(*skew);
                    self.is_catching_up = self.age_at_rise > slow_block(block_time)
                        && former_age.saturating_sub(self.age_at_rise) > block_time;
                    // A jump means that the node was catching up.
                    self.step =
                        (!super::is_jump(*head - before, observed_at.since(at), block_time)).then_some(*head);
                }
                if self.head.is_none_or(|(before, _)| before != *head) {
                    self.reached_at = *observed_at;
                }
                if observed_at.since(self.settled.2) >= super::DOUBT_AFTER {
                    self.settled = (self.settled.1, *head, *observed_at);
                }
                Some((*head, *observed_at))
            }
            Err(_) if is_missing => self.head,
            Err(_) => None,
        };
        self.reported.clone_from(head);
        self.finalized = finalized.or(self.finalized);
        // It belongs to the head, which outlasts a missing answer.
        if !is_missing {
            self.skew = *skew;
        }
        (self.fork, self.next_fork) = (reported.fork, reported.next_fork);
        if let Some(upgrade) = &reported.upgrade {
            self.upgrade = Some((upgrade.clone(), *observed_at));
        }
        self.observed_at = *observed_at;
        if *answered {
            self.answered_at = Some(*observed_at);
        }
    }

    /// The head, if new blocks raised it since the last refresh.
    pub fn stepped(&self) -> Option<u64> {
        self.step
    }

    /// Clears the step, once a refresh has used it.
    pub fn settle(&mut self) {
        self.step = None;
    }

    /// The head it votes for, while that is fresh and of this chain.
    pub fn fresh(&self, now: Mono) -> Option<u64> {
        let fresh = self.head.filter(|(_, at)| now.since(*at) <= self.stale_after && !self.elsewhere);
        fresh.map(|(head, _)| head)
    }

    /// The same as of at least half a minute ago.
    pub fn settled_head(&self, now: Mono) -> Option<u64> {
        self.fresh(now).map(|head| head.min(self.settled.0))
    }

    /// Whether it was above this height half a minute ago, still rises, and has risen twice after `since`. A wrong head jumps
    /// only once.
    pub fn keeps_rising_above(&self, height: u64, since: Mono, now: Mono) -> bool {
        self.rose_before_at > Some(since)
            && self.settled_head(now).is_some_and(|settled| settled > height && self.counted > Some(settled))
    }

    /// Whether it moves, through blocks that were made longer ago than this (milliseconds).
    pub fn has_risen_to_block_older_than(&self, age: u64) -> bool {
        self.age_at_rise > age && !self.has_stood_for(age / 12)
    }

    /// Whether its head is the one that it had then.
    pub fn has_stood_since(&self, at: Mono) -> bool {
        self.reached_at <= at
    }

    /// Its last head, however old.
    pub fn last_head(&self) -> Option<u64> {
        self.head.map(|(head, _)| head)
    }

    /// When its latest block was made, on the monotonic clock: by the block's time, or else when the head was first seen.
    pub fn made_at(&self) -> Option<i64> {
        let (_, at) = self.head?;
        let millis = |at: Mono| i64::try_from(at.0).ok();
        self.skew.map_or_else(|| millis(self.reached_at), |skew| Some(millis(at)? - skew / 1000))
    }

    /// Its newest final height, while its head is fresh.
    pub fn finalized(&self, now: Mono) -> Option<u64> {
        self.fresh(now).and(self.finalized)
    }

    /// The planned upgrade it reports. Plans rarely change, so the report counts for ten minutes.
    pub fn upgrade(&self, now: Mono) -> Option<&Option<Upgrade>> {
        self.upgrade.as_ref().filter(|(_, at)| now.since(*at) <= 600_000).map(|(upgrade, _)| upgrade)
    }

    /// Whether its latest block is at most this old (milliseconds), so that the node cannot be far behind.
    pub fn is_current(&self, within: u64) -> bool {
        let within = i64::try_from(within).unwrap_or(i64::MAX).saturating_mul(1000);
        self.skew.is_some_and(|skew| skew.saturating_abs() <= within)
    }

    /// Whether its latest block is older than this (milliseconds): by the block's time, or else because its head has stood
    /// for that long.
    pub fn is_older_than(&self, age: u64) -> bool {
        self.skew.map_or_else(|| self.has_stood_for(age), |skew| skew > 0 && !self.is_current(age))
    }

    /// Whether its answers have had the same head for longer than this (milliseconds).
    pub fn has_stood_for(&self, span: u64) -> bool {
        self.head.is_some_and(|(_, at)| at.since(self.reached_at) > span)
    }

    /// Whether it had a recent block at its last answer: by the block's time, or else by a rise of its head.
    pub fn had_recent_block(&self, within: u64) -> bool {
        let rose = |(_, at): (u64, Mono)| self.rose_at.is_some_and(|rose_at| at.since(rose_at) <= within);
        self.head.is_some_and(|head| if self.skew.is_some() { self.is_current(within) } else { rose(head) })
    }

    /// The planned upgrade as of its last answer: a node that halted for it may not answer again.
    pub fn last_upgrade(&self) -> Option<&Upgrade> {
        self.upgrade(self.answered_at.unwrap_or(self.observed_at))?.as_ref()
    }

    /// Whether its own head rose within this time (milliseconds).
    pub fn rose_within(&self, now: Mono, within: u64) -> bool {
        self.fresh(now).is_some() && self.rose_at.is_some_and(|at| now.since(at) < within)
    }

    /// Updates the counted vote; returns whether the vote joined or lapsed.
    pub fn recount(&mut self, now: Mono) -> bool {
        let counts = self.fresh(now).filter(|_| !self.outranked);
        std::mem::replace(&mut self.counted, counts).is_some() != counts.is_some()
    }

    /// The first instant at which the vote is stale.
    pub fn lapses_at(&self, now: Mono) -> Option<Mono> {
        self.fresh(now)?;
        self.head.map(|(_, at)| at.plus(self.stale_after).plus(1))
    }

    /// The last success, and for how long it counts as evidence: two intervals, while samples count for three.
    pub fn witness(&self) -> Option<(Mono, u64)> {
        self.answered_at.map(|at| (at, self.stale_after / 3 * 2))
    }
}
