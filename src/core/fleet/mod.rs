//! The fleet state of this process: networks, policies, targets, their latest samples and their health.
//!
//! Plain data behind one lock, without clock or I/O, so that tests can drive it as the operator process does. Every replica
//! keeps one; only the leader acts on it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::replica::{Past, PolicyAnswers, Replica, roles::UnexecutedBlock};
use admission::Selected;

use liveness::Liveness;
use mainstay_resources::{
    Family,
    policy::{ReplicaRecord, Role},
};

use port_search::PolledSources;
use seen::seen;
use signatures::Signatures;
use sizes::Sizes;

use votes::view;

use crate::{
    chain::{Chain, MANY_NODES, NetworkView, Seen},
    health::HealthState,
    plan::steps::Right,
    pod::PodView,
    policy::{Key, NetworkPlan, Policy},
    replica::roles::ExpectedDuties,
    signal::{Mono, Poll, Unknown},
};

mod admission;

mod attesting;
mod chain_facts;
mod chain_pods;
mod claims;
mod disks;
mod doubt;
mod duties;

mod grace;
mod group_rollouts;
mod halts;

mod inspection;
mod labelling;
mod lists;
mod liveness;
mod lost_duties;
mod members;
mod migrate;
mod needs;
mod networks;
mod observers;
mod pauses;
mod peers;
mod pod_index;
mod port_search;
mod priority;
mod probes;

mod quorums;
mod recorded_polls;
mod recurrence;

mod releases;
mod removal;
mod replacements;
mod replica_records;
mod replicas;
mod results;
mod rollouts;
mod seen;
mod sequencers;
mod shared_signers;
mod signatures;
mod signers;
mod sizes;
#[cfg(test)]
mod skipped_slot_tests;
mod skipped_upgrades;
mod snapshot;
mod standby;

mod stored;
mod symptoms;
mod sync;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::unwrap_used, clippy::missing_panics_doc)]
pub mod testing;
mod trigger_facts;
mod upgrade_stops;
#[cfg(test)]
mod upgrade_tests;
mod upgrades;
mod upstreams;
mod validators;
mod verification;
mod votes;
#[cfg(test)]
mod wait_tests;
mod waits;
mod watched;

pub use admission::{Excluded, Memory};
pub use chain_pods::ChainPod;
pub use disks::{DISK_STALE_AFTER, NoDiskSignal};
pub use duties::{Proposals, ScheduleRequest};
pub use grace::SHORT_GRACE;
pub use liveness::{LIVENESS_EVERY, LiveKeys};
pub use observers::{KeyRequest, Observer, SOLANA_SLOT};
pub use port_search::{PortSearch, SearchedPod};
pub use probes::{ProbedNetwork, Wanted};
pub use replicas::{Replicas, assign_replicas};
pub use rollouts::{TEMPLATES_EVERY, Template};
pub use signatures::{
    CommitRequest, Votes,
    pulse::Beat,
    usual_absence::count_chance_misses,
    vote_accounts::{LastVote, LastVotes, VOTE_LANDS_WITHIN},
};
pub use stored::State;
pub use watched::Watched;

/// Longest time between two evaluations of a target (milliseconds): its view of the network changes with others' polls.
const EVALUATE_EVERY: u64 = 1_000;
/// In a policy with [`MANY_NODES`], those without a finding are evaluated when the network's head changes, after their own polls,
/// and else only this often (milliseconds).
const EVALUATE_MANY_EVERY: u64 = 10_000;

/// A target: one pod under one policy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TargetKey {
    pub policy: Key,
    pub uid: String,
}

#[derive(Debug, Default)]
pub struct Fleet {
    networks: BTreeMap<String, NetworkEntry>,
    policies: BTreeMap<Key, PolicyEntry>,
    /// Valid policies that are not evaluated.
    excluded: BTreeMap<Key, Excluded>,
    /// The policies that select each pod (uid), so that a poll does not require a pass over all policies.
    selecting: BTreeMap<String, Vec<Key>>,
    urgent_policies: BTreeSet<Key>,
    /// By namespace and pod.
    standbys: BTreeSet<Key>,
    /// The policies that have a ready proxy.
    proxied: BTreeSet<Key>,
    group_members: BTreeSet<Key>,
    /// By policy with `addLabel`: the workloads of which a pod has had the label.
    labelled_workloads: BTreeMap<Key, BTreeSet<String>>,
    /// By policy.
    pauses: BTreeMap<Key, pauses::Pauses>,
    memory: Memory,
    granted: Vec<Right>,
}

#[derive(Debug)]
struct NetworkEntry {
    plan: Arc<NetworkPlan>,
    chain: Chain,
    own_halt: Option<halts::KnownHalt>,
}

