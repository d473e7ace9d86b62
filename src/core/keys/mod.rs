//! PURE. Whether the keys of validators sign, by what the chain has recorded: the commits of `CometBFT`, of which one serves all
//! validators of a policy, and the vote accounts of Solana. Elsewhere their own counters take that place.

mod counted;
mod liveness;
mod pulse;
mod usual_absence;
mod vote_accounts;

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::{
    Family,
    policy::{PortName, Role},
    reported::Cause,
};

use self::usual_absence::{Odds, UsualAbsence};
use crate::{
    facts::{GroupView, Pace},
    governance::is_shared_miss,
    health::PAUSE,
    policy::{Policy, SourceKind},
    replica::{
        Loss, Proof, Replica,
        roles::{MissingWork, Signing},
    },
    signal::{Mono, Poll, Signal},
};

pub use liveness::{LIVENESS_EVERY, LiveKeys, Liveness};
pub use pulse::Beat;
pub use usual_absence::count_chance_misses;
pub use vote_accounts::{LastVote, LastVotes, SOLANA_SLOT, VOTE_LANDS_WITHIN};

/// Shortest time between two commits while all keys sign (milliseconds).
const READ_EVERY: u64 = 4_000;
/// No commit counts as more time without a signature, so that one slow block is not a long outage.
const LONGEST_BLOCK: u64 = 20_000;
/// A key that has missed this many blocks and milliseconds alone has a fault of its own, whichever others stop later.
const OWN_FAULT_FROM: (u64, u64) = (3, 15_000);
/// For how long the key of a replica without a pod is remembered.
const KEPT: u64 = 600_000;
/// For how long a signature shows that a key works while no node says more: as long as the presets allow silence.
const SIGNATURE_COUNTS_FOR: u64 = 180_000;
/// The last commit before a halt or an outage of the nodes may have been read this much later than it was made.
const READ_LATE_BY: u64 = 60_000;
/// For how long a pause of the chain excuses a validator that has just come back.
const BLOCKS_ARE_AWAITED_FOR: u64 = 180_000;
/// After a change of the signer, the next commits may still have signatures of the former one.
const HANDOVER_BLOCKS: u64 = 3;
/// A new signer waits for its first height. Its misses count once it has signed, or after this many blocks.
const FIRST_SIGNATURE_BLOCKS: u64 = 30;

/// The votes for one block, as the next block has them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Votes {
    pub height: u64,
    /// Of the block's header, in milliseconds. Only differences are used, so that no clock has to be right.
    pub time: i64,
    /// Addresses in capital digits.
    pub voted: Vec<String>,
    pub absent: usize,
}

/// The keys of one policy.
#[derive(Debug, Default)]
pub struct Signatures {
    /// By slot, for those with voting power: a new pod has the misses of its predecessor until it signs.
    pub keys: BTreeMap<String, KeyRecord>,
    newest: Option<NewestCommit>,
    usual_absence: UsualAbsence,
    /// Of its members, only the active signer has duties.
    pub group: Option<GroupView>,
    /// Set while the active signer has not signed yet: the height of the newest commit when its term began.
    term_began: Option<u64>,
    /// When this process learned of the term.
    pub term_seen_at: Mono,
    pulse: pulse::Pulse,
}

#[derive(Clone, Copy, Debug)]
struct NewestCommit {
    height: u64,
    time: i64,
    read_at: Mono,
}

