//! PURE. The networks, policies and replicas of this process, and which of them belong together.
//!
//! Plain data behind one lock, so that tests can drive it as the operator does. Every process keeps one; only the leader acts on it.
//! Questions about one policy or one replica go through a [`Scope`] or a [`Member`].

mod admission;
mod blame;
mod halts;
mod keys;
mod members;
mod networks;
mod partners;
mod polls;
mod probes;
mod records;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::unwrap_used, clippy::missing_panics_doc)]
pub mod testing;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use derive_more::Deref;
use mainstay_resources::{
    Family, NodeRemediation,
    policy::{LatePacket, ReplicaRecord},
};

use self::{admission::Sizes, probes::PolledSources};
use crate::{
    chain::{Chain, NetworkView},
    health::HealthState,
    journal::{Journal, acted_at},
    keys::{Liveness, SOLANA_SLOT, Signatures},
    pod::PodView,
    policy::{Key, NetworkPlan, Policy, Right},
    replica::{Past, PolicyAnswers, Replica, RestartFacts, roles::ExpectedDuties},
    signal::{Mono, Now, Server, Signal},
};

pub use admission::{Excluded, GROWTH, Memory};
pub(crate) use blame::RECOVERS_WITHIN;
pub use keys::{CommitRequest, KeyRequest, Observer, Proposals};
pub use networks::ChainPod;
pub(crate) use partners::{Link, Partners, ordinal};
pub use polls::{DISK_STALE_AFTER, WAITS_FOR_PREFERRED};
pub use probes::{PortSearch, ProbedNetwork, SearchedPod, Wanted};

/// A target: one pod under one policy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TargetKey {
    pub policy: Key,
    pub uid: String,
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

#[derive(Debug, Default)]
pub struct Fleet {
    pub(crate) networks: BTreeMap<String, NetworkEntry>,
    pub(crate) policies: BTreeMap<Key, PolicyEntry>,
    /// Valid policies that are not evaluated.
    excluded: BTreeMap<Key, Excluded>,
    /// The policies that select each pod (uid), so that a poll does not require a pass over all policies.
    pub(crate) selecting: BTreeMap<String, Vec<Key>>,
    urgent_policies: BTreeSet<Key>,
    /// By namespace and pod.
    pub(crate) standbys: BTreeSet<Key>,
    /// The policies that have a ready proxy.
    proxied: BTreeSet<Key>,
    pub(crate) group_members: BTreeSet<Key>,
    /// By policy with `addLabel`: the workloads of which a pod has had the label.
    pub(crate) labelled_workloads: BTreeMap<Key, BTreeSet<String>>,
    /// By policy.
    pauses: BTreeMap<Key, halts::Pauses>,
    memory: Memory,
    granted: Vec<Right>,
}

#[derive(Debug)]
pub(crate) struct NetworkEntry {
    pub(crate) plan: Arc<NetworkPlan>,
    pub(crate) chain: Chain,
    pub(crate) own_halt: Option<halts::KnownHalt>,
}

#[derive(Debug)]
pub(crate) struct PolicyEntry {
    pub(crate) policy: Arc<Policy>,
    /// The rank of the source whose heads are votes; kept because every poll needs it.
    pub(crate) voting: Option<u8>,
    /// Whether its pods have their heads from the full nodes that they need, and so no vote of their own.
    pub(crate) only_follows: bool,
    /// When this process first saw it, and when any did.
    pub(crate) since: Mono,
    pub(crate) watched_since: Mono,
    /// When the process before stored its state, or else `since`.
    pub(crate) unwatched_since: Mono,
    /// Whether its stored state has been read.
    pub(crate) is_resumed: bool,
    /// The network's head at the last tick.
    head: Option<u64>,
    pub(crate) answers: PolicyAnswers,
    polled_sources: PolledSources,
    /// By uid. A snapshot shares them until they change.
    pub(crate) targets: BTreeMap<String, Arc<Replica>>,
    /// Their pods in the order of the cache, and when the state of all was last confirmed.
    pods: Vec<Arc<PodView>>,
    confirmed_at: Mono,
    /// The number of its targets over time.
    pub(crate) sizes: Sizes,
    pub(crate) signatures: Signatures,
    pub(crate) liveness: Liveness,
    pub(crate) expected_duties: ExpectedDuties,

