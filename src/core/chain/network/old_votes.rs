//! Excludes the votes that say nothing about the present.

use super::NamespaceChain;
use crate::chain::vote::Vote;
use crate::{
    chain::{Comparison, Voter, Who, old_head::OldHead, quorum::ENOUGH_REFERENCES},
    signal::Mono,
};

/// Milliseconds.
const HOURS_OLD: u64 = 3_600_000;

impl NamespaceChain {
    pub(super) fn old_head(&self) -> OldHead {
        if self.is_irregular { OldHead::IRREGULAR } else { OldHead::new(self.block_time, self.slow_block()) }
    }

    /// A node that catches up need not say so. Where no voter has had a recent block, the chain's own clock may be late.
    pub(super) fn replays_old_blocks(&self, vote: &Vote) -> bool {
        let is_old = |vote: &Vote| vote.has_risen_to_block_older_than(HOURS_OLD.max(self.slow_block()));
        is_old(vote)
            && (self.own.is_empty()
                || self.votes().any(|other| !is_old(other) && other.last_head() > vote.last_head()))
    }

    /// Excludes votes for an old head, if a voter that agrees with the others' blocks has a recent and higher one.
    pub(super) fn outrank_old_votes(&mut self, now: Mono) {
        let (recent, old) = (self.slow_block(), self.old_head());
        let (mut verified, mut unverified) = (None, None);
        // A block may still be on its way to the others.
        let head_of = |vote: &Vote| if self.is_irregular { vote.settled_head(now) } else { vote.fresh(now) };
        if self.votes().any(|vote| old.is_outranked(vote, Some(u64::MAX), now)) {
            let references = self.references.iter().map(|(name, (_, vote))| (Who::Reference(name.clone()), vote));
            let own = self.own_votes().map(|(voter, vote)| (Who::Own(voter.clone()), vote));
            for (who, vote) in references.chain(own).filter(|(_, vote)| self.is_recent(vote, recent)) {
                match self.blocks.block(&who) {
                    Some(Comparison::Same { .. }) if self.split.is_none() => {
                        verified = verified.max(head_of(vote));
                    }
                    // A comparison takes two others, and the only other may be the one that stands.
                    None if self.split.is_none() && self.blocks.shares_block(&who) => {
                        verified = verified.max(head_of(vote));
                    }
                    Some(Comparison::Differs { .. }) => {}
                    _ => unverified = unverified.max(head_of(vote)),
                }
            }
        }
        let references = self.references.values_mut().map(|(_, vote)| (vote, false));
        for (vote, is_own) in references.chain(self.own.values_mut().map(|own| (&mut own.vote, true))) {
            // The comparison is forgotten when the chain has moved on.
            let ahead = if vote.outranked { verified.max(unverified).max(vote.outranked_by) } else { verified };
            vote.outranked = old.is_outranked(vote, ahead, now);
            vote.outranked_by = ahead.filter(|ahead| is_own && vote.fresh(now) <= ahead.checked_sub(old.lead));
        }
        self.outrank_overtaken_references(now);
        let replaying: Vec<_> = self.references.values().map(|(_, vote)| self.replays_old_blocks(vote)).collect();
        for ((_, vote), replays) in self.references.values_mut().zip(replaying) {
            vote.outranked |= replays;
        }
        let counted = self.references.values().filter(|(_, vote)| vote.counted.is_some());
        self.unverified_head = unverified.filter(|_| counted.count() < ENOUGH_REFERENCES);
    }

    /// While no own node has a head, excludes references that stand well below the last one: alone, they would show a halt.
    fn outrank_overtaken_references(&mut self, now: Mono) {
        let (recent, old) = (self.slow_block(), self.old_head());
        if self.own_votes().any(|(_, vote)| vote.fresh(now).is_some()) {
            let is_forked = |voter: &Voter| {
                self.split.is_some() && self.blocks.block(&Who::Own(voter.clone())).is_none_or(|of| of.differs())
            };
            let current =
                self.own_votes().filter(|(voter, vote)| vote.had_recent_block(recent) && !is_forked(voter));
            self.last_own_head = current.filter_map(|(_, vote)| vote.fresh(now)).max();
            return;
        }
        for (_, vote) in self.references.values_mut() {
            // A node that hangs at the last block before a halt may be one block ahead.
            let known = self.last_own_head.filter(|own| vote.fresh(now) <= own.checked_sub(old.lead));
            vote.outranked |= old.is_outranked(vote, known, now);
        }
    }
}