#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct KeyRecord {
    address: String,
    /// The chain's time (milliseconds) of the blocks that it has missed alone since its last signature.
    unsigned_for: u64,
    /// The number of these blocks.
    missed_blocks: u64,
    odds: Odds,
    /// When chance last ceased to explain a run of its misses.
    #[serde(skip)]
    blamed_at: Option<Mono>,
    /// What the newest commit or vote shows it to have missed alone.
    #[serde(skip)]
    miss: Option<Loss>,
    /// A time after which it has signed, however long ago.
    #[serde(skip)]
    last_signed_at: Mono,
    /// How many validators were absent at its last signature. On some chains a tenth always is.
    usually_absent: usize,
    /// Whether another replica has the same key, so that a miss does not show which of them is at fault.
    is_shared: bool,
    /// Whether it is not known to have stake or duties.
    is_unstaked: bool,
    #[serde(skip)]
    doubt: Option<MissingWork>,
    counted: Option<Box<counted::CountedKey>>,
    /// While it signs: a time after which it has signed.
    #[serde(skip)]
    signed_at: Option<Mono>,
    #[serde(skip)]
    polled_at: Mono,
    /// The last poll at which its node was silent, syncing or behind.
    #[serde(skip)]
    behind_at: Mono,
    /// The newest commit that had been read by then.
    #[serde(skip)]
    behind_at_height: u64,
}

/// Within this time (milliseconds) a vote shows in a commit, and the next commit is read.
fn latency(block_time: u64) -> u64 {
    block_time.saturating_mul(5).max(30_000)
}

/// The blocks by which the heads of two healthy nodes differ, because they are polled at different moments.
pub fn spread(block_time: u64) -> u64 {
    2 + 5_000 / block_time.max(1)
}

fn missed_for(millis: u64, now: Mono) -> Loss {
    Loss { from: Mono(now.0.saturating_sub(millis)), ..Loss::at(Proof::Proven, now) }
}

impl Policy {
    /// The port and the path of the `CometBFT` RPC of its targets.
    pub fn find_rpc(&self) -> Option<(&PortName, &str)> {
        self.sources.iter().find_map(|source| match &source.kind {
            SourceKind::CometBft { port, .. } => Some((port, source.options.path.as_str())),
            _ => None,
        })
    }

    /// Whether its targets are judged by the commits of their chain.
    pub fn reads_commits(&self) -> bool {
        self.role == Role::Validator && self.find_rpc().is_some()
    }
}

impl KeyRecord {
    pub fn address(&self) -> &str {
        &self.address
    }

    /// As an earlier process has stored it: a validator that hangs cannot show its key again. Its misses go on only if the gap
    /// is short, and the next commit lacks its vote too.
    #[must_use]
    pub fn resume(mut self, is_stale: bool, now: Mono) -> Self {
        if is_stale {
            (self.missed_blocks, self.unsigned_for, self.odds) = (0, 0, Odds::default());
        }
        if let Some(counted) = &mut self.counted {
            counted.counters.read_at = now;
        }
        Self { polled_at: now, ..self }
    }

    /// `since`: the blocks and the milliseconds since the commit that was read before. `usual`: see
    /// [`UsualAbsence::note`]. `hung`: the keys of the policy whose absence their hang explains, so that it is not the network's.
    fn note_votes(&mut self, votes: &Votes, since: (u64, u64), usual: u64, hung: &BTreeSet<String>, now: Mono) {
        self.miss = None;
        let (blocks, millis) = since;
        let elapsed = millis.clamp(1, LONGEST_BLOCK);
        let newly_absent = votes.absent.saturating_sub(self.usually_absent + hung.len());
        let has_own_fault = hung.contains(&self.address)
            || (self.missed_blocks >= OWN_FAULT_FROM.0 && self.unsigned_for >= OWN_FAULT_FROM.1);
        if votes.voted.contains(&self.address) {
            (self.unsigned_for, self.missed_blocks, self.usually_absent) = (0, 0, votes.absent);
            self.odds.note_signature();
        } else if has_own_fault || !is_shared_miss(newly_absent, votes.voted.len() + votes.absent) {
            // It may have signed all blocks before the first that it is known to have missed.
            let missed = if self.unsigned_for == 0 { millis / blocks.max(1) } else { millis };
            self.missed_blocks += if self.unsigned_for == 0 { 1 } else { blocks };
            self.unsigned_for += missed.clamp(1, LONGEST_BLOCK);
            // One commit stands for all since the one that was read before. The judge takes withheld misses as one failure,
            // so it gets little more than this run.
            let was_chance = self.odds.may_be_chance;
            let withheld = self.odds.note_miss(usual, elapsed);
            self.blamed_at = (was_chance && withheld.is_some()).then_some(now);
            self.miss = withheld.map(|earlier| missed_for(elapsed + earlier.min(self.unsigned_for + PAUSE), now));
        }
    }