#[derive(Debug)]
struct PolicyEntry {
    policy: Arc<Policy>,
    /// The rank of the source whose heads are votes; kept because every poll needs it.
    voting: Option<u8>,
    /// Whether its pods have their heads from the full nodes that they need, and so no vote of their own.
    only_follows: bool,
    /// When this process first saw it, and when any did.
    since: Mono,
    watched_since: Mono,
    /// When the process before stored its history, or else `since`.
    unwatched_since: Mono,
    /// Whether its stored history has been read.
    is_resumed: bool,
    /// The network's head at the last tick.
    head: Option<u64>,
    answers: PolicyAnswers,
    polled_sources: PolledSources,
    targets: BTreeMap<String, Box<Replica>>,
    /// Their pods in the order of the cache, and when the state of all was last confirmed.
    pods: Vec<Arc<PodView>>,
    confirmed_at: Mono,
    /// The number of its targets over time.
    sizes: Sizes,
    signatures: Signatures,
    liveness: Liveness,
    expected_duties: ExpectedDuties,

    voting_powers: halts::VotingPowers,
    /// The replicas that have no pod at the moment, each with the end of its last.
    between_pods: BTreeMap<String, (Past, Mono)>,
    /// Those of its validators, and when they were read.
    proposals: Option<(Proposals, Mono)>,
    /// The replicas that have ever shown a signing key.
    signers: BTreeSet<String>,

    /// By the name of their pods.
    records: BTreeMap<String, ReplicaRecord>,
    late_packet: Option<mainstay_resources::policy::LatePacket>,
    templates: rollouts::Templates,
}

/// What a change of the fleet state affected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Touched {
    /// Policies with a target whose health state or findings changed.
    pub policies: BTreeSet<Key>,
    /// Networks whose quorum, stall, split or planned upgrade changed.
    pub networks: BTreeSet<String>,
    /// The new health state of each target whose health state changed.
    pub turned: Vec<HealthState>,
}

impl Touched {
    pub fn is_empty(&self) -> bool {
        self.policies.is_empty() && self.networks.is_empty() && self.turned.is_empty()
    }
}

impl Fleet {
    /// Evaluates as many targets as fit into this memory.
    pub fn within(memory: Memory) -> Self {
        Self { memory, ..Self::default() }
    }

    #[must_use]
    pub fn with_rights(self, granted: Vec<Right>) -> Self {
        Self { granted, ..self }
    }

    pub fn is_granted(&self, right: Right) -> bool {
        self.granted.contains(&right)
    }

    /// Stores the result of polling a source of a target for all policies that share the probe, counts its vote on the
    /// network's head, and evaluates its health.
    pub fn file(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono) -> Touched {
        let mut touched = Touched::default();
        let asked = self.policies.get(&key.policy).and_then(|entry| Some((entry, entry.policy.source(source)?)));
        // The policy no longer has this source.
        let Some((entry, asked)) = asked else { return touched };
        let readers: Vec<_> = if asked.kind.is_a_query() {
            vec![(key.policy.clone(), source.to_owned())]
        } else {
            let sharing = self.sharing(&entry.policy, asked, &key.uid);
            sharing.map(|(policy, source)| (policy.clone(), source.to_owned())).collect()
        };
        for (policy, source) in readers {
            let key = TargetKey { policy, uid: key.uid.clone() };
            self.store(&key, &source, poll, now, &mut touched);
            self.evaluate(&key.policy, &key.uid, now, &mut touched);
        }
        touched
    }

    /// The same for one policy, without evaluating health.
    pub fn store(&mut self, key: &TargetKey, source: &str, poll: &Poll, now: Mono, touched: &mut Touched) {
        let Some(entry) = self.policies.get_mut(&key.policy) else { return };
        let Some(target) = entry.targets.get_mut(&key.uid) else { return };
        let (Some(rank), Some(asked)) = (entry.policy.rank(source), entry.policy.source(source)) else { return };
        let could_serve = upstreams::may_serve(&entry.policy, target);
        let networks = |name: &str| self.networks.get(name).map(|network| (&*network.plan, &network.chain));
        let continued = target.note_poll(&entry.policy, (rank, asked), poll, (&mut entry.answers, &networks), now);
        let poll = continued.as_ref().unwrap_or(poll);
        if upstreams::may_serve(&entry.policy, target) != could_serve
            || upstreams::has_wait_just_ended(&entry.policy, target, asked.stale_after(), now)
        {
            touched.policies.insert(key.policy.clone());
        }
        entry.polled_sources.note(rank, poll);
        target.membership.due = now;
        if entry.voting == Some(rank) {
            if entry.policy.family == Family::EthereumConsensus {
                let was_lasting = target.optimism.is_lasting();
                target.optimism.note(poll);
                touched.policies.extend((target.optimism.is_lasting() != was_lasting).then(|| key.policy.clone()));
            }
            let was_halted = target.unexecuted.is_some_and(|block| block.is_halt());
            target.unexecuted = UnexecutedBlock::after(target.unexecuted, poll);
            if !was_halted && target.unexecuted.is_some_and(|block| block.is_halt()) {
                touched.policies.insert(key.policy.clone());
            }
            let seen = seen(poll, asked.stale_after());
            if let Ok(height) = seen.head {
                target.first_head.get_or_insert(height);
            }
            let network = self.networks.get_mut(&entry.policy.network);
            if let Some(network) = network.filter(|_| *target.membership.voter.policy == entry.policy.id.uid) {
                // The head of a node that is catching up is not the network's.
                let head = if entry.only_follows { Err(Unknown::Unsupported) } else { poll.reference_head() };
                let vote = Seen { head, ..seen };
                network.chain.own(&target.membership.voter, &vote);
                if entry.policy.serves_clients() {
                    network.chain.heed_peers(&target.membership.voter, &vote);
                }
                if network.chain.is_due(now) && network.chain.refresh(now) {
                    touched.networks.insert(entry.policy.network.clone());
                }
            }
        }
        if entry.policy.role == Role::Validator || entry.policy.counts_work() {
            self.note_validator_poll(key, source, poll, now);
            self.note_duties(key, source, poll, now);
        } else if signers::shows_key(poll) {
            self.note_signer(&key.uid);
        }
        self.follow_waits(key, now);
    }

