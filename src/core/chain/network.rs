//! A network as one namespace sees it: its votes, its head, and the view of it for each target.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use mainstay_resources::Family;

use super::{
    NetworkView, ReferenceHead, Seen, Split, Voter, Who,
    block_time::BlockTime,
    blocks::Blocks,
    peer_claim::PeerClaim,
    quorum::{Ballot, ENOUGH_REFERENCES, Quorum, lower_median},
    reachability::{Witness, longest},
    record::{Look, Record},
    upgrade::Upgrades,
    vote::Vote,
};
use crate::{
    policy::NetworkPlan,
    signal::{DOUBT_AFTER, Mono, Unknown},
};

mod motion;
mod old_votes;
mod upgrades;

pub use motion::Motion;

/// Longest time between two counts of the votes (milliseconds).
const REFRESH_EVERY: u64 = 1_000;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct NamespaceChain {
    id: String,
    family: Family,
    block_time: u64,
    is_irregular: bool,
    /// For a client that is described by its requests: how far below the head blocks are compared.
    final_after: Option<u64>,
    stalled_after: u64,
    reference_stale_after: u64,
    /// Address and vote of each reference, by name.
    references: BTreeMap<String, (String, Vote)>,
    /// Boxed, because the nodes of the tree are half empty.
    own: BTreeMap<Voter, Box<OwnNode>>,
    /// By uid, the policy whose pods have the same heads as those of a policy.
    partners: BTreeMap<String, String>,
    blocks: Blocks,
    /// History of the head with all votes.
    whole: Record,
    /// A counted vote was removed since the last refresh.
    left: bool,
    refreshed_at: Mono,
    /// The votes as of the last refresh.
    ballot: Ballot,
    /// The successful probes that count as evidence longest, as of the last refresh: the best one, and the best of another
    /// node, for the first node itself.
    witnesses: [Option<Witness>; 2],
    head: Option<ReferenceHead>,
    /// The height at which it has stalled, and since when.
    halt: Option<(u64, Mono)>,
    upgrades: Upgrades,
    measured: BlockTime,
    split: Option<Split>,
    fork: u64,
    /// The Unix times of the first fork that any voter has ahead, and of the one that was so before; 0 for none.
    next_fork: u64,
    former_fork: u64,
    /// The highest head with a recent block, if the votes for an old head could not be compared with it.
    unverified_head: Option<u64>,
    /// The head of the own nodes when the last of them had a recent block. It outlasts their silence and their pods.
    last_own_head: Option<u64>,
    /// The last height after which the network needed unusually long for a block.
    paused_at: Option<u64>,
    peer_claim: Option<PeerClaim>,
    /// That claim, while it shows that the chain has gone on without the voters.
    peers_head: Option<ReferenceHead>,
    /// Whether the head has stood for `stalledAfter` according to own nodes, and references that are behind them.
    stands_unconfirmed: bool,
    /// Whether an earlier process has seen a node stand behind the others.
    had_stalled_node: bool,
    /// The last head of an earlier process, and since when it had that.
    resumed_head: Option<(u64, Mono)>,
    /// Whether the head has stood for so long that the next process has to know since when.
    is_pausing: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct OwnNode {
    vote: Vote,
    /// History of the head without its vote; `None` until the first refresh.
    others: Option<Record>,
    /// Whether it is compared with the head that peers claim.
    heeds_peers: bool,
}

/// No reference is polled less often (milliseconds).
fn longest_interval(plan: &NetworkPlan) -> u64 {
    plan.block_time.saturating_mul(2).clamp(5_000, 30_000)
}

impl NamespaceChain {
    pub fn new(plan: &NetworkPlan) -> Self {
        let mut chain = Self {
            id: plan.chain_id.clone(),
            family: plan.family,
            block_time: plan.block_time,
            stalled_after: plan.stalled_after,
            reference_stale_after: 0,
            is_irregular: plan.is_irregular,
            final_after: None,
            references: BTreeMap::new(),
            own: BTreeMap::new(),
            partners: BTreeMap::new(),
            blocks: Blocks::default(),
            whole: Record::default(),
            left: false,
            refreshed_at: Mono(0),
            ballot: Ballot::default(),
            witnesses: [None, None],
            head: None,
            halt: None,
            upgrades: Upgrades::default(),
            measured: BlockTime::default(),
            split: None,
            fork: 0,
            next_fork: 0,
            former_fork: 0,
            unverified_head: None,
            last_own_head: None,
            paused_at: None,
            peer_claim: None,
            peers_head: None,
            stands_unconfirmed: false,
            had_stalled_node: false,
            resumed_head: None,
            is_pausing: false,
        };
        chain.adopt(plan);
        chain
    }

    /// Applies a changed plan. Votes of references with an unchanged address are kept, unless the chain id or the family
    /// changed.
    pub fn adopt(&mut self, plan: &NetworkPlan) {
        if self.id != plan.chain_id || self.family != plan.family {
            *self = Self::new(plan);
            return;
        }
        self.block_time = plan.block_time;
        self.is_irregular = plan.is_irregular;
        let described = plan.client.as_ref().filter(|client| !client.requests.is_empty());
        self.final_after = described.map(|client| client.spec.final_after.map_or(64, u64::from));
        self.upgrades.adopt(plan);
        self.stalled_after = plan.stalled_after;
        self.reference_stale_after = longest_interval(plan).saturating_mul(3);
        let mut before = std::mem::take(&mut self.references);
        let mut kept = BTreeSet::new();
        for reference in &plan.references {
            let mut vote = match before.remove(&reference.name) {
                Some((url, vote)) if url == reference.url => {
                    kept.insert(reference.name.clone());
                    vote
                }
                former => {
                    self.left |= former.is_some_and(|(_, vote)| vote.counted.is_some());
                    Vote::none(0)
                }
            };
            vote.stale_after = self.reference_stale_after;
            self.references.insert(reference.name.clone(), (reference.url.clone(), vote));
        }
        self.left |= before.values().any(|(_, vote)| vote.counted.is_some());
        self.blocks.retain(|who| match who {
            Who::Reference(name) => kept.contains(name),
            Who::Own(_) => true,
        });
        self.await_references(self.refreshed_at);
    }

    /// Own nodes are polled more often than references, and must not outvote a node before those have been heard.
    fn await_references(&mut self, now: Mono) {
        let may_answer =
            |(_, vote): &&(String, Vote)| vote.counted.is_some() || vote.reported == Err(Unknown::NotYet);
        let awaited = self.references.values().filter(may_answer).count().min(ENOUGH_REFERENCES);
        self.blocks.await_references(awaited, self.reference_stale_after, now);
    }

    /// Stores the result of polling a reference. References that are no longer in the plan are ignored.
    pub fn reference(&mut self, name: &str, seen: &Seen<'_>) {
        let stale_after = self.reference_stale_after;
        if let Some((_, vote)) = self.references.get_mut(name) {
            vote.take(&Seen { stale_after, ..seen.clone() }, self.block_time);
            self.blocks.take(&Who::Reference(name.to_owned()), seen.reported);
        }
    }

    /// Stores the result of polling an own node.
    pub fn own(&mut self, voter: &Voter, seen: &Seen<'_>) {
        let new = || Box::new(OwnNode { vote: Vote::none(seen.stale_after), others: None, heeds_peers: false });
        self.own.entry(voter.clone()).or_insert_with(new).vote.take(seen, self.block_time);
        if !seen.reported.blocks.is_empty() || seen.reported.state.is_some() {
            self.blocks.take(&Who::Own(voter.clone()), seen.reported);
        }
    }

    /// Follows [`Self::own`] for a node that may be compared with the head that peers claim. A validator may not.
    pub fn heed_peers(&mut self, voter: &Voter, seen: &Seen<'_>) {
        if let Some(own) = self.own.get_mut(voter) {
            own.heeds_peers = true;
        }
        if let Some(height) = seen.reported.peers_head {
            self.peer_claim = Some(PeerClaim::after(self.peer_claim, height, seen.observed_at));
        }
    }

    pub fn set_partners(&mut self, partners: &BTreeMap<String, String>) {
        if self.partners != *partners {
            self.left = true;
            self.partners.clone_from(partners);
        }
    }

    /// Removes all own nodes except these.
    pub fn retain(&mut self, voters: &BTreeSet<Voter>) {
        let gone = |voter: &Voter| !voters.contains(voter);
        self.left |= self.own.iter().any(|(voter, own)| own.vote.counted.is_some() && gone(voter));
        self.own.retain(|voter, _| !gone(voter));
        self.blocks.retain(|who| match who {
            Who::Reference(_) => true,
            Who::Own(voter) => !gone(voter),
        });
    }

    /// Whether to count the votes now. In a small fleet that is after every result; in a large one that would take
    /// quadratic time. A rise does not count if a vote joined between the same two refreshes.
    pub fn is_due(&self, now: Mono) -> bool {
        now.since(self.refreshed_at) >= if self.own.len() < super::MANY_NODES { 0 } else { REFRESH_EVERY }
    }

    /// Whether a tick has to count the votes: no result has done so for a while, and votes lapse with time.
    pub fn is_overdue(&self, now: Mono) -> bool {
        self.left || now.since(self.refreshed_at) >= REFRESH_EVERY
    }

    /// Counts the votes. Call it after every result, so that a rise can be distinguished from a vote that joined. Returns
    /// whether the network's stall, split, quorum or planned upgrade changed.
    pub fn refresh(&mut self, now: Mono) -> bool {
        self.expel();
        self.outrank_old_votes(now);
        let regrouped = self.regroup(now);
        self.await_references(now);
        let ballot = self.count();
        let highest = self.votes().filter_map(Vote::stepped).max();
        let look = Look { regrouped, patience: self.stalled_after, soon: self.soon(), now };
        let note = |record: &mut Record, quorum: Option<Quorum>| {
            let height = quorum.map(|quorum| quorum.height);
            record.note(height, height.is_some() && highest >= height, look);
        };
        for (voter, own) in &mut self.own {
            let OwnNode { vote, others, .. } = &mut **own;
            let partner = self.partners.get(&*voter.policy).map(String::as_str);
            let quorum = ballot.count_for(&voter.policy, vote.counted, partner);
            // Without a vote of its own so far, its history is that of all votes.
            note(others.get_or_insert_with(|| self.whole.clone()), quorum);
        }
        let quorum = ballot.count(None);
        let claimed = self.peer_claim.and_then(|claim| claim.ahead_of(quorum.map(|quorum| quorum.height), now));
        let are_behind =
            self.references.values().any(|(_, vote)| vote.counted.is_some()) && !self.has_current_reference();
        self.peers_head = claimed.filter(|_| self.lacks_better_evidence_than_peers(are_behind, now));
        if self.peers_head.is_none() && self.has_stood_for(self.slow_block(), now) {
            self.paused_at = self.head.map(|head| head.height);
        }
        note(&mut self.whole, quorum);
        if let Some((height, since)) = self.resumed_head.filter(|_| !self.had_stalled_node) {
            self.whole.resume(height, since, now);
        }
        self.fork = self.votes().filter(|vote| vote.counted.is_some()).map(|vote| vote.fork).max().unwrap_or(0);

        self.references.values_mut().for_each(|(_, vote)| vote.settle());
        self.own.values_mut().for_each(|own| own.vote.settle());

        self.ballot = ballot;
        self.witnesses = longest(self.references.values().map(|(_, vote)| vote), self.own_votes());

        let before = (self.head.is_some(), self.halt.is_some(), self.upgrades.next.clone(), self.split.is_some());
        self.head = quorum.map(|quorum| quorum.with(&self.whole));
        self.refreshed_at = now;
        self.follow_halt(now);
        let is_pausing = self.has_stood_for(self.block_time.saturating_mul(3).max(20_000), now);
        let has_paused = !std::mem::replace(&mut self.is_pausing, is_pausing) && is_pausing;
        self.stands_unconfirmed = (self.has_stood_for(self.stalled_after, now) && !self.has_current_reference())
            || (are_behind
                && self
                    .own_votes()
                    .all(|(_, vote)| vote.counted.is_none() || vote.has_stood_for(self.stalled_after)));
        self.follow_upgrades(now);
        let had_majority = self.split.as_ref().is_some_and(|split| split.had_majority);
        self.split = self
            .blocks
            .split(name_voter)
            .map(|split| Split { had_majority: had_majority || split.decided, ..split });
        self.ask(now);
        has_paused
            || before
                != (self.head.is_some(), self.halt.is_some(), self.upgrades.next.clone(), self.split.is_some())
    }

    /// Anyone can be a peer, so no vote may rise, and the references have to be gone or behind, and not only to refuse some
    /// requests. A claim that counts goes on doing so while the nodes that would show them to be behind restart.
    fn lacks_better_evidence_than_peers(&self, are_behind: bool, now: Mono) -> bool {
        let is_restarting = self.peers_head.is_some() && self.own_votes().all(|(_, vote)| vote.counted.is_none());
        let mut answers = self.references.values().filter_map(|(_, vote)| vote.witness());
        (are_behind || is_restarting || answers.all(|(at, _)| now.since(at) >= 2 * DOUBT_AFTER))
            && !self.votes().any(|vote| vote.rose_within(now, DOUBT_AFTER))
    }

    /// Whether own nodes have a head that no reference is close to.
    pub fn has_left_references_behind(&self) -> bool {
        self.own_votes().any(|(_, vote)| vote.counted.is_some()) && !self.has_current_reference()
    }

    /// A reference that is behind an own node says nothing about the present.
    fn has_current_reference(&self) -> bool {
        let known = self.own_votes().filter_map(|(_, vote)| vote.counted).max().unwrap_or(0);
        let mut heads = self.references.values().filter_map(|(_, vote)| vote.counted);
        heads.any(|head| head.saturating_add(self.old_head().lead.max(2)) > known)
    }

    /// Time (milliseconds) within which a running chain rises again: several blocks and polls, and half of `stalledAfter`.
    fn soon(&self) -> u64 {
        let polls = self.votes().filter_map(|vote| vote.counted.and(Some(vote.stale_after))).max().unwrap_or(0);
        polls.max(self.block_time.saturating_mul(5)).max(self.stalled_after / 2)
    }

    fn slow_block(&self) -> u64 {
        crate::signal::slow_block(self.block_time)
    }

    /// Whether a voter's last head may be the newest. `within`: the longest pause between regular blocks.
    fn is_recent(&self, vote: &Vote, within: u64) -> bool {
        if self.is_irregular {
            vote.last_head().is_some() && !vote.is_older_than(self.stalled_after)
        } else {
            vote.had_recent_block(within)
        }
    }

    /// Excludes references whose block differs from that of most others: they are on another chain, whatever chain id they
    /// report.
    fn expel(&mut self) {
        for (name, (_, vote)) in &mut self.references {
            let compared = self.blocks.block(&Who::Reference(name.clone()));
            vote.elsewhere = compared.is_some_and(|compared| compared.differs());
        }
    }

    /// Selects the heights at which the voters are compared next.
    fn ask(&mut self, now: Mono) {
        let Some(head) = self.head else { return };
        let finalized = lower_median(&mut self.votes().filter_map(|vote| vote.finalized(now)).collect::<Vec<_>>());
        let (last, lowest) = match self.family {
            _ if self.final_after.is_some() => {
                (finalized.unwrap_or(head.height.saturating_sub(self.final_after.unwrap_or(0))), None)
            }
            // Consensus clients report their finalized checkpoints without a request.
            Family::EthereumConsensus | Family::Other => return,
            // A block with its commit is final, and the next header contains the resulting application hash.
            Family::CometBFT => {
                (head.height.saturating_sub(2), self.votes().filter_map(|vote| vote.fresh(now)).min())
            }
            Family::EthereumExecution => (finalized.unwrap_or(head.height.saturating_sub(64)), None),
            Family::Substrate | Family::Solana => (finalized.unwrap_or(head.height.saturating_sub(32)), None),
        };
        // One common height per 30 seconds.
        let spacing = 30_000 / self.block_time.max(1);
        self.blocks.ask(last.min(head.height), spacing, lowest);
    }

    /// Whether a counted vote joined or lapsed since the last refresh.
    fn regroup(&mut self, now: Mono) -> bool {
        let mut regrouped = std::mem::take(&mut self.left);
        for (_, vote) in self.references.values_mut() {
            regrouped |= vote.recount(now);
        }
        let enough =
            self.references.values().filter(|(_, vote)| vote.counted.is_some()).count() >= ENOUGH_REFERENCES;
        for own in self.own.values_mut() {
            regrouped |= own.vote.recount(now) && !enough;
        }
        regrouped
    }

    /// The head with all votes, as of the last refresh.
    pub fn head(&self) -> Option<ReferenceHead> {
        self.head
    }

    /// The heights that a node reports at the last block that was slow for the whole network. Only on `CometBFT` does the
    /// next block wait for the execution of the last, and a node there reports a block before it has executed it.
    pub fn heavy_heights(&self) -> Option<RangeInclusive<u64>> {
        self.paused_at
            .filter(|_| self.family == Family::CometBFT)
            .map(|at| at.saturating_sub(1)..=at.saturating_add(1))
    }

    /// Whether a node had a recent block when it last answered.
    pub fn had_recent_block(&self, subject: &Voter) -> bool {
        self.own.get(subject).is_some_and(|own| self.is_recent(&own.vote, self.slow_block()))
    }

    /// Heights at which every voter should report its block.
    pub fn asks(&self) -> &[u64] {
        self.blocks.asked()
    }

    pub(super) const fn blocks(&self) -> &Blocks {
        &self.blocks
    }

    pub(super) fn count_own(&self) -> usize {
        self.own.len()
    }

    /// The status of a Network shows the namespace with the highest rank. A halt that references confirm holds for all. Any
    /// other may be a fault of one namespace, whose policies page about it, so it ranks below a head that rises.
    pub(super) fn rank_for_status(&self) -> impl Ord + use<> {
        let is_halted = self.halt.is_some();
        let is_confirmed = is_halted && self.has_current_reference();
        let rises = !is_halted && self.head.is_some_and(|head| head.rise().is_some());
        (!self.own.is_empty(), is_confirmed, rises, is_halted, self.head.is_some(), self.own.len())
    }

    /// The disagreement between voters, as of the last refresh.
    pub fn split(&self) -> Option<&Split> {
        self.split.as_ref()
    }

    pub(super) fn split_from(&self, other: &Self) -> Option<Split> {
        self.blocks.split_from(&other.blocks, name_voter)
    }

    fn votes(&self) -> impl Iterator<Item = &Vote> {
        self.references.values().map(|(_, vote)| vote).chain(self.own.values().map(|own| &own.vote))
    }

    fn own_votes(&self) -> impl Iterator<Item = (&Voter, &Vote)> {
        self.own.iter().map(|(voter, own)| (voter, &own.vote))
    }

    /// The fresh votes, as determined by `regroup`.
    fn count(&self) -> Ballot {
        let references = self.references.values().filter_map(|(_, vote)| vote.counted).collect();
        let own = self.own_votes().filter_map(|(voter, vote)| Some((&*voter.policy, vote.counted?)));
        Ballot::new(references, own)
    }

    /// A target's view of the others, as of the last refresh: the head without its own vote, and when another probe last
    /// succeeded.
    pub fn view(&self, subject: &Voter, now: Mono) -> NetworkView {
        let who = Who::Own(subject.clone());
        let (block, state) = (self.blocks.block(&who), self.blocks.state(&who));
        NetworkView { block, state, ..self.view_without_blocks(subject, now) }
    }

    /// The view without the comparisons of blocks, which take most of its time and serve only health rules.
    pub fn view_without_blocks(&self, subject: &Voter, now: Mono) -> NetworkView {
        let node = self.own.get(subject);
        let own = node.map(|own| &own.vote);
        let its = own.and_then(|vote| vote.counted);
        let partner = self.partners.get(&*subject.policy).map(String::as_str);
        let quorum = self.ballot.count_for(&subject.policy, its, partner);
        let record = node.and_then(|own| own.others.as_ref()).unwrap_or(&self.whole);
        let witness = self.find_witness(subject);
        // Nodes that share an old head do not vouch for each other while another claims a recent block.
        let is_doubted = |quorum: &Quorum| {
            let old = self.old_head();
            self.unverified_head >= Some(quorum.height.saturating_add(old.lead))
                && own.is_some_and(|vote| old.is_outranked(vote, self.unverified_head, now))
        };
        let mut reference = quorum.filter(|quorum| !is_doubted(quorum)).map(|quorum| quorum.with(record));
        reference = self.peers_head.filter(|_| node.is_some_and(|node| node.heeds_peers)).or(reference);
        // A node that was seen to lack blocks still lacks them when the others no longer answer.
        let last = record.last.filter(|(height, at)| {
            quorum.is_none()
                && own.is_some_and(|vote| {
                    vote.has_stood_since(*at)
                        && vote.fresh(now).is_some_and(|head| height.saturating_sub(head) >= self.old_head().lead)
                })
        });
        reference = reference.or(last.map(|(height, _)| Quorum { height, agree: 0, of: 0 }.with(record)));
        if let (Some(reference), Some(its), Some(vote)) = (&mut reference, its, own) {
            reference.height = self.plausible(reference.height, its, vote);
        }
        NetworkView {
            reference,
            stands_unconfirmed: self.stands_unconfirmed,
            has_fresh_head: own.is_some_and(|vote| {
                vote.fresh(now).is_some()
                    && self.is_recent(vote, self.stalled_after.max(self.slow_block()))
                    && (self.is_irregular || !vote.is_catching_up)
            }),
            witness_at: witness.map(|witness| witness.at),
            witness_within: witness.map_or(0, |witness| witness.within),
            block: None,
            state: None,
            upgrade: own.and_then(Vote::last_upgrade).or(self.upgrade()).cloned(),
            split: self.split.as_ref().is_some_and(|split| !split.decided),
            may_be_forked: self.split.as_ref().is_some_and(|split| !split.decided && split.divides_own_nodes),
            fork: self.fork,
            is_irregular: self.is_irregular,
            block_time: self.block_time,
        }
    }

    pub(super) fn find_witness(&self, subject: &Voter) -> Option<&Witness> {
        self.witnesses.iter().flatten().find(|witness| witness.who.as_ref() != Some(subject))
    }

    /// A node whose newest block is no older than three block times cannot be far behind. A reference head that says
    /// otherwise is wrong and is replaced by the node's own: a single wrong reference must not get a single node restarted.
    /// Far: more blocks than a chain ten times as fast as configured produces in that time.
    fn plausible(&self, reference: u64, its: u64, vote: &Vote) -> u64 {
        let within = self.block_time.saturating_mul(3).max(10_000);
        let most = within.saturating_mul(10) / self.block_time.max(1);
        if vote.is_current(within) && reference > its.saturating_add(most) { its } else { reference }
    }

    /// When the next refresh is due if there is no new result.
    pub fn next(&self, now: Mono) -> Option<Mono> {
        let lapses = self.votes().filter_map(|vote| vote.lapses_at(now));
        let stalls = self.head.map(|_| self.whole.stands_since().plus(self.stalled_after));
        lapses.chain(stalls.filter(|at| *at > now)).min()
    }

    /// The references by name, each with its last result.
    pub fn references(&self) -> impl Iterator<Item = (&str, Result<u64, Unknown>)> {
        self.references.iter().map(|(name, (_, vote))| {
            let age = self.refreshed_at.since(vote.observed_at);
            let reported = match &vote.reported {
                Ok(_) if vote.elsewhere => {
                    Err(Unknown::Invalid("its block differs from that of most others: vote ignored".into()))
                }
                Ok(_) if age > vote.stale_after => Err(Unknown::Stale(age)),
                Ok(_) if self.replays_old_blocks(vote) => {
                    Err(Unknown::Invalid("its head rises, but its blocks are hours old: vote ignored".into()))
                }
                Ok(_) if vote.outranked => Err(Unknown::Invalid(
                    "its latest block is old, and others have recent ones: vote ignored".into(),
                )),
                reported => reported.clone(),
            };
            (name.as_str(), reported)
        })
    }
}

impl Quorum {
    fn with(self, record: &Record) -> ReferenceHead {
        let Self { height, agree, of } = self;
        ReferenceHead { height, risen_at: record.risen_at.unwrap_or_default(), agree, of }
    }
}

fn name_voter(who: &Who) -> String {
    match who {
        Who::Reference(name) => name.clone(),
        Who::Own(voter) => voter.target.to_string(),
    }
}