    /// By the address of each validator of a `CometBFT` chain.
    voting_powers: BTreeMap<String, u128>,
    /// The replicas that have no pod at the moment, each with the end of its last.
    pub(crate) between_pods: BTreeMap<String, (Past, Mono)>,
    /// Those of its validators, and when they were read.
    pub(crate) proposals: Option<(Proposals, Mono)>,
    /// The replicas that have ever shown a signing key.
    signers: BTreeSet<String>,

    /// By the name of their pods.
    pub(crate) records: BTreeMap<String, ReplicaRecord>,
    pub(crate) late_packet: Option<LatePacket>,
    pub(crate) templates: Templates,
}

/// The pod template of a `StatefulSet`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    pub revision: String,
    /// Whether Kubernetes leaves the replacement of pods to others.
    pub is_on_delete: bool,
    /// By the name of the container.
    pub images: BTreeMap<String, String>,
}

/// The templates of a policy's pods.
#[derive(Debug, Default)]
pub(crate) struct Templates {
    /// By the uid of their `StatefulSet`.
    pub by_owner: BTreeMap<String, Template>,
    pub read_at: Option<Mono>,
    pub changed_at: Mono,
}

/// A policy in its fleet, at one instant.
#[derive(Clone, Copy, Debug)]
pub struct Scope<'a> {
    pub(crate) fleet: &'a Fleet,
    pub(crate) entry: &'a PolicyEntry,
    pub policy: &'a Policy,
    /// The remediations of its namespace; empty where no question needs them.
    pub journal: Journal<'a>,
    pub now: Now,
}

/// A replica in its fleet, at one instant.
#[derive(Clone, Copy, Debug, Deref)]
pub struct Member<'a> {
    #[deref]
    pub replica: &'a Replica,
    pub scope: Scope<'a>,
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

    pub fn policy(&self, uid: &str) -> Option<Arc<Policy>> {
        self.policies.values().map(|entry| &entry.policy).find(|policy| policy.id.uid == uid).cloned()
    }

    pub fn policies(&self) -> Vec<Key> {
        self.policies.keys().cloned().collect()
    }

    /// The policies that are evaluated.
    pub fn evaluated(&self) -> Vec<Arc<Policy>> {
        self.policies.values().map(|entry| Arc::clone(&entry.policy)).collect()
    }

    /// The number of pods that policies select.
    pub fn size(&self) -> usize {
        self.selecting.len()
    }

    /// The names and uids of a policy's pods.
    pub fn pods_of(&self, policy: &Key) -> Vec<(String, String)> {
        let targets = self.policies.get(policy).into_iter().flat_map(|entry| entry.targets.values());
        targets.map(|target| (target.pod.name.clone(), target.pod.uid.clone())).collect()
    }

    /// Whether a policy has a pod, or one that is being replaced.
    pub fn has_replicas(&self, policy: &Key) -> bool {
        self.policies.get(policy).is_some_and(|entry| !entry.targets.is_empty() || !entry.between_pods.is_empty())
    }

    pub fn scope(&self, key: &Key, now: Now) -> Option<Scope<'_>> {
        Some(self.enter(self.policies.get(key)?, now))
    }

    pub fn member(&self, key: &Key, uid: &str, now: Now) -> Option<Member<'_>> {
        self.scope(key, now)?.get(uid)
    }

    pub(crate) fn scopes(&self, now: Now) -> impl Iterator<Item = Scope<'_>> + Clone {
        self.policies.values().map(move |entry| self.enter(entry, now))
    }

    /// A pod (uid) under each policy that selects it.
    pub fn members_of<'a>(&'a self, uid: &'a str, now: Now) -> impl Iterator<Item = Member<'a>> + Clone {
        self.selecting.get(uid).into_iter().flatten().filter_map(move |key| self.member(key, uid, now))
    }

    /// The policies that select a pod (uid).
    pub fn watching(&self, uid: &str) -> Vec<Key> {
        self.selecting.get(uid).cloned().unwrap_or_default()
    }

    fn enter<'a>(&'a self, entry: &'a PolicyEntry, now: Now) -> Scope<'a> {
        Scope { fleet: self, entry, policy: &entry.policy, journal: &[], now }
    }

    pub(crate) fn in_namespace<'a>(
        &'a self,
        namespace: &'a str,
    ) -> impl Iterator<Item = (&'a Key, &'a PolicyEntry)> + Clone {
        let first = Key { namespace: namespace.into(), name: String::new() };
        self.policies.range(first..).take_while(move |(key, _)| key.namespace == namespace)
    }

    fn replica_mut(&mut self, key: &Key, uid: &str) -> Option<&mut Replica> {
        self.policies.get_mut(key)?.targets.get_mut(uid).map(Arc::make_mut)
    }
}