    /// The blocks and the milliseconds since its last signature, unless the others miss as many.
    const fn count_own_misses(&self) -> (u64, u64) {
        if self.odds.may_be_chance { (0, 0) } else { (self.missed_blocks, self.unsigned_for) }
    }
}

impl Signatures {
    fn fresh(&self, block_time: u64, now: Mono) -> Option<NewestCommit> {
        self.newest.filter(|newest| now.since(newest.read_at) <= latency(block_time))
    }

    /// The key of a target, if it is the one that has to sign with it.
    fn duty_of(&self, target: &Replica) -> Option<&KeyRecord> {
        let key = self.keys.get(&target.name).filter(|key| !key.is_unstaked)?;
        let has_duty =
            self.group.as_ref().map_or(!key.is_shared, |of| of.signer.as_ref() == Some(&target.pod.uid));
        has_duty.then_some(key)
    }

    pub fn missed_blocks(&self, target: &Replica, block_time: u64, now: Mono) -> u64 {
        self.fresh(block_time, now).and_then(|_| self.duty_of(target)).map_or(0, |key| key.count_own_misses().0)
    }

    /// Whether this commit says nothing about the active signer, which is new.
    fn awaits_first_signature(&mut self, votes: &Votes) -> bool {
        let Some(began) = &mut self.term_began else { return false };
        if *began == 0 {
            *began = votes.height;
        }
        // After a failover without a seal, the floor may be a whole window ahead.
        let blocks = votes.height.saturating_sub(self.group.as_ref().map_or(0, |group| group.floor).max(*began));
        let has_signed =
            blocks > HANDOVER_BLOCKS && self.keys.values().any(|key| votes.voted.contains(&key.address));
        let patience = if self.follows_planned_switch() { 0 } else { FIRST_SIGNATURE_BLOCKS };
        self.term_began.take_if(|_| has_signed || blocks > patience).is_none()
    }

    /// Forgets the misses, and counts none until the active signer has had its time above `height`.
    fn await_first_signature(&mut self, height: Option<u64>) {
        self.term_began = height;
        for key in self.keys.values_mut() {
            (key.unsigned_for, key.missed_blocks, key.signed_at) = (0, 0, None);
            (key.miss, key.odds) = (None, Odds::default());
        }
    }

    /// Whether the active signer has refused this block for its own safety. No member is at fault for that.
    fn is_unreserved(&self, votes: &Votes) -> bool {
        self.group.as_ref().and_then(|group| group.last_reserved).is_some_and(|last| votes.height > last)
            && !self.pulse.is_silent()
            && !self.keys.values().any(|key| votes.voted.contains(&key.address))
    }

    fn follows_planned_switch(&self) -> bool {
        self.group.as_ref().is_some_and(|group| group.follows_planned_switch)
    }

    /// Learns from a poll of its `CometBFT` RPC which key a validator has.
    pub fn note_key(&mut self, slot: &str, poll: &Poll) {
        let address = match (poll.whole(Signal::Signing), &poll.reported.address) {
            (Some(0), own) => own.as_ref().and_then(|own| self.find_key_of_group(slot).filter(|key| *key != own)),
            (Some(_), Some(address)) => Some(address),
            _ => return,
        };
        match address {
            None => drop(self.keys.remove(slot)),
            Some(address) if self.keys.get(slot).is_none_or(|key| key.address != *address) => {
                self.keys.insert(slot.into(), KeyRecord { address: address.clone(), ..KeyRecord::default() });
            }
            Some(_) => {}
        }
    }