    /// Stores the result of polling a reference outside the cluster.
    pub fn file_reference(&mut self, network: &str, reference: &str, poll: &Poll, now: Mono) -> Touched {
        let mut touched = Touched::default();
        if let Some(entry) = self.networks.get_mut(network) {
            let seen = Seen { head: poll.reference_head(), ..seen(poll, 0) };
            entry.chain.reference(reference, &seen);
            if entry.chain.refresh(now) {
                touched.networks.insert(network.to_owned());
            }
        }
        touched
    }

    /// Heights at which the nodes of each network are compared.
    pub fn asks(&self) -> Vec<(String, Arc<[u64]>)> {
        self.networks.iter().map(|(name, entry)| (name.clone(), entry.chain.asks().into())).collect()
    }

    /// Evaluates the health of the targets that are due: a rule's `for` can end without a new sample.
    pub fn tick(&mut self, now: Mono) -> Touched {
        self.tick_after(None, usize::MAX, now).0
    }

    /// The same in parts. One goes on after the policy `last`, and ends with that in which it has evaluated `most` targets, which it returns.
    pub fn tick_after(&mut self, last: Option<&Key>, mut most: usize, now: Mono) -> (Touched, Option<Key>) {
        let mut touched = Touched::default();
        if last.is_none() {
            for (name, network) in &mut self.networks {
                if network.chain.is_overdue(now) && network.chain.refresh(now) {
                    touched.networks.insert(name.clone());
                }
            }
            self.note_failing_needs(now, &mut touched);
            self.follow_own_halts(now, &mut touched);
            self.follow_pauses(now);
        }
        for (key, PolicyEntry { policy, targets, head, .. }) in
            self.policies.iter_mut().skip_while(|(key, _)| Some(*key) <= last)
        {
            let current = self.networks.get(&policy.network).and_then(|of| of.chain.head()).map(|of| of.height);
            let is_one_of_many = targets.len() >= MANY_NODES;
            let are_all_due = std::mem::replace(head, current) != current && is_one_of_many;
            for target in targets.values_mut().filter(|target| are_all_due || target.membership.due <= now) {
                let view = view(&self.networks, policy, &target.membership.voter, now);
                evaluate(target, (key, is_one_of_many), &view, now, &mut touched);
                most = most.saturating_sub(1);
            }
            if most == 0 {
                return (touched, Some(key.clone()));
            }
        }
        (touched, None)
    }

    fn in_namespace<'a>(&'a self, namespace: &'a str) -> impl Iterator<Item = (&'a Key, &'a PolicyEntry)> {
        let first = Key { namespace: namespace.into(), name: String::new() };
        self.policies.range(first..).take_while(move |(key, _)| key.namespace == namespace)
    }

    fn evaluate(&mut self, key: &Key, uid: &str, now: Mono, touched: &mut Touched) {
        let Some(entry) = self.policies.get_mut(key) else { return };
        let is_one_of_many = entry.targets.len() >= MANY_NODES;
        let Some(target) = entry.targets.get_mut(uid) else { return };
        let view = view(&self.networks, &entry.policy, &target.membership.voter, now);
        evaluate(target, (key, is_one_of_many), &view, now, touched);
    }
}

fn evaluate(
    target: &mut Replica,
    (key, is_one_of_many): (&Key, bool),
    view: &NetworkView,
    now: Mono,
    touched: &mut Touched,
) {
    let (before, has_changed) = (target.health.kind, target.evaluate(view, now));
    // Steps wait for a block of the chain that is later than the problem.
    let problem_since = target.health.grounds().map(|finding| finding.breach_since).min();
    let has_risen = problem_since.zip(view.reference).is_some_and(|(since, head)| head.risen_at > since);
    if (!std::mem::replace(&mut target.membership.chain_has_risen, has_risen) && has_risen) || has_changed {
        touched.policies.insert(key.clone());
    }
    touched.turned.extend(Some(target.health.kind).filter(|after| *after != before));
    let every = if is_one_of_many && target.is_calm() { EVALUATE_MANY_EVERY } else { EVALUATE_EVERY };
    target.membership.due = now.plus(every).min(target.find_next_deadline().unwrap_or(Mono(u64::MAX)));
}
