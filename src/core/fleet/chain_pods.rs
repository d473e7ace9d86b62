//! The watched pods of a chain. Several Networks may name one chain id, and a key is the same in all of them.

use std::sync::Arc;

use mainstay_resources::policy::{PortName, Role};

use super::{Fleet, PolicyEntry, Replica, probes::why_not_polled};
use crate::{
    pod::PodView,
    policy::{NetworkPlan, Policy},
    signal::{Mono, Signal},
};

/// One pod under one policy.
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