    /// A member that has lost its signer makes a key of its own, and still has to sign with that of the others.
    fn find_key_of_group(&self, slot: &str) -> Option<&String> {
        self.group.as_ref()?;
        self.keys.iter().find(|(other, _)| *other != slot).map(|(_, key)| &key.address)
    }

    /// Learns from a poll of its RPC whether a validator follows the chain.
    pub fn note_head(&mut self, slot: &str, poll: &Poll, block_time: u64, now: Mono) {
        let newest = self.height();
        let Some(key) = self.keys.get_mut(slot) else { return };
        let head = poll.whole(Signal::Head).filter(|_| poll.whole(Signal::Syncing) != Some(1));
        if head.is_none_or(|head| head.saturating_add(spread(block_time)) < newest) {
            (key.behind_at, key.behind_at_height) = (now, newest);
        }
        key.polled_at = now;
    }

    /// The newest height that was read; 0 before the first.
    pub fn height(&self) -> u64 {
        self.newest.map_or(0, |newest| newest.height)
    }

    /// Also that of a standby.
    pub fn address_of(&self, target: &Replica) -> Option<&str> {
        self.keys.get(&target.name).map(|key| key.address.as_str())
    }

    pub fn key_of(&self, target: &Replica) -> Option<&String> {
        self.duty_of(target).map(|key| &key.address)
    }

    /// Whether it may have to sign, and nothing shows whether it does.
    pub fn is_unchecked(&self, target: &Replica, policy: &Policy, block_time: u64, now: Mono) -> bool {
        if let Some(work) = crate::policy::WorkMetrics::find(&policy.sources) {
            return self
                .find_counted(target)
                .is_none_or(|counted| !counted.is_fresh(now) || !counted.counters.are_duties_known(work));
        }
        self.address_of(target).is_some() && self.fresh(block_time, now).is_none()
    }

    /// Its `last_signed_age` (milliseconds).
    pub fn age(&self, target: &Replica, block_time: u64, now: Mono) -> Option<u64> {
        self.fresh(block_time, now).and(self.duty_of(target)).map(|key| key.count_own_misses().1)
    }

    /// If its misses were taken for chance until this instant: for how long (milliseconds) it has not signed.
    pub fn find_belated_age(&self, target: &Replica, now: Mono) -> Option<u64> {
        self.duty_of(target).filter(|key| key.blamed_at == Some(now)).map(|key| key.unsigned_for)
    }

    /// While it signs: a time after which it has.
    pub fn signed_at(&self, target: &Replica, block_time: u64, now: Mono) -> Option<Mono> {
        self.fresh(block_time, now).and(self.duty_of(target))?.signed_at
    }

    /// Whether the chain has shown a signature after this time, and either shows its signatures now or did until just now.
    pub fn has_signed_since(&self, target: &Replica, since: Mono, block_time: u64, now: Mono) -> bool {
        let Some(&KeyRecord { last_signed_at, .. }) = self.duty_of(target) else { return false };
        if self.fresh(block_time, now).is_some() {
            return last_signed_at > since;
        }
        last_signed_at > since.plus(READ_LATE_BY) && now.since(last_signed_at) < SIGNATURE_COUNTS_FOR
    }

    /// `None` unless it has to sign, with a key that is known.
    pub fn find_last_signature(&self, target: &Replica) -> Option<Mono> {
        self.duty_of(target).map(|key| key.last_signed_at)
    }

    /// If it signed for as long as commits were read: a time after which it has.
    pub fn signed_to_the_last(&self, target: &Replica) -> Option<Mono> {
        let key = self.duty_of(target).filter(|key| key.count_own_misses().0 <= 1)?;
        Some(Mono(key.last_signed_at.0.saturating_sub(READ_LATE_BY)))
    }

