//! Which pods work together, by the `needs` of their policies.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::{
    Family,
    policy::{Matching, Need, Role},
};

use super::{Fleet, Member, PolicyEntry, Scope};
use crate::{
    pod::PodView,
    policy::{Key, Policy, reads_op_node},
    signal::Now,
};

/// A need of one policy for another, as one of the two sees it.
pub(crate) struct Link<'a> {
    pub other: Scope<'a>,
    pub matching: Matching,
    /// Whether it is the other that needs this one.
    pub is_reverse: bool,
}

/// What the replicas of one policy work together with.
pub(crate) struct Partners<'a> {
    pub scope: Scope<'a>,
    pub links: Vec<Link<'a>>,
}

impl<'a> Link<'a> {
    pub fn partners_of(&self, own: Member<'_>) -> Vec<Member<'a>> {
        let fits = |other: &Member<'_>| {
            if self.is_reverse {
                other.pod.uses(&own.pod, self.matching)
            } else {
                own.pod.uses(&other.pod, self.matching)
            }
        };
        self.other.members().filter(fits).collect()
    }
}

impl Scope<'_> {
    /// This policy, those that it needs, and those that they need.
    pub(crate) fn with_needs(self) -> Vec<Self> {
        let (mut all, mut next) = (vec![self], 0);
        while let Some(Scope { policy, .. }) = all.get(next).copied() {
            for need in &policy.needs {
                if all.iter().all(|known| known.policy.id.name != need.policy) {
                    all.extend(self.named(&need.policy));
                }
            }
            next += 1;
        }
        all
    }

    /// Whether the only other vote on the head of its network is that of its one pod's partner, which stands with it.
    pub(crate) fn is_lone_pair(self) -> bool {
        let is_partner = |Link { other, .. }: &Link<'_>| {
            other.policy.network == self.policy.network
                && other.members().len() == 1
                && (self.policy.drives(other.policy) || other.policy.drives(self.policy))
        };
        self.members().len() == 1
            && self.lacks_references()
            && Partners::of(self).links.iter().any(is_partner)
            && self.nodes().count() == 2
    }

    /// Whether its validator is all that Mainstay sees of the chain, so that a hung signer looks like a halt.
    pub(crate) fn signs_for_lone_node(self) -> bool {
        self.policy.has_signers_without_source() && self.count_nodes() == 1 && self.lacks_references()
    }

    fn lacks_references(self) -> bool {
        self.network().is_some_and(|network| network.plan.references.is_empty())
    }
}

impl Policy {
    /// How it uses the pods of another policy, if it needs them.
    pub fn need_for(&self, other: &Self) -> Option<Matching> {
        let mut needs = self.needs.iter().filter(|_| self.id.namespace == other.id.namespace);
        needs.find(|need| need.policy == other.id.name).map(|need| need.matching)
    }

    /// Whether its targets send the other's the blocks to execute, over the Engine API. Then each needs the other.
    pub(crate) fn drives(&self, other: &Self) -> bool {
        let is_consensus_client = if reads_op_node(&self.sources) {
            // It may need its L1 node too.
            self.network == other.network && !reads_op_node(&other.sources)
        } else {
            self.family == Family::EthereumConsensus
        };
        is_consensus_client
            && other.family == Family::EthereumExecution
            && self.votes()
            && other.votes()
            && self.need_for(other).is_some()
    }
}

impl Fleet {
    /// The policies that need this one, or that it needs.
    pub fn partner_policies(&self, key: &Key) -> Vec<Key> {
        let links = self.scope(key, Now::default()).into_iter().flat_map(|scope| Partners::of(scope).links);
        links.map(|link| Key::of(link.other.policy)).collect()
    }

    /// Lets each network know which pods do not vote by themselves. op-node and its execution client share their head. Pods like
    /// Erigon's rpcdaemons stand when their node does, and as votes would make its hang look like a halt.
    pub(super) fn note_pairs(&mut self) {
        let (mut pairs, mut followers) = (BTreeMap::<String, BTreeMap<_, _>>::new(), BTreeSet::new());
        for scope @ Scope { policy: own, .. } in
            self.scopes(Now::default()).filter(|of| !of.policy.needs.is_empty())
        {
            for Link { other: others @ Scope { policy: other, .. }, .. } in Partners::of(scope).links {
                if other.network == own.network && own.drives(other) {
                    let both = [(own, other), (other, own)]
                        .map(|(one, other)| (one.id.uid.clone(), other.id.uid.clone()));
                    pairs.entry(own.network.clone()).or_default().extend(both);
                } else if own.family == Family::EthereumExecution
                    && (own.need_for(other), other.need_for(own)) == (Some(Matching::Any), None)
                    && (own.role, other.role, &own.network) == (Role::FullNode, Role::FullNode, &other.network)
                    && other.votes()
                    && others.members().len() > 0
                {
                    followers.insert(Key::of(own));
                }
            }
        }
        for (name, network) in &mut self.networks {
            network.chain.set_partners(&pairs.remove(name).unwrap_or_default());
        }
        for (key, entry) in &mut self.policies {
            entry.only_follows = followers.contains(key);
        }
    }

    /// Why needs of a policy have not their full effect.
    pub fn explain_needs(&self, policy: &Policy) -> Vec<String> {
        let explain = |Need { policy: name, matching }: &Need| {
            let key = Key { namespace: policy.id.namespace.clone(), name: name.clone() };
            let Some(PolicyEntry { policy: other, .. }) = self.policies.get(&key) else {
                return Some(format!(
                    "no policy {name} of this namespace is evaluated, so its failures lead to restarts here"
                ));
            };
            let switches = other.mode.acts() && other.escalation.switch_upstream.is_some();
            (*matching == Matching::Serving && !switches).then(|| {
                format!("policy {name} does not act or has no step switchUpstream, so no other node takes over")
            })
        };
        policy.needs.iter().filter_map(explain).collect()
    }
}

impl<'a> Partners<'a> {
    pub fn of(scope: Scope<'a>) -> Self {
        let link = |other: Scope<'a>| {
            let needed = scope.policy.need_for(other.policy).filter(|_| !other.policy.drives(scope.policy));
            let matching = needed.or_else(|| other.policy.need_for(scope.policy))?;
            Some(Link { other, matching, is_reverse: needed.is_none() })
        };
        Self { scope, links: scope.beside().filter_map(link).collect() }
    }
}

impl PodView {
    /// Whether it works with this pod of a policy that it needs.
    pub fn uses(&self, needed: &Self, matching: Matching) -> bool {
        match matching {
            Matching::Any => true,
            Matching::SameOrdinal => ordinal(needed) == ordinal(self),
            Matching::SamePod => needed.uid == self.uid,
            Matching::Serving => needed.is_serving(),
        }
    }
}

/// The only pod of a Deployment counts as the first.
pub(crate) fn ordinal(pod: &PodView) -> &str {
    pod.name.rsplit_once('-').filter(|_| pod.has_ordinal()).map_or("0", |(_, number)| number)
}
