//! Whether Solana validators vote, by the vote accounts of the identities that they run with.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::{Family, policy::Role};

use super::{KEPT, KeyRecord, LONGEST_BLOCK, NewestCommit, Signatures, missed_for};
use crate::{
    policy::Policy,
    replica::{Loss, Proof, Replica, roles::MissingWork},
    signal::Mono,
};

/// The longest slot of Solana (milliseconds).
pub const SOLANA_SLOT: u64 = 400;
/// A vote may be this many slots old, because of skipped slots and short forks.
pub const VOTE_LANDS_WITHIN: u64 = 32;
/// One leader may leave a vote out.
const SLOTS_OF_A_LEADER: u64 = 4;
/// From this share of the stake on (percent), missing votes are the network's. Agave's `exit` waits at the same.
const SHARED_FROM: u64 = 5;
/// In percent of a typical validator's. Votes that land seven slots late earn less.
const FEWEST_CREDITS: u64 = 75;
const STOPPED_WITH_MANY: MissingWork = MissingWork::unexplained(
    "it has stopped voting, and so has at least 5% of the stake: see the announcements of the cluster",
);
/// Agave 4.5.2 leaves out an account that cannot pay the fee (`runtime/src/bank.rs`).
const LEFT_OUT: MissingWork = MissingWork::new(
    crate::cause::Cause::Key,
    "its vote account is left out of this epoch, as happens to one that cannot pay the admission fee",
);
const EARNS_LITTLE: MissingWork = MissingWork::new(
    crate::cause::Cause::Stalled,
    "it votes, and earns less than three quarters of the usual credits",
);

/// What one node knows at a slot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LastVotes {
    pub slot: u64,
    /// The slots by which the last vote of a sound validator may be older.
    pub usual_delay: u64,
    /// By identity, for those with stake.
    pub votes: BTreeMap<String, LastVote>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastVote {
    pub slot: u64,
    /// The share of the stake (percent) whose other owners have stopped voting at about that slot, or later.
    pub stopped_stake: u64,
    /// Its recent vote credits in percent of those of a typical validator.
    pub earned: Option<u64>,
    /// Whether its account has stake, and is not among those of this epoch.
    pub is_left_out: bool,
}

impl Policy {
    /// Whether its targets are judged by their vote accounts.
    pub fn reads_vote_accounts(&self) -> bool {
        (self.role, self.family) == (Role::Validator, Family::Solana) && self.find_chain_api().is_some()
    }
}

impl Signatures {
    /// Many validators start with a spare identity. That makes a replica a standby only once its former identity votes, or
    /// another replica has it.
    pub fn note_identity(&mut self, slot: &str, identity: &str) {
        let is_taken = |key: &KeyRecord| self.keys.values().filter(|of| of.address == key.address).count() > 1;
        let is_owed = |key: &KeyRecord| key.unsigned_for > 0 && !key.is_shared && !is_taken(key);
        if self.keys.get(slot).is_none_or(|key| key.address != identity && !is_owed(key)) {
            let key = KeyRecord { address: identity.into(), is_unstaked: true, ..KeyRecord::default() };
            self.keys.insert(slot.into(), key);
        }
    }

    /// Whether the identity of a target has not voted since its pod was created. Without answers, only known misses count.
    pub fn awaits_first_vote(&self, target: &Replica, now: Mono) -> bool {
        let is_known = |key: &&KeyRecord| key.unsigned_for > 0 || self.fresh(SOLANA_SLOT, now).is_some();
        self.duty_of(target)
            .filter(is_known)
            .is_some_and(|key| key.signed_at.is_none_or(|at| at < target.first_seen))
    }

    /// Stores the votes. `shared`: the identities that several replicas have. `None` if the votes are no newer than the last.
    pub fn note_vote_accounts(
        &mut self,
        read: &LastVotes,
        shared: &BTreeSet<String>,
        slot_time: u64,
        now: Mono,
    ) -> Option<()> {
        // An earlier slot is that of a node that stands, or has started from a snapshot. Only after long it is that of a
        // cluster that has started again.
        let is_old = |newest: NewestCommit| {
            newest.height == read.slot || (newest.height > read.slot && now.since(newest.read_at) <= KEPT)
        };
        if self.newest.is_some_and(is_old) {
            return None;
        }
        let new_slots = self.fresh(SOLANA_SLOT, now).map_or(0, |newest| read.slot - newest.height);
        let elapsed = new_slots.saturating_mul(slot_time).min(LONGEST_BLOCK);
        self.newest = Some(NewestCommit { height: read.slot, time: 0, read_at: now });
        self.keys.retain(|_, key| now.since(key.polled_at) <= KEPT);
        for key in self.keys.values_mut() {
            let vote = read.votes.get(&key.address);
            let slots = vote.map_or(0, |vote| read.slot.saturating_sub(vote.slot));
            // Votes that have earned nothing for a minute are as good as none.
            let slots =
                slots.max(if vote.is_some_and(|vote| vote.earned == Some(0)) { 60_000 / SOLANA_SLOT } else { 0 });
            let (age, misses) = (slots.saturating_mul(slot_time), slots > VOTE_LANDS_WITHIN);
            (key.is_shared, key.is_unstaked) = (shared.contains(&key.address), vote.is_none());
            // No restart ends these misses.
            let other_cause = vote.filter(|_| misses).and_then(|vote| {
                let with_many = (vote.stopped_stake >= SHARED_FROM).then_some(STOPPED_WITH_MANY);
                vote.is_left_out.then_some(LEFT_OUT).or(with_many)
            });
            key.unsigned_for = if misses && other_cause.is_none() { age } else { 0 };
            let earns_little = vote.and_then(|vote| vote.earned).is_some_and(|percent| percent < FEWEST_CREDITS);
            key.doubt = other_cause.or(earns_little.then_some(EARNS_LITTLE));
            // A vote that is only late may be so for the whole cluster.
            let proof = if misses { Proof::Proven } else { Proof::Unproven };
            let miss = Loss { proof, ..missed_for(age.clamp(elapsed, LONGEST_BLOCK), now) };
            let is_late = misses || slots > read.usual_delay + SLOTS_OF_A_LEADER;
            key.miss = (is_late && other_cause.is_none()).then_some(miss);
            key.last_signed_at = Mono(now.0.saturating_sub(age));
            key.signed_at = (!misses).then_some(key.last_signed_at);
        }
        Some(())
    }
}