    /// For a key that several nodes have, as behind Horcrux: its misses do not show which of them is at fault, if any.
    fn find_idle_shared_key(&self, target: &Replica, block_time: u64, now: Mono) -> Option<MissingWork> {
        let key = self.keys.get(&target.name).filter(|key| key.is_shared && self.group.is_none())?;
        let (blocks, millis) = self.fresh(block_time, now).map(|_| key.count_own_misses())?;
        let what = "the key that it shares with other nodes is in no commit, so its signer may be at fault";
        let since = Some(Mono(now.0.saturating_sub(millis)));
        (blocks >= OWN_FAULT_FROM.0 && millis >= OWN_FAULT_FROM.1)
            .then_some(MissingWork { since, ..MissingWork::new(Cause::Stalled, what) })
    }

    pub fn find_work(&self, target: &Replica, block_time: u64, now: Mono) -> Signing {
        let Some(&KeyRecord { miss, doubt, .. }) = self
            .fresh(block_time, now)
            .and(self.duty_of(target))
            .filter(|key| key.counted.as_ref().is_none_or(|counted| counted.has_answered))
        else {
            return Signing { doubt: self.find_idle_shared_key(target, block_time, now), ..Signing::default() };
        };
        Signing {
            is_seen_on_chain: true,
            miss,
            doubt,
            missed_blocks: self.missed_blocks(target, block_time, now),
            owes_attestation: false,
        }
    }

    /// If its node is back, and the chain has made no block since that it could have signed: when to look again. That ends, because
    /// the chain may be waiting for this validator.
    fn awaits_blocks(&self, key: &KeyRecord, block_time: u64, now: Mono) -> Option<Mono> {
        let back_for = now.since(key.behind_at);
        let has_had_no_chance = key.behind_at_height > 0
            && key.behind_at < key.polled_at
            && self.height() <= key.behind_at_height + spread(block_time) + 1;
        (has_had_no_chance && back_for < BLOCKS_ARE_AWAITED_FOR)
            .then(|| key.behind_at.plus((back_for + 1).next_multiple_of(latency(block_time))))
    }

    /// For a validator whose only firing rule, beside custom ones, is about its signatures: whether it has had the time to sign again.
    pub fn pace(&self, target: &Replica, block_time: u64, now: Mono) -> Option<Pace> {
        let key = self.keys.get(&target.name)?;
        // A rule of its owner may watch a sidecar, such as tmkms.
        let firing = target.health.firing();
        let mut firing = firing.filter(|finding| !matches!(finding.signal, Some(Signal::Custom(_)))).peekable();
        firing.peek()?;
        if !firing.all(|finding| finding.signal == Some(Signal::LastSignedAge)) {
            return None;
        }
        // One that keeps falling behind would always be catching up.
        if target.past.fault(Signal::LastSignedAge).is_some_and(|fault| fault.is_unreliable && fault.have_added_up)
            && target.values.heads.was_near_the_head() != Some(false)
        {
            return Some(Pace::InStepWithoutSigning);
        }
        // One that stands behind the chain has not come back.
        let stands = matches!(target.values.heads.progress(), crate::signal::Progress::Stands { .. });
        if let Some(until) = self.awaits_blocks(key, block_time, now).filter(|_| !stands) {
            return Some(Pace::CatchesUp(until));
        }
        let is_recent = |at: Mono| now.since(at) <= latency(block_time);
        let rises = target.values.last_rise(Signal::Head).is_some_and(is_recent);
        let until = key.behind_at.plus(latency(block_time));
        rises.then_some(if now < until { Pace::CatchesUp(until) } else { Pace::InStepWithoutSigning })
    }
}

impl Signatures {
    /// Takes over the state of the policy's failover group; `None` if the policy does not fail over first.
    pub fn note_group(&mut self, group: Option<GroupView>, now: Mono) {
        let term = |group: &Option<GroupView>| group.as_ref().map(|of| (of.epoch, of.signer.clone(), of.floor));
        if term(&group) != term(&self.group) {
            // A term that is older than this process has had its time since its floor.
            let began = if self.group.is_some() { self.height() } else { 1 };
            self.await_first_signature(group.as_ref().map(|_| began));
            (self.term_seen_at, self.pulse) = (now, pulse::Pulse::default());
        }
        self.group = group;
    }

