//! A network as its status shows it, and as one of its namespaces sees it.

use std::sync::Arc;

use super::{Fleet, NetworkEntry, chain_facts::is_near};
use crate::{
    chain::{NamespaceChain, Split},
    policy::Policy,
    signal::{Mono, Signal},
    snapshot::NetworkSnapshot,
};

impl Fleet {
    /// For the status and the alerts of the Network itself.
    pub fn network(&self, name: &str, now: Mono) -> Option<NetworkSnapshot> {
        Some(self.describe_network(self.networks.get(name)?, None, now))
    }

    /// For the steps and the pages of a policy.
    pub fn network_of(&self, policy: &Policy, now: Mono) -> Option<NetworkSnapshot> {
        Some(self.describe_network(self.networks.get(&policy.network)?, Some(&policy.id.namespace), now))
    }

    pub(super) fn chain_of(&self, policy: &Policy) -> Option<&NamespaceChain> {
        Some(self.networks.get(&policy.network)?.chain.shown_to(&policy.id.namespace))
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
            chain.upgrade().is_some_and(|upgrade| is_near(upgrade, chain.last_head().unwrap_or(0), entry));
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
            lacks_peers: is_unconfirmed && self.most_peers(name, now) == Some(0),
            upgrade: chain.upgrade().map(|of| (of.clone(), is_near(of, head.unwrap_or(0), entry))),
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

    /// A chain knows its own nodes by uid, which a person cannot look up.
    fn name_pods(&self, mut split: Split) -> Split {
        for voter in split.sides.iter_mut().flat_map(|(_, voters)| voters) {
            let mut policies = self.selecting.get(voter.as_str()).into_iter().flatten();
            if let Some(target) = policies.find_map(|key| self.policies.get(key)?.targets.get(voter.as_str())) {
                *voter = format!("{}/{}", target.pod.namespace, target.pod.name);
            }
        }
        split
    }
}
