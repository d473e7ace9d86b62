//! Whether the chain moves. A halt is a fact that only a higher block ends: no missing answer does, and no new process.

use super::NamespaceChain;
use crate::signal::Mono;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Motion {
    Moves,
    Stands { since: Mono },
    Unknown,
}

impl NamespaceChain {
    /// What the votes show of the last `span` milliseconds.
    pub fn motion(&self, span: u64, now: Mono) -> Motion {
        let span = if self.is_irregular { span.max(self.stalled_after) } else { span };
        let (Some(head), since) = (self.head, self.whole.stands_since()) else { return Motion::Unknown };
        // Among few votes, the one that does not rise may be the faulty one. Among many, only new blocks of an own node count.
        let rises = || {
            (head.of < 3 && self.votes().any(|vote| vote.rose_within(now, span)))
                || self.own_votes().any(|(_, vote)| {
                    vote.rose_within(now, span) && vote.is_current(span / 2) && vote.fresh(now) > Some(head.height)
                })
        };
        // A chain has not halted below a block that a voter had before it fell silent.
        let was_further = || {
            let seen = self.own.values().filter_map(|own| Some(own.others.as_ref()?.last?.0)).max();
            let was_seen_earlier = self.had_stalled_node
                && self.own.len() > 1
                && self.votes().all(|vote| !vote.rose_within(now, u64::MAX));
            head.of == 1 && (was_seen_earlier || seen >= Some(head.height.saturating_add(self.old_head().lead)))
        };
        if now.since(since) < span || rises() {
            Motion::Moves
        } else if was_further() {
            Motion::Unknown
        } else {
            Motion::Stands { since }
        }
    }

    /// Whether the lack of a new block says nothing, because blocks are irregular and the pause is no halt yet.
    pub fn is_between_blocks(&self, now: Mono) -> bool {
        self.is_irregular && self.stalled_since(now).is_none()
    }

    pub(super) fn has_stood_for(&self, span: u64, now: Mono) -> bool {
        matches!(self.motion(span, now), Motion::Stands { .. })
    }

    /// Whether the peers of own nodes show that the chain has gone on without them.
    pub const fn are_peers_ahead(&self) -> bool {
        self.peers_head.is_some()
    }

    /// Since when the network has stalled, once that has lasted for `stalledAfter`.
    pub fn stalled_since(&self, now: Mono) -> Option<Mono> {
        match (self.halt, self.motion(self.stalled_after, now)) {
            _ if self.peers_head.is_some() => None,
            (Some((_, since)), _) | (None, Motion::Stands { since }) => Some(since),
            (None, _) => None,
        }
    }

    pub(super) fn follow_halt(&mut self, now: Mono) {
        let head = self.head.map(|head| head.height);
        // A test network may start over, below that height.
        let has_new_block = self
            .votes()
            .any(|vote| vote.rose_within(now, self.stalled_after) && vote.is_current(self.stalled_after / 2));
        let has_risen = |since| self.whole.risen_at > Some(since);
        // Voters that stay stuck may hold the head at that height, and not every client reports block times.
        let is_passed = |height, since: Mono| {
            let reported_at = since.plus(self.stalled_after);
            head > Some(height) || self.votes().any(|vote| vote.keeps_rising_above(height, reported_at, now))
        };
        let halt =
            self.halt.filter(|&(height, since)| !is_passed(height, since) && !has_new_block && !has_risen(since));
        self.halt = halt;
        self.halt = halt.map(|(height, _)| height).or(head).zip(self.stalled_since(now));
    }

    /// The only node that answers may be the one that an earlier process has seen to stand behind the others.
    pub fn resume_stall_of_a_node(&mut self) {
        self.had_stalled_node |= self.whole.last.is_none() && self.references.is_empty();
    }

    pub const fn paused_at(&self) -> Option<u64> {
        self.paused_at
    }

    pub fn resume_slow_block(&mut self, after: u64) {
        self.paused_at.get_or_insert(after);
    }

    pub const fn is_pausing(&self) -> bool {
        self.is_pausing
    }

    /// The time without a block goes on if this process finds the same head as the one before it.
    pub fn resume_head(&mut self, height: u64, since: Mono) {
        if self.whole.last.is_none() {
            self.resumed_head = Some((height, since));
        }
    }

    /// Continues the halt that an earlier process has reported, unless this one has seen a head.
    pub fn resume_halt(&mut self, height: u64, since: Mono) {
        if self.whole.last.is_none() {
            self.halt.get_or_insert((height, since));
        }
    }

    pub(in crate::chain) const fn has_had_head(&self) -> bool {
        self.whole.last.is_some()
    }

    pub(in crate::chain) fn forget_resumed_halt(&mut self) {
        self.halt.take_if(|_| self.whole.last.is_none());
    }
}