    /// The pod (uid) of the group's active signer.
    pub fn signer(&self) -> Option<&String> {
        self.group.as_ref()?.signer.as_ref()
    }

    /// Whether a commit is due, and if so, whether even the one for the newest block is. That holds after a first miss, a silence
    /// of the signer or the switch of a rollout.
    pub fn find_urgency(&self, block_time: u64, now: Mono) -> Option<bool> {
        let is_in_doubt = self.fresh(block_time, now).is_some()
            && (self.keys.values().any(|key| (1..LONGEST_BLOCK).contains(&key.unsigned_for))
                || self.pulse.has_failed()
                || (self.term_began.is_some() && self.follows_planned_switch()));
        let is_due = is_in_doubt || self.newest.is_none_or(|newest| now.since(newest.read_at) >= READ_EVERY);
        (is_due && !self.keys.is_empty()).then_some(is_in_doubt)
    }

    /// Stores a commit. `shared`: the keys that several replicas have. `hung`: those of this policy's nodes that hang. Returns
    /// whether a failover may be due; `None` if the commit is no news.
    pub fn note_commit(
        &mut self,
        votes: &Votes,
        (shared, mut hung): (&BTreeSet<String>, BTreeSet<String>),
        block_time: u64,
        now: Mono,
    ) -> Option<bool> {
        let before = self.fresh(block_time, now);
        let since = match before {
            Some(before) if before.height >= votes.height => return None,
            Some(before) => {
                (votes.height - before.height, votes.time.saturating_sub(before.time).try_into().unwrap_or(0))
            }
            None => (0, 0),
        };
        // The votes for the last blocks before a halt are read after it.
        let previous = self.newest.filter(|newest| before.is_none() && votes.height <= newest.height + 2);
        let voted_after =
            Mono(previous.map_or(now, |newest| newest.read_at).0.saturating_sub(2 * block_time + READ_EVERY));
        self.newest = Some(NewestCommit { height: votes.height, time: votes.time, read_at: now });
        self.keys.retain(|_, key| now.since(key.polled_at) <= KEPT);
        hung.retain(|key| !votes.voted.contains(key));
        if self.is_unreserved(votes) {
            self.await_first_signature(Some(votes.height));
        }
        let counts = !self.awaits_first_signature(votes);
        let is_foreign = |address: &&String| self.keys.values().all(|key| key.address != **address);
        let usual = self.usual_absence.note(votes.voted.iter().filter(is_foreign).cloned().collect());
        for key in self.keys.values_mut().filter(|_| counts) {
            key.is_shared = shared.contains(&key.address);
            key.note_votes(votes, since, usual, &hung, now);
            if votes.voted.contains(&key.address) {
                (key.last_signed_at, key.signed_at) = (voted_after, Some(voted_after));
            } else {
                // A single miss is ordinary.
                let (missed_blocks, _) = key.count_own_misses();
                key.signed_at.take_if(|at| missed_blocks > 1 || now.since(*at) > latency(block_time));
            }
        }
        Some(self.group.is_some() && self.keys.values().any(|key| key.count_own_misses().0 > 0))
    }
}

