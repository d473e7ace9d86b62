//! A network as its status shows it and as one of its namespaces sees it, and the pods of its chain.

use std::sync::Arc;

use mainstay_resources::{
    DEFAULT_BLOCK_TIME,
    policy::{PortName, Role},
};

use super::{Fleet, Member, NetworkEntry, PolicyEntry, Scope, probes::why_not_polled};
use crate::{
    chain::{Chain, NamespaceChain, Split},
    facts::NetworkSnapshot,
    pod::PodView,
    policy::{NetworkPlan, Policy},
    replica::Replica,
    signal::{Mono, Now, Signal, Upgrade},
};

/// A longer block time (milliseconds) has to be declared: it delays the alert about a halt.
const LONGEST_LEARNED: u64 = 30_000;

impl Fleet {
    /// For the status and the alerts of the Network itself.
    pub fn network(&self, name: &str, now: Mono) -> Option<NetworkSnapshot> {
        Some(self.describe_network(self.networks.get(name)?, None, now))
    }

    /// For the steps and the pages of a policy.
    pub fn network_of(&self, policy: &Policy, now: Mono) -> Option<NetworkSnapshot> {
        Some(self.describe_network(self.networks.get(&policy.network)?, Some(&policy.id.namespace), now))
    }

    /// The head of a network, according to the references and the nodes of this namespace.
    pub fn head_in(&self, namespace: &str, network: &str) -> Option<u64> {
        Some(self.networks.get(network)?.chain.seen_from(namespace).head()?.height)
    }

    /// Heights at which the nodes of each namespace are compared, by namespace and network.
    pub fn list_asks_of_namespaces(&self) -> impl Iterator<Item = (&str, &str, &[u64])> {
        self.networks.iter().flat_map(|(name, network)| {
            let allowed = network.plan.allowed_namespaces.iter();
            allowed.map(move |namespace| (&**namespace, &**name, network.chain.seen_from(namespace).asks()))
        })
    }

    fn describe_network(&self, entry: &NetworkEntry, namespace: Option<&str>, now: Mono) -> NetworkSnapshot {
        let name = &entry.plan.name;
        let chain = namespace.map_or(&*entry.chain, |namespace| entry.chain.shown_to(namespace));
        let split = match namespace {
            Some(_) => chain.split().cloned(),
            None => entry.chain.split().cloned().or_else(|| entry.chain.find_split_between_namespaces()),
        };
        // At an upgrade, validators stop on purpose.
        let is_planned =
            chain.upgrade().is_some_and(|upgrade| entry.is_near(upgrade, chain.last_head().unwrap_or(0)));
        // The pods of another namespace may have halted only their own fork.
        let own_halt = entry.own_halt.as_ref().filter(|known| {
            !is_planned && (namespace.is_none_or(|own| own == known.namespace) || chain.is_pausing())
        });
        let (stands_since, own_halt) = own_halt.map(|known| (known.since, known.halt.clone())).unzip();
        let stalled_since = chain.stalled_since(now).or(stands_since);
        let is_unconfirmed = stalled_since.is_some() && chain.references().all(|(_, head)| head.is_err());
        // Nodes may exit at an upgrade.
        let head = chain.head().map(|head| head.height).or(chain.last_head());
        let blocks = chain.upgrade().zip(head).map_or(0, |(upgrade, head)| upgrade.height.saturating_sub(head));
        NetworkSnapshot {
            plan: Arc::clone(&entry.plan),
            head: chain.head(),
            stalled_since,
            is_pausing: chain.is_pausing(),
            own_halt,
            has_disputed_state: stalled_since.is_some()
                && !is_planned
                && self.nodes_of(name).any(|node| {
                    node.values.peak(Signal::Head).map(|(height, _)| height) >= head
                        && node.health.firing().any(|finding| finding.signal == Some(Signal::AppHash))
                }),
            lacks_peers: is_unconfirmed
                && self.nodes_of(name).filter_map(|node| node.current(Signal::Peers, now)).max() == Some(0),
            upgrade: chain.upgrade().map(|of| (of.clone(), entry.is_near(of, head.unwrap_or(0)))),
            until_upgrade: chain.time_for(blocks),
            is_upgrade_unconfirmed: blocks > 1 && chain.is_upgrade_unconfirmed(now),
            passed_upgrade: chain.passed_upgrade().cloned(),
            next_fork: chain.next_fork(),
            block_time: chain.block_time(),
            settled_block_time: entry.chain.settled_block_time(),
            split: split.map(|split| self.name_pods(split)),
            references: chain.references().map(|(name, reported)| (name.to_owned(), reported)).collect(),
        }
    }

