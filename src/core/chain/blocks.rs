//! Compares blocks between nodes, to find those on another chain than the rest.
//!
//! Only final blocks are compared, at a few common heights requested from every voter: one request per voter and 30 seconds.
//! A voter that is far behind is compared at a height of its own. A node that has stalled is also compared by its
//! application state: the others' next header contains the expected application hash.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use super::{
    Who,
    tally::{Side, Tally},
};
use crate::signal::{AppState, Block, Hash, Mono, Reported, ShortHash};

/// Blocks kept per voter. With the one that is being added they fill a capacity of 16.
const REMEMBERED: usize = 15;
/// Common heights requested. More than one, so that a voter that is slightly behind can answer too.
const CHECKPOINTS: u64 = 3;
/// Limit of additional heights, for voters that are far behind or have stalled.
const MOST_OTHERS: usize = 4;

/// How a node's block compares with those of the other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Comparison {
    Same {
        height: u64,
    },
    Differs {
        height: u64,
        own: ShortHash,
        theirs: ShortHash,
        /// How many of the others have `theirs`.
        agree: u32,
        /// How many others there are.
        of: u32,
    },
}

/// Voters that disagree about the block at one height.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Split {
    pub height: u64,
    /// The hashes with the voters that have them, most votes first.
    pub sides: Vec<(Hash, Vec<String>)>,
    /// Whether a majority agrees, so that the nodes on the wrong chain are known.
    pub decided: bool,
    /// Whether it has been decided at any time. The voters of a majority may fail to answer.
    pub had_majority: bool,
    /// Whether own nodes are on several sides, so that one of them is wrong whichever side is right.
    pub divides_own_nodes: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Blocks {
    known: BTreeMap<Who, Known>,
    /// Heights to request, in ascending order.
    asked: Vec<u64>,
    /// Voters per block hash at each height.
    hashes: Tally,
    /// Voters per application hash in the header at each height.
    app_hashes: Tally,
    /// The last different blocks that were reported. Most voters report the same, and share one copy.
    recent: VecDeque<Arc<Block>>,
    /// How many references have to report a height before a voter can differ there.
    awaited: usize,
    /// When each height was first reported, and whether the wait for the references has run out.
    waits: BTreeMap<u64, (Mono, bool)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Known {
    blocks: VecDeque<Arc<Block>>,
    /// The application state, and whether the previous report had the same.
    state: Option<(AppState, bool)>,
}

impl Comparison {
    const fn at(self, height: u64) -> Self {
        match self {
            Self::Same { .. } => Self::Same { height },
            Self::Differs { own, theirs, agree, of, .. } => Self::Differs { height, own, theirs, agree, of },
        }
    }

    pub const fn differs(&self) -> bool {
        matches!(self, Self::Differs { .. })
    }

    /// The message for evidence and events.
    pub fn sentence(&self, name: &str) -> String {
        match self {
            Self::Same { height } => format!("{name} at height {height} matches the network"),
            Self::Differs { height, own, theirs, agree, of } => {
                format!("{name} at height {height} is {own}, but {agree} of {of} others have {theirs}")
            }
        }
    }
}

impl Known {
    /// Stores what a node reported; returns the blocks that were removed.
    fn take(&mut self, blocks: Vec<Arc<Block>>, state: Option<AppState>) -> Vec<Arc<Block>> {
        let mut went = Vec::new();
        for block in blocks {
            let place = self.blocks.iter().position(|known| known.height >= block.height);
            match place {
                Some(index) if self.blocks[index].height == block.height => {
                    went.push(std::mem::replace(&mut self.blocks[index], block));
                }
                Some(index) => self.blocks.insert(index, block),
                None => self.blocks.push_back(block),
            }
            if self.blocks.len() > REMEMBERED {
                went.extend(self.blocks.pop_front());
            }
        }
        if let Some(state) = state {
            let rests = self.state.is_some_and(|(before, _)| before == state);
            self.state = Some((state, rests));
        }
        went
    }

    fn at(&self, height: u64) -> Option<&Block> {
        self.blocks.iter().map(Arc::as_ref).find(|block| block.height == height)
    }
}

impl Blocks {
    pub fn take(&mut self, who: &Who, reported: &Reported) {
        if reported.blocks.is_empty() && reported.state.is_none() {
            return;
        }
        let blocks = reported.blocks.iter().map(|block| self.share(block)).collect();
        let went = match self.known.get_mut(who) {
            Some(known) => known.take(blocks, reported.state),
            None => self.known.entry(who.clone()).or_default().take(blocks, reported.state),
        };
        for block in &reported.blocks {
            self.hashes.add(block.height, block.hash, who);
            block.app_hash.into_iter().for_each(|hash| self.app_hashes.add(block.height, hash, who));
        }
        for block in went {
            self.discount(&block, who);
        }
    }

    fn share(&mut self, block: &Block) -> Arc<Block> {
        if let Some(known) = self.recent.iter().find(|known| ***known == *block) {
            return Arc::clone(known);
        }
        let block = Arc::new(*block);
        self.recent.truncate(REMEMBERED);
        self.recent.push_front(Arc::clone(&block));
        block
    }

    fn discount(&mut self, block: &Block, who: &Who) {
        self.hashes.remove(block.height, block.hash, who);
        block.app_hash.into_iter().for_each(|hash| self.app_hashes.remove(block.height, hash, who));
    }

    /// Removes voters that no longer exist.
    pub fn retain(&mut self, stays: impl Fn(&Who) -> bool) {
        let gone: Vec<_> = self.known.extract_if(.., |who, _| !stays(who)).collect();
        for (who, known) in gone {
            known.blocks.iter().for_each(|block| self.discount(block, &who));
        }
    }

    /// Selects the heights to request. `last`: the newest final height; `spacing`: blocks between two common heights;
    /// `lowest`: the lowest head of all voters.
    pub fn ask(&mut self, last: u64, spacing: u64, lowest: Option<u64>) {
        let spacing = spacing.max(1);
        let newest = last / spacing * spacing;
        let common = (0..CHECKPOINTS).filter_map(|back| newest.checked_sub(back * spacing));
        let oldest = newest.saturating_sub((CHECKPOINTS - 1) * spacing);
        let behind = lowest.map(|head| head / spacing * spacing).filter(|height| *height < oldest);
        let states = self.known.values().filter_map(|known| known.state).filter(|(_, rests)| *rests);
        let after = states.map(|(state, _)| state.height + 1).filter(|height| *height <= last);
        let others: BTreeSet<u64> = behind.into_iter().chain(after).collect();
        let asked: BTreeSet<u64> =
            common.chain(others.into_iter().take(MOST_OTHERS)).filter(|height| *height > 0).collect();
        self.asked = asked.into_iter().collect();
    }

    pub fn asked(&self) -> &[u64] {
        &self.asked
    }

    /// A reference may lack a block, so the wait for each height ends after `at_most` (milliseconds).
    pub fn await_references(&mut self, awaited: usize, at_most: u64, now: Mono) {
        self.awaited = awaited;
        self.waits.retain(|height, _| self.hashes.0.contains_key(height));
        for height in self.hashes.0.keys() {
            let (since, is_over) = self.waits.entry(*height).or_insert((now, false));
            *is_over = now.since(*since) >= at_most;
        }
    }

    /// Whether a comparison with the blocks at this height counts already.
    fn is_settled(&self, height: u64, compared: &Comparison) -> bool {
        !compared.differs()
            || self.hashes.count_references(height) >= self.awaited
            || self.waits.get(&height).is_some_and(|(_, is_over)| *is_over)
    }

    /// Compares the newest comparable block of `who` with the others'.
    pub fn block(&self, who: &Who) -> Option<Comparison> {
        let known = self.known.get(who)?;
        let compare = |block: &Arc<Block>| {
            let compared = self.hashes.compare(block.height, block.hash, (who, Some(block.hash)));
            compared.filter(|compared| self.is_settled(block.height, compared))
        };
        known.blocks.iter().rev().find_map(compare)
    }

    /// Whether a reference has a block that another voter has too.
    pub fn shares_block(&self, who: &Who) -> bool {
        let known = self.known.get(who).filter(|_| matches!(who, Who::Reference(_)));
        let side = |block: &Arc<Block>| self.hashes.0.get(&block.height)?.get(&block.hash);
        known.is_some_and(|known| known.blocks.iter().filter_map(side).any(|side| side.voters() > 1))
    }

    /// Compares the application state of `who` with the hash in the others' next header.
    pub fn state(&self, who: &Who) -> Option<Comparison> {
        let known = self.known.get(who)?;
        let (state, _) = known.state?;
        let next = state.height + 1;
        let own = known.at(next).and_then(|block| block.app_hash);
        let compared = self
            .app_hashes
            .compare(next, state.hash, (who, own))
            .filter(|compared| self.is_settled(next, compared))
            .or_else(|| self.compare_last_state(who, known))?;
        Some(compared.at(state.height))
    }

    /// In a halt no header follows. References that stand at the same block then show what its state should be.
    fn compare_last_state(&self, who: &Who, known: &Known) -> Option<Comparison> {
        let (own, _) = known.state.filter(|(_, rests)| *rests && matches!(who, Who::Own(_)))?;
        let mut states = Tally::default();
        for (reference, known) in self.known.iter().take_while(|(of, _)| matches!(of, Who::Reference(_))) {
            if let Some((state, true)) = known.state {
                states.add(state.height, state.hash, reference);
            }
        }
        states.compare(own.height, own.hash, (who, None))
    }

    /// The newest height at which voters disagree; `None` once all sides agree on a later block.
    pub fn split(&self, name: impl Fn(&Who) -> String) -> Option<Split> {
        let (height, counted) = self.hashes.0.iter().rev().find(|(_, sides)| sides.len() > 1)?;
        // Voters are polled in turn, so those of one side agree on each new block before the other side has reported it.
        let sides_at = |later: u64| {
            let voters = self.known.values().filter(|known| known.at(later).is_some());
            voters.filter_map(|known| Some(known.at(*height)?.hash)).collect::<BTreeSet<_>>().len()
        };
        let mut later = self.hashes.0.keys().rev().take_while(|later| *later > height);
        if later.any(|later| sides_at(*later) == counted.len()) {
            return None;
        }
        let mut sides = BTreeMap::<Hash, Vec<String>>::new();
        for (who, known) in &self.known {
            if let Some(block) = known.at(*height) {
                sides.entry(block.hash).or_default().push(name(who));
            }
        }
        let votes = |hash: &Hash| counted.get(hash).map_or(0, Side::votes);
        let mut sides: Vec<_> = sides.into_iter().collect();
        sides.sort_by_key(|(hash, voters)| (Reverse((votes(hash), voters.len())), *hash));
        let (most, all) = (votes(&sides[0].0), counted.values().map(Side::votes).sum::<u32>());
        let divides_own_nodes = counted.values().filter(|side| side.has_own_nodes()).count() > 1;
        let decided = most >= 2 && most * 2 > all;
        Some(Split { height: *height, sides, decided, had_majority: decided, divides_own_nodes })
    }

    /// Whether two sets of voters, each of which is united, disagree at the newest height that both have. Neither is a majority.
    pub fn split_from(&self, other: &Self, name: impl Fn(&Who) -> String) -> Option<Split> {
        let height = *self.hashes.0.keys().rev().find(|height| other.hashes.0.contains_key(height))?;
        let side = |of: &Self| {
            let hash = *of.hashes.0.get(&height)?.keys().next()?;
            let voters = of.known.iter().filter(|(_, known)| known.at(height).is_some());
            Some((hash, voters.map(|(who, _)| name(who)).collect()))
        };
        let sides = vec![side(self)?, side(other)?];
        (sides[0].0 != sides[1].0).then_some(Split {
            height,
            sides,
            decided: false,
            had_majority: false,
            divides_own_nodes: true,
        })
    }
}

/// Whether several voters have one block at some height, and several another. All of these have the same references.
pub(super) fn has_two_camps<'a>(all: impl Iterator<Item = &'a Blocks>) -> bool {
    let mut voters = BTreeMap::<u64, BTreeMap<Hash, (u32, u32)>>::new();
    for (height, sides) in all.flat_map(|blocks| &blocks.hashes.0) {
        for (hash, side) in sides {
            let (references, own) = voters.entry(*height).or_default().entry(*hash).or_default();
            (*references, *own) = (side.references.max(*references), *own + side.voters() - side.references);
        }
    }
    voters.values().any(|sides| sides.values().filter(|(references, own)| references + own > 1).count() > 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Voter;

    fn who(name: &str) -> Who {
        Who::Reference(name.into())
    }

    fn block(height: u64, hash: u8) -> Block {
        Block { height, hash: Hash::of_bytes(&[hash]).unwrap(), app_hash: Hash::of_bytes(&[hash, 1]) }
    }

    fn reported(blocks: &[(u64, u8)]) -> Reported {
        Reported {
            blocks: blocks.iter().map(|(height, hash)| block(*height, *hash)).collect(),
            ..Reported::default()
        }
    }

    #[test]
    fn voters_share_one_copy_of_a_block_unless_it_differs() {
        let mut blocks = Blocks::default();
        for (name, hash) in [("a", 1), ("b", 2), ("c", 1)] {
            blocks.take(&who(name), &reported(&[(10, hash)]));
        }
        let [a, b, c] = ["a", "b", "c"].map(|name| &blocks.known[&who(name)].blocks[0]);
        assert!(Arc::ptr_eq(a, c) && a != b);
    }

    #[test]
    fn one_diverged_node_of_four_is_identified() {
        let mut blocks = Blocks::default();
        for (name, hash) in [("a", 1), ("b", 1), ("c", 1), ("d", 2)] {
            blocks.take(&who(name), &reported(&[(10, hash)]));
        }
        assert_eq!(blocks.block(&who("a")), Some(Comparison::Same { height: 10 }));
        let left = blocks.block(&who("d")).unwrap();
        assert!(left.differs());
        assert_eq!(
            left.sentence("block_hash"),
            "block_hash at height 10 is 02000000…, but 3 of 3 others have 01000000…"
        );
        let split = blocks.split(|who| format!("{who:?}")).unwrap();
        assert_eq!((split.height, split.decided, split.sides.len()), (10, true, 2));
    }

    #[test]
    fn two_disagreeing_nodes_leave_the_split_undecided() {
        let mut blocks = Blocks::default();
        blocks.take(&who("a"), &reported(&[(10, 1)]));
        blocks.take(&who("b"), &reported(&[(10, 2)]));
        assert_eq!((blocks.block(&who("a")), blocks.block(&who("b"))), (None, None));
        assert!(!blocks.split(|_| String::new()).unwrap().decided);
    }

    #[test]
    fn recovered_node_is_compared_at_the_newest_height() {
        let mut blocks = Blocks::default();
        for name in ["a", "b"] {
            blocks.take(&who(name), &reported(&[(10, 1), (20, 3)]));
        }
        blocks.take(&who("c"), &reported(&[(10, 2)]));
        assert!(blocks.block(&who("c")).unwrap().differs());
        blocks.take(&who("c"), &reported(&[(20, 3)]));
        assert_eq!(blocks.block(&who("c")), Some(Comparison::Same { height: 20 }));
        assert_eq!(blocks.split(|_| String::new()), None);
    }

    #[test]
    fn state_that_contradicts_the_next_header_differs() {
        let mut blocks = Blocks::default();
        let state = |byte| Reported {
            state: Some(AppState { height: 9, hash: Hash::of_bytes(&[byte, 1]).unwrap() }),
            ..Reported::default()
        };
        blocks.take(&who("c"), &state(2));
        blocks.ask(100, 10, None);
        assert_eq!(blocks.asked(), [80, 90, 100], "the state is not yet known to be stuck");
        blocks.take(&who("c"), &state(2));
        blocks.ask(100, 10, None);
        assert_eq!(blocks.asked(), [10, 80, 90, 100]);
        for name in ["a", "b"] {
            blocks.take(&who(name), &reported(&[(10, 1)]));
        }
        assert!(blocks.state(&who("c")).unwrap().differs());
    }

    #[test]
    fn node_far_behind_is_compared_at_its_own_height() {
        let mut blocks = Blocks::default();
        blocks.ask(1000, 10, Some(123));
        assert_eq!(blocks.asked(), [120, 980, 990, 1000]);
        blocks.ask(15, 10, Some(3));
        assert_eq!(blocks.asked(), [10]);
    }

    fn own(policy: &str, target: u32) -> Who {
        Who::Own(Voter::new(policy, &target.to_string()))
    }

    #[test]
    fn large_fleet_does_not_overrule_the_others() {
        let mut blocks = Blocks::default();
        for target in 0..50 {
            blocks.take(&own("large", target), &reported(&[(10, 2)]));
        }
        for name in ["a", "b", "c"] {
            blocks.take(&who(name), &reported(&[(10, 1)]));
        }
        assert!(!blocks.block(&who("a")).unwrap().differs(), "references decide");
        assert!(blocks.block(&own("large", 7)).unwrap().differs());
        blocks.retain(|voter| *voter != who("c"));
        blocks.take(&own("small", 0), &reported(&[(10, 1)]));
        let compared = blocks.block(&who("a"));
        assert!(
            compared.is_none_or(|compared| !compared.differs()),
            "two references and a node against one policy"
        );
        assert!(blocks.split(|_| String::new()).unwrap().decided);
    }

    #[test]
    fn own_nodes_outvote_nobody_until_the_references_have_answered_or_had_their_time() {
        let mut blocks = Blocks::default();
        for (policy, target, hash) in [("sound", 0, 1), ("forked", 1, 2), ("forked", 2, 2)] {
            blocks.take(&own(policy, target), &reported(&[(10, hash)]));
        }
        blocks.await_references(3, 30_000, Mono(0));
        assert_eq!(blocks.block(&own("sound", 0)), None);

        let mut unanswered = blocks.clone();
        unanswered.await_references(3, 30_000, Mono(30_000));
        assert!(unanswered.block(&own("sound", 0)).unwrap().differs());

        for name in ["a", "b", "c"] {
            blocks.take(&who(name), &reported(&[(10, 1)]));
        }
        assert_eq!(blocks.block(&own("sound", 0)), Some(Comparison::Same { height: 10 }));
        assert!(blocks.block(&own("forked", 1)).unwrap().differs());
    }

    #[test]
    fn one_reference_decides_between_two_nodes() {
        let mut blocks = Blocks::default();
        blocks.take(&own("p", 0), &reported(&[(10, 1)]));
        blocks.take(&own("p", 1), &reported(&[(10, 2)]));
        blocks.take(&who("a"), &reported(&[(10, 1)]));
        assert!(blocks.block(&own("p", 1)).unwrap().differs());
        assert_eq!(blocks.block(&own("p", 0)), None);
        assert!(blocks.split(|_| String::new()).unwrap().decided);
    }

    #[test]
    fn equal_parts_of_one_policy_do_not_decide() {
        let mut blocks = Blocks::default();
        for target in 0..4 {
            blocks.take(&own("p", target), &reported(&[(10, if target < 2 { 1 } else { 2 })]));
        }
        assert_eq!((blocks.block(&own("p", 0)), blocks.block(&own("p", 3))), (None, None));
        assert!(!blocks.split(|_| String::new()).unwrap().decided);
    }
}