impl Policy {
    /// The port and the path at which its targets know about the validators of their chain.
    pub fn find_chain_api(&self) -> Option<(&PortName, &str)> {
        self.sources.iter().find_map(|source| match (&source.kind, self.family) {
            (SourceKind::CometBft { port, .. }, _)
            | (SourceKind::Solana { port, .. }, Family::Solana)
            | (SourceKind::Consensus(port), Family::EthereumConsensus) => {
                Some((port, source.options.path.as_str()))
            }
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use mainstay_resources::Family;
    use serde_json::json;

    use super::*;
    use crate::facts::GroupView;
    use crate::{
        fleet::{
            Fleet, TargetKey,
            testing::{network, pod, policy},
        },
        pod::PodView,
        policy::Key,
        signal::{Reading, Reported, Unknown, Value},
    };

    /// The signal of the first of two validators with these keys, after a commit without their votes.
    fn reading_after_a_miss(addresses: [&str; 2]) -> Reading {
        let (mut fleet, key, now) =
            (Fleet::default(), Key { namespace: "n".into(), name: "p".into() }, Mono(1_000));
        let validators = policy("p", Family::CometBFT, &json!({"role": "Validator"}));
        let pods = ["a", "b"]
            .map(|uid| std::sync::Arc::new(PodView { name: uid.into(), ..PodView::clone(&pod("n", uid, "x")) }));
        fleet.sync(vec![network("net", "CometBFT", &["n"])], vec![validators], &pods, now, now);
        let target = |uid: &str| TargetKey { policy: key.clone(), uid: uid.into() };
        for (pod, address) in pods.iter().zip(addresses) {
            let reported = Reported { address: Some(address.into()), ..Reported::default() };
            let values = vec![(Signal::Signing, Ok(Value::Whole(1)))];
            let poll = Poll { asked_at: now, observed_at: now, values, reported, timeout: None };
            fleet.file(&target(&pod.uid), "rpc", &poll, now);
        }
        fleet.file_commit(&key, &Votes { height: 9, time: 0, voted: vec!["other".into(); 50], absent: 2 }, now);
        fleet.read(&target("a"), Signal::LastSignedAge, now)
    }

    #[test]
    fn misses_of_a_key_that_two_pods_have_count_against_neither() {
        assert!(reading_after_a_miss(["A", "B"]).known().is_some_and(|age| age.value.micros() > Some(0)));
        assert_eq!(reading_after_a_miss(["A", "A"]), Reading::Unknown(Unknown::Unsupported));
    }

    /// A group of `a` and `b`, whose key has signed the commits up to `signed_until`, and none of the next up to `last`. `a` is
    /// the signer, and from `handover` on `b`. Returns the pods for which a failover is due.
    fn due_for_failover(has_ready_standby: bool, signed_until: u64, handover: u64, last: u64) -> Vec<String> {
        due_above_floor(0, &[], has_ready_standby, signed_until, handover, last)
    }

    #[test]
    fn new_signer_misses_nothing_below_its_floor() {
        assert_eq!(due_above_floor(110, &[], true, 10, 12, 110), [""; 0]);
        assert_eq!(due_above_floor(110, &[], true, 10, 12, 150), ["b"]);
    }

    fn due_above_floor(
        floor: u64,
        pulse: &[Beat],
        has_ready_standby: bool,
        signed_until: u64,
        handover: u64,
        last: u64,
    ) -> Vec<String> {
        let (mut fleet, key) = (Fleet::default(), Key { namespace: "n".into(), name: "p".into() });
        let spec = json!({"role": "Validator", "remediation": {"failover": {"group": "g", "first": true}}});
        let (policies, pods) =
            (vec![policy("p", Family::CometBFT, &spec)], ["a", "b"].map(|uid| pod("n", uid, "x")));
        fleet.sync(vec![network("net", "CometBFT", &["n"])], policies, &pods, Mono(0), Mono(0));
        for height in 1..=last {
            let (now, (signer, epoch)) =
                (Mono(6_000 * height), if height < handover { ("a", 1) } else { ("b", 2) });
            fleet.note_group(
                &key,
                Some(GroupView {
                    signer: Some(signer.into()),
                    epoch,
                    has_ready_standby,
                    floor,
                    ..GroupView::default()
                }),
                now,
            );
            for pod in &pods {
                let reported = Reported { address: Some("A".into()), ..Reported::default() };
                let values = vec![(Signal::Signing, Ok(Value::Whole(1)))];
                let poll = Poll { asked_at: now, observed_at: now, values, reported, timeout: None };
                fleet.file(&TargetKey { policy: key.clone(), uid: pod.uid.clone() }, "rpc", &poll, now);
            }
            let mut voted = vec!["other".to_owned(); 50];
            voted.extend((height <= signed_until).then(|| "A".to_owned()));
            let (time, absent) = (now.0.cast_signed(), 51 - voted.len());
            fleet.file_commit(&key, &Votes { height, time, voted, absent }, now);
        }
        for beat in pulse {
            fleet.file_pulse(&key, "a", *beat);
        }
        let targets = fleet.snapshot(&key, Mono(6_000 * last), crate::signal::Server(0)).unwrap().targets;
        targets.into_iter().filter(|of| !of.facts.triggers.is_empty()).map(|of| of.facts.pod).collect()
    }

    #[test]
    fn failover_is_due_after_four_misses_of_the_active_signer_if_a_standby_is_ready() {
        assert_eq!(due_for_failover(true, 10, u64::MAX, 14), ["a"]);
        assert_eq!(due_for_failover(true, 10, u64::MAX, 13), [""; 0]);
        assert_eq!(due_for_failover(false, 10, u64::MAX, 14), [""; 0]);
    }

    #[test]
    fn one_miss_is_enough_only_while_the_node_is_silent_or_has_just_crashed() {
        use Beat::{Answered, Closed, Unanswered};
        let is_due =
            |pulse: &[Beat], misses: u64| !due_above_floor(0, pulse, true, 10, u64::MAX, 10 + misses).is_empty();
        assert!(is_due(&[Unanswered; 2], 1) && is_due(&[Closed, Answered], 1));
        assert!(!is_due(&[Unanswered; 9], 0) && !is_due(&[Closed], 0), "it still signs");
        assert!(!is_due(&[Unanswered], 3) && !is_due(&[Unanswered, Unanswered, Answered], 3));
        assert!(!is_due(&[&[Closed][..], &[Answered; 9]].concat(), 3));
    }

    #[test]
    fn new_signer_has_thirty_blocks_for_its_first_signature() {
        assert_eq!(due_for_failover(true, 10, 10, 39), [""; 0]);
        assert_eq!(due_for_failover(true, 10, 10, 45), ["b"]);
    }

    /// Each block: whether the key voted, how many of 100 validators are absent, and the seconds since the last.
    fn unsigned_for(blocks: &[(bool, usize, u64)]) -> u64 {
        let mut key = KeyRecord { address: "A".into(), ..KeyRecord::default() };
        for (has_voted, absent, seconds) in blocks {
            let mut voted = vec!["other".to_owned(); 100 - absent];
            if *has_voted {
                voted[0] = "A".into();
            }
            key.note_votes(
                &Votes { voted, absent: *absent, ..Votes::default() },
                (1, seconds * 1000),
                0,
                &BTreeSet::new(),
                Mono(0),
            );
        }
        key.unsigned_for / 1000
    }

    #[test]
    fn misses_add_up_until_the_next_signature() {
        assert_eq!(unsigned_for(&[(true, 0, 6), (false, 1, 6), (false, 1, 6)]), 12);
        assert_eq!(unsigned_for(&[(false, 1, 6), (false, 1, 6), (true, 0, 6)]), 0);
    }

    #[test]
    fn misses_count_unless_many_validators_have_stopped_with_it() {
        assert_eq!(unsigned_for(&[(true, 0, 6), (false, 20, 6), (false, 20, 6), (false, 2, 6)]), 6);
        assert_eq!(unsigned_for(&[(true, 20, 6), (false, 21, 6), (false, 21, 6)]), 12, "they are always absent");
    }

    #[test]
    fn miss_of_one_slow_block_is_not_a_long_outage() {
        assert_eq!(unsigned_for(&[(true, 0, 6), (false, 1, 3600)]), 20);
    }
}