    pub fn networks(&self) -> Vec<Arc<NetworkPlan>> {
        self.networks.values().map(|entry| Arc::clone(&entry.plan)).collect()
    }

    /// Heights at which the nodes of each network are compared.
    pub fn asks(&self) -> Vec<(String, Arc<[u64]>)> {
        self.networks.iter().map(|(name, entry)| (name.clone(), entry.chain.asks().into())).collect()
    }

    /// The plan with the measured block time, if it has none of its own or the chain is much faster than declared. A slower
    /// one needs no correction: a number of blocks then only takes longer. The time changes rarely, because rules that change
    /// lose their history.
    ///
    /// `stored`: what an earlier process has measured.
    pub fn pace(&self, plan: NetworkPlan, stored: Option<u64>) -> NetworkPlan {
        let known = self.networks.get(&plan.name).filter(|known| known.plan.uid == plan.uid);
        let chain = known.map(|known| &known.chain);
        let far_faster =
            chain.and_then(Chain::measured_block_time).filter(|measured| 3 * measured < 2 * plan.block_time);
        let settled = chain.and_then(Chain::settled_block_time).or(stored).filter(|_| !plan.is_irregular);
        let learned = settled.filter(|_| plan.block_time == DEFAULT_BLOCK_TIME.as_millis());
        let Some(measured) = far_faster.or(learned.map(|time| time.min(LONGEST_LEARNED))) else { return plan };
        let used = known.map_or(plan.block_time, |known| known.plan.block_time);
        plan.with_block_time(if 4 * measured.abs_diff(used) < used { used } else { measured })
    }

    /// Takes over what the status of a network has from an earlier process: during a halt, no source may answer.
    pub fn restore_upgrades(
        &mut self,
        network: &str,
        next: Option<&Upgrade>,
        passed: Option<&Upgrade>,
        now: Mono,
    ) {
        if let Some(entry) = self.networks.get_mut(network) {
            entry.chain.restore_upgrades(next, passed, now);
        }
    }

    /// Takes over the last head of an earlier process, since when it had that, and whether it has reported a halt.
    pub fn resume_head(&mut self, network: &str, (height, since): (u64, Mono), is_halt: bool) {
        if let Some(network) = self.networks.get_mut(network) {
            network.chain.resume_head((height, since), is_halt);
        }
    }

    /// The pods that report the head of a network.
    pub(crate) fn nodes_of<'a>(&'a self, network: &'a str) -> impl Iterator<Item = &'a Replica> {
        let voting =
            self.policies.values().filter(move |entry| entry.policy.network == network && entry.has_votes());
        voting.flat_map(|entry| entry.targets.values().map(AsRef::as_ref))
    }

    /// A chain knows its own nodes by uid, which a person cannot look up.
    fn name_pods(&self, mut split: Split) -> Split {
        for voter in split.sides.iter_mut().flat_map(|(_, voters)| voters) {
            let pod = self.members_of(voter, Now::default()).next().map(|member| member.pod.key());
            if let Some(pod) = pod {
                *voter = pod.to_string();
            }
        }
        split
    }
}

impl PolicyEntry {
    const fn has_votes(&self) -> bool {
        self.voting.is_some() && !self.only_follows
    }
}

impl<'a> Scope<'a> {
    /// The pods that report the head of its network in its namespace.
    pub(crate) fn nodes(self) -> impl Iterator<Item = Member<'a>> {
        self.neighbours().filter(|other| other.entry.has_votes()).flat_map(Scope::members)
    }

    /// How many they are, up to two: one has nothing to be compared with.
    pub fn count_nodes(self) -> usize {
        let mut pods = self.nodes().map(|node| &node.replica.uid);
        pods.next().map_or(0, |first| 1 + usize::from(pods.any(|other| other != first)))
    }

    /// The healthy nodes of its network and namespace. Those that serve clients come first.
    pub fn healthy_nodes(self) -> impl Iterator<Item = Member<'a>> {
        let of = move |validators| {
            self.neighbours()
                .filter(move |of| of.entry.voting.is_some() && (of.policy.role == Role::Validator) == validators)
        };
        of(false)
            .chain(of(true))
            .flat_map(Scope::members)
            .filter(|node| node.is_healthy() && !node.pod.terminating)
    }

    /// Its chain, as its namespace is shown it.
    pub(crate) fn chain(self) -> Option<&'a NamespaceChain> {
        Some(self.network()?.chain.shown_to(&self.policy.id.namespace))
    }
}

