//! Whether the keys that a policy declares attest, as beacon nodes see them.
//!
//! One missed epoch is ordinary for a single key, and a beacon node may overlook one. So until the second, the counters decide.
//! Any proof of an attestation outranks a node that has seen none: nodes keep liveness in memory, and lose it with a restart.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    policy::{Policy, two_epochs},
    replica::{Replica, roles::MissingWork},
    signal::{Mono, Signal, metrics::ATTESTATIONS},
};

/// Milliseconds between two questions.
pub const LIVENESS_EVERY: u64 = 30_000;
const FRESH_FOR: u64 = 4 * LIVENESS_EVERY;
/// A beacon node may learn of an attestation only from a block, two slots later (milliseconds).
const SEEN_WITHIN: u64 = 24_000;
const NOT_SEEN: MissingWork = MissingWork::new(
    crate::cause::Cause::Upstream,
    "it counts attestations, and no beacon node has seen one of its named keys for two epochs: check the peers of its beacon \
     node, and that it has these keys",
);

/// What a beacon node has seen of the active keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LiveKeys {
    pub epoch: u64,
    /// The later of this epoch and the one before in which any key was live, and how many were.
    pub newest: Option<(u64, usize)>,
    /// In the first slots of an epoch, the last attestations of the one before may be in no block yet.
    pub is_settled: bool,
}

#[derive(Debug, Default)]
pub struct Liveness {
    last: Option<(LiveKeys, Mono)>,
    /// By address: the epoch since which a node has answered every question, and has forgotten nothing.
    watching_since: BTreeMap<String, u64>,
    /// The highest `newest` so far: nodes differ in what they have seen.
    highest: Option<(u64, usize)>,
    /// A key has attested after this time.
    signed_at: Mono,
    /// In which epoch, and when, a whole epoch without an attestation was first seen.
    missing_since: Option<(u64, Mono)>,
    /// The pod (uid) with the keys. With several that have duties, nothing shows which has which.
    holder: Option<String>,
    /// When it last could not attest for a reason that a restart does not remove.
    excused_at: Mono,
}

impl Policy {
    /// The indices and public keys of its validator clients.
    pub fn declared_keys(&self) -> impl Iterator<Item = &String> {
        self.sources.iter().flat_map(|source| &source.options.validators)
    }

    /// Whether its targets are judged by what beacon nodes see of their keys.
    pub fn reads_liveness(&self) -> bool {
        self.counts_attestations() && self.declared_keys().next().is_some()
    }
}

fn reports_none(target: &Replica, signal: Signal) -> bool {
    target.values.last_known(signal).any(|last| last.micros == 0)
}

/// The time (milliseconds) since the client's own count of attestations rose.
fn counted_age(target: &Replica, now: Mono) -> Option<u64> {
    let count = target.values.last_known(ATTESTATIONS).next()?;
    (count.micros > 0).then(|| now.since(count.since))
}

impl Liveness {
    fn fresh(&self, now: Mono) -> Option<(LiveKeys, Mono)> {
        self.last.filter(|(_, at)| now.since(*at) <= FRESH_FOR)
    }

    fn of(&self, target: &Replica, now: Mono) -> Option<LiveKeys> {
        self.fresh(now).filter(|_| self.holder.as_ref() == Some(&target.pod.uid)).map(|(read, _)| read)
    }

    /// Stores the answers to one question, each with the address of its node. Call it without answers too: a node that gives none
    /// may be restarting.
    pub fn note_answers(
        &mut self,
        answers: &[(String, LiveKeys)],
        targets: &BTreeMap<String, Arc<Replica>>,
        now: Mono,
    ) {
        if let Some(read) = self.weigh(answers, now) {
            self.note(read, now);
        }
        let mut holders = targets.values().filter(|of| targets.len() == 1 || !reports_none(of, Signal::Signing));
        let holder = holders.next().filter(|_| holders.next().is_none());
        let is_excused = holder.is_none_or(|holder| {
            self.holder.as_ref() != Some(&holder.uid)
                || holder.membership.need_fails
                || reports_none(holder, Signal::BeaconNodes)
                || (reports_none(holder, Signal::Signing) && holder.may_get_duties(now))
        });
        self.excused_at = if is_excused { now } else { self.excused_at };
        self.holder = holder.map(|holder| holder.uid.clone());
    }

    /// What the answers of several nodes prove together.
    fn weigh(&mut self, answers: &[(String, LiveKeys)], now: Mono) -> Option<LiveKeys> {
        let known = self.fresh(now).and(self.highest);
        let seen_before = |read: &LiveKeys| known.filter(|(epoch, _)| epoch.abs_diff(read.epoch) <= 1);
        let before = std::mem::take(&mut self.watching_since);
        let proofs = answers.iter().filter_map(|(node, read)| {
            let has_forgotten = read.newest.is_none() && seen_before(read).is_some();
            let since =
                before.get(node).filter(|_| !has_forgotten).map_or(read.epoch, |since| read.epoch.min(*since));
            self.watching_since.insert(node.clone(), since);
            let newest = read.newest.or_else(|| seen_before(read));
            // It is asked about the epoch before too, and has to have watched all of that.
            (newest.is_some() || (read.is_settled && read.epoch - since >= 2))
                .then_some(LiveKeys { newest, ..*read })
        });
        proofs.max_by_key(|read| (read.newest, read.epoch))
    }

    fn note(&mut self, read: LiveKeys, now: Mono) {
        let before = self.fresh(now);
        if let Some((_, at)) = before.filter(|_| read.newest > self.highest) {
            self.signed_at = Mono(at.0.saturating_sub(SEEN_WITHIN));
        }
        self.highest = before.and(self.highest).max(read.newest);
        self.missing_since =
            read.newest.is_none().then(|| before.and(self.missing_since).unwrap_or((read.epoch, now)));
        self.last = Some((read, now));
    }

    /// Its `last_signed_age` (milliseconds); `None` where the client's counters decide.
    pub fn age(&self, target: &Replica, block_time: u64, now: Mono) -> Option<u64> {
        let unseen_for = self.unseen_for(target, block_time, now)?;
        Some(counted_age(target, now).map_or(unseen_for, |counted| counted.min(unseen_for)))
    }

    /// A client that signs gains nothing by a restart, and yet a person has to know if its attestations are lost.
    pub fn find_doubt(&self, target: &Replica, block_time: u64, now: Mono) -> Option<MissingWork> {
        let longest = two_epochs(block_time);
        (self.unseen_for(target, block_time, now)? > longest && counted_age(target, now)? <= longest)
            .then_some(NOT_SEEN)
    }

    fn unseen_for(&self, target: &Replica, block_time: u64, now: Mono) -> Option<u64> {
        let read = self.of(target, now)?;
        let Some((epoch, at)) = self.missing_since else { return Some(0) };
        let able_for = now.since(self.excused_at.max(target.answers.first?));
        (read.epoch > epoch).then(|| (two_epochs(block_time) / 2 + now.since(at)).min(able_for))
    }

    /// While its keys are live: a time after which one has attested.
    pub fn signed_at(&self, target: &Replica, now: Mono) -> Option<Mono> {
        self.of(target, now)?.newest.map(|_| self.signed_at)
    }

    /// Whether no attestation of this pod has been seen; `None` if no beacon node says.
    pub fn awaits_first(&self, target: &Replica, now: Mono) -> Option<bool> {
        let (_, read_at) = self.fresh(now)?;
        // Only the next answer shows whether a new pod has the keys.
        (read_at < target.first_seen || self.of(target, now).is_some())
            .then_some(self.signed_at < target.first_seen)
    }
}