impl<'a> Scope<'a> {
    pub fn get(self, uid: &str) -> Option<Member<'a>> {
        Some(self.member(self.entry.targets.get(uid)?))
    }

    pub(crate) const fn member(self, replica: &'a Replica) -> Member<'a> {
        Member { replica, scope: self }
    }

    pub fn members(self) -> impl ExactSizeIterator<Item = Member<'a>> + Clone {
        self.entry.targets.values().map(move |replica| self.member(replica))
    }

    /// The policies of its namespace, this one among them.
    pub(crate) fn beside(self) -> impl Iterator<Item = Self> + Clone {
        self.fleet.in_namespace(&self.policy.id.namespace).map(move |(_, entry)| self.enter(entry))
    }

    /// Those of them with the same network.
    pub(crate) fn neighbours(self) -> impl Iterator<Item = Self> + Clone {
        self.beside().filter(move |other| other.policy.network == self.policy.network)
    }

    /// Another policy of its namespace.
    pub fn named(self, name: &str) -> Option<Self> {
        let key = Key { namespace: self.policy.id.namespace.clone(), name: name.into() };
        Some(self.enter(self.fleet.policies.get(&key)?))
    }

    fn enter(self, entry: &'a PolicyEntry) -> Self {
        Self { entry, policy: &entry.policy, ..self }
    }

    pub(crate) fn network(self) -> Option<&'a NetworkEntry> {
        self.fleet.networks.get(&self.policy.network)
    }

    /// A Network of Solana may leave its `blockTime` at the default, which is 15 slots.
    pub(crate) fn block_time(self) -> u64 {
        let declared = self.network().map_or(0, |network| network.plan.block_time);
        if self.policy.family == Family::Solana { declared.clamp(1, SOLANA_SLOT) } else { declared }
    }

    /// Whether other pods do the work of one that fails.
    pub(crate) fn has_siblings(self) -> bool {
        (self.policy.serves_clients() && self.entry.targets.len() > 1) || self.policy.escalation.fails_over_first()
    }

    /// Whether any of its pods has answered this process or an earlier one.
    pub fn any_answered(self) -> bool {
        self.entry.answers.ever || self.members().any(|member| member.has_answered())
    }
}

impl<'a> Member<'a> {
    pub const fn policy(self) -> &'a Policy {
        self.scope.policy
    }

    pub(crate) const fn now(self) -> Mono {
        self.scope.now.mono
    }

    /// Its network without its own vote.
    pub(crate) fn view(self) -> NetworkView {
        self.scope.network().map_or_default(|network| network.chain.view(&self.membership.voter, self.now()))
    }

    /// A number in millionths, also of a derived signal.
    pub(crate) fn micros(self, signal: Signal) -> Option<i128> {
        self.read(signal, &self.view(), self.now()).known()?.value.micros()
    }

    /// Whether it is a member of a failover group in which another one signs.
    pub(crate) fn is_standby(self) -> bool {
        self.scope
            .fleet
            .standbys
            .iter()
            .any(|pod| (&pod.namespace, &pod.name) == (&self.pod.namespace, &self.pod.name))
    }

    pub(crate) fn is_in_group(self) -> bool {
        !self.scope.fleet.group_members.is_empty() && self.scope.fleet.group_members.contains(&self.pod.key())
    }

    pub(crate) fn describe_restart(self) -> RestartFacts {
        self.replica.describe_restart(self.policy(), self.scope.has_siblings())
    }

    /// Whether its block was recent at its last answer, whichever process got that.
    pub(crate) fn had_recent_block(self) -> bool {
        self.scope.network().is_some_and(|network| network.chain.had_recent_block(&self.membership.voter))
            || (self.replica.had_recent_block && self.first_head.is_none())
    }

    /// The remediations of its replica.
    pub(crate) fn steps(self) -> impl Iterator<Item = &'a NodeRemediation> + Clone {
        let is_own =
            move |step: &&NodeRemediation| step.spec.target.slot == self.name && step.serves(&self.policy().id);
        self.scope.journal.iter().map(AsRef::as_ref).filter(is_own)
    }

    /// The newest of them that `fits`, and when it acted.
    pub(crate) fn find_last_step(
        self,
        fits: impl Fn(&NodeRemediation) -> bool,
    ) -> Option<(Server, &'a NodeRemediation)> {
        self.steps()
            .filter(|step| fits(step))
            .filter_map(|step| Some((acted_at(step)?, step)))
            .max_by_key(|(at, _)| *at)
    }
}