impl NetworkEntry {
    /// Whether an upgrade blocks actions: from two minutes of blocks before its height, and at least ten blocks, until the
    /// chain has passed it.
    pub(crate) fn is_near(&self, upgrade: &Upgrade, head: u64) -> bool {
        let ahead = (120_000 / self.chain.block_time()).max(10);
        self.plan.upgrades && (head..=head.saturating_add(ahead)).contains(&upgrade.height)
    }
}

/// One pod under one policy. Several Networks may name one chain id, and a key is the same in all of them.
#[derive(Clone, Copy)]
pub struct ChainPod<'a> {
    pub policy: &'a Policy,
    pub pod: &'a PodView,
    entry: &'a PolicyEntry,
    target: &'a Replica,
    network: &'a NetworkPlan,
}

impl<'a> ChainPod<'a> {
    /// The port and the path at which it may be asked about the chain.
    pub fn api(&self) -> Option<(&'a PortName, &'a str)> {
        self.policy.find_chain_api().filter(|_| why_not_polled(self.pod, self.network).is_none())
    }

    pub fn head(&self, now: Mono) -> Option<u64> {
        self.target.values.read(Signal::Head, now).whole()
    }

    /// By its role, or by its voting power: a declared role may be wrong.
    pub fn signs(&self) -> bool {
        self.policy.role == Role::Validator
            || self.target.values.last_known(Signal::Signing).any(|last| last.micros > 0)
    }

    /// That of a validator's key, as its polls have shown it.
    pub fn address(&self) -> Option<&'a str> {
        self.entry.signatures.address_of(self.target)
    }

    /// The indices and public keys that the policy of an Ethereum validator client lists.
    pub fn declared_keys(&self) -> impl Iterator<Item = &'a String> + use<'a> {
        self.policy.counts_attestations().then_some(self.policy).into_iter().flat_map(Policy::declared_keys)
    }
}

impl Fleet {
    /// The Networks with the family and the chain id of this one, each with its head as a namespace sees it.
    pub fn networks_of_chain<'a>(
        &'a self,
        chain: &'a NetworkPlan,
        namespace: &'a str,
    ) -> impl Iterator<Item = (&'a NetworkPlan, Option<u64>)> {
        let same = self.networks.values().filter(|entry| is_same_chain(&entry.plan, chain));
        same.map(|entry| (&*entry.plan, entry.chain.seen_from(namespace).head().map(|head| head.height)))
    }

    /// The pods of these Networks that have not ended: of one namespace, or of all.
    pub fn pods_of_chain<'a>(&'a self, chain: &NetworkPlan, namespace: Option<&'a str>) -> Vec<ChainPod<'a>> {
        let policies: Vec<_> =
            namespace.map_or_else(|| self.policies.iter().collect(), |name| self.in_namespace(name).collect());
        let mut pods = Vec::new();
        for (_, entry) in policies {
            let network = self.networks.get(&entry.policy.network).map(|network| &*network.plan);
            let Some(network) = network.filter(|network| is_same_chain(network, chain)) else { continue };
            let running = entry.targets.values().filter(|target| !target.pod.finished);
            pods.extend(running.map(|target| ChainPod {
                policy: &entry.policy,
                pod: &target.pod,
                entry,
                target,
                network,
            }));
        }
        pods
    }

    /// The policies of validators, and those with a pod that has shown a signing key.
    pub fn list_signing_policies(&self) -> Vec<Arc<Policy>> {
        let signs = |entry: &&PolicyEntry| entry.policy.role == Role::Validator || !entry.signers.is_empty();
        self.policies.values().filter(signs).map(|entry| Arc::clone(&entry.policy)).collect()
    }

    pub fn network_plan(&self, name: &str) -> Option<Arc<NetworkPlan>> {
        self.networks.get(name).map(|entry| Arc::clone(&entry.plan))
    }
}

fn is_same_chain(one: &NetworkPlan, other: &NetworkPlan) -> bool {
    one.family == other.family && one.chain_id == other.chain_id
}
