//! One Network, as each of its namespaces sees it.
//!
//! Anyone who may run a pod can make it report any head, block or upgrade, and a developer's fork does so by accident. So each
//! namespace counts only its own nodes and the references, and nothing that judges a pod comes from another one.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Deref,
    sync::Arc,
};

use super::{NamespaceChain, NetworkView, Seen, Split, Voter};
use crate::{
    policy::NetworkPlan,
    signal::{Mono, Upgrade},
};

/// It dereferences to the namespace that the Network's status shows. What judges a pod uses [`Self::seen_from`] or a [`Voter`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Chain {
    /// The references alone. A namespace sees this until one of its nodes votes, and then goes on from it.
    outside: NamespaceChain,
    namespaces: BTreeMap<Arc<str>, NamespaceChain>,
    /// The namespace that the status shows, as of the last refresh.
    shown: Option<Arc<str>>,
    /// That of the last result, if an own node gave it and no refresh has followed.
    polled: Option<Arc<str>>,
}

impl Deref for Chain {
    type Target = NamespaceChain;

    fn deref(&self) -> &NamespaceChain {
        self.shown.as_ref().map_or(&self.outside, |namespace| self.seen_from(namespace))
    }
}

impl Chain {
    pub fn new(plan: &NetworkPlan) -> Self {
        Self { outside: NamespaceChain::new(plan), namespaces: BTreeMap::new(), shown: None, polled: None }
    }

    pub fn seen_from(&self, namespace: &str) -> &NamespaceChain {
        self.namespaces.get(namespace).unwrap_or(&self.outside)
    }

    /// The same for guards and pages. A relayer or a signer may have neither nodes in its namespace nor references. The nodes of
    /// another one then show whether it may be restarted, and never that it has to be.
    pub fn shown_to(&self, namespace: &str) -> &NamespaceChain {
        let has_source = self.namespaces.contains_key(namespace) || self.outside.references().next().is_some();
        if has_source { self.seen_from(namespace) } else { self }
    }

    fn all_mut(&mut self) -> impl Iterator<Item = &mut NamespaceChain> {
        self.namespaces.values_mut().chain([&mut self.outside])
    }

    /// Those of the namespaces with votes; without any, that of the references.
    fn voting(&self) -> impl Iterator<Item = &NamespaceChain> {
        self.namespaces.values().chain(self.namespaces.is_empty().then_some(&self.outside))
    }

    /// Applies a changed plan.
    pub fn adopt(&mut self, plan: &NetworkPlan) {
        let is_allowed = |namespace: &str| plan.allowed_namespaces.iter().any(|allowed| allowed == namespace);
        self.namespaces.retain(|namespace, chain| chain.count_own() > 0 || is_allowed(namespace));
        self.all_mut().for_each(|chain| chain.adopt(plan));
    }

    /// Stores the result of polling a reference.
    pub fn reference(&mut self, name: &str, seen: &Seen<'_>) {
        self.polled = None;
        self.all_mut().for_each(|chain| chain.reference(name, seen));
    }

    /// Stores the result of polling an own node.
    pub fn own(&mut self, voter: &Voter, seen: &Seen<'_>) {
        let namespace = self.polled.insert(Arc::clone(&voter.namespace));
        self.namespaces.entry(Arc::clone(namespace)).or_insert_with(|| self.outside.clone()).own(voter, seen);
    }

    /// Follows [`Self::own`] for a node that may be compared with the head that peers claim. A validator may not.
    pub fn heed_peers(&mut self, voter: &Voter, seen: &Seen<'_>) {
        if let Some(chain) = self.namespaces.get_mut(&voter.namespace) {
            chain.heed_peers(voter, seen);
        }
    }

    pub fn set_partners(&mut self, partners: &BTreeMap<String, String>) {
        self.all_mut().for_each(|chain| chain.set_partners(partners));
    }

    /// Removes all own nodes except these.
    pub fn retain(&mut self, voters: &BTreeSet<Voter>) {
        self.namespaces.values_mut().for_each(|chain| chain.retain(voters));
    }

    /// Whether to count the votes after the last result.
    pub fn is_due(&self, now: Mono) -> bool {
        self.polled.as_ref().is_none_or(|namespace| self.seen_from(namespace).is_due(now))
    }

    /// Whether a tick has to count the votes.
    pub fn is_overdue(&self, now: Mono) -> bool {
        self.voting().any(|chain| chain.is_overdue(now))
    }

    /// Counts the votes. After the result of an own node, that concerns only its namespace. Returns whether a stall, split,
    /// quorum or planned upgrade changed.
    pub fn refresh(&mut self, now: Mono) -> bool {
        let (polled, mut has_changed) = (self.polled.take(), false);
        let named = self.namespaces.iter_mut().map(|(namespace, chain)| (Some(namespace), chain));
        for (namespace, chain) in named.chain([(None, &mut self.outside)]) {
            if polled.is_none() || polled.as_ref() == namespace || chain.is_overdue(now) {
                has_changed |= chain.refresh(now);
            }
        }
        let shown = self.namespaces.iter().max_by_key(|(_, chain)| chain.rank_for_status());
        self.shown = shown.map(|(namespace, _)| Arc::clone(namespace));
        // Without votes, nothing else would end a halt that was taken over from the status.
        if self.head().is_some() && self.stalled_since(now).is_none() {
            self.all_mut().for_each(NamespaceChain::forget_resumed_halt);
        }
        has_changed
    }

    /// A target's view of the others. If it is all that answers in its namespace, the answer of any pod shows that Mainstay's own
    /// network works. What that pod has said plays no part.
    pub fn view(&self, subject: &Voter, now: Mono) -> NetworkView {
        let view = self.seen_from(&subject.namespace).view(subject, now);
        if view.witness_at.is_some() {
            return view;
        }
        let others = self.namespaces.values().filter_map(|chain| chain.find_witness(subject));
        let Some(witness) = others.max_by_key(|witness| witness.at.plus(witness.within)) else { return view };
        NetworkView { witness_at: Some(witness.at), witness_within: witness.within, ..view }
    }

    /// The view for guards, without the comparisons of blocks.
    pub fn view_without_blocks(&self, subject: &Voter, now: Mono) -> NetworkView {
        self.shown_to(&subject.namespace).view_without_blocks(subject, now)
    }

    /// Whether a node had a recent block when it last answered.
    pub fn had_recent_block(&self, subject: &Voter) -> bool {
        self.seen_from(&subject.namespace).had_recent_block(subject)
    }

    pub fn upgrade_reported_by(&self, voter: &Voter) -> Option<&Upgrade> {
        self.seen_from(&voter.namespace).upgrade_reported_by(voter)
    }

    /// Heights at which the references should report their blocks: those of all namespaces.
    pub fn asks(&self) -> Vec<u64> {
        let all: BTreeSet<_> = self.voting().flat_map(NamespaceChain::asks).copied().collect();
        all.into_iter().collect()
    }

    /// The disagreement within any namespace; first one that needs a person.
    pub fn split(&self) -> Option<&Split> {
        self.voting().filter_map(NamespaceChain::split).min_by_key(|split| (split.had_majority, split.decided))
    }

    /// Without references, a fork of a whole namespace shows only beside another. That is worth a page, and judges no pod.
    pub fn find_split_between_namespaces(&self) -> Option<Split> {
        self.outside.references().next().is_none().then_some(())?;
        self.namespaces.values().find_map(|other| NamespaceChain::split_from(self, other))
    }

    /// Whether several voters have one block at some height, and several another. It only blocks, so all namespaces count.
    pub(crate) fn has_two_camps(&self) -> bool {
        super::blocks::has_two_camps(self.voting().map(NamespaceChain::blocks))
    }

    /// In milliseconds. The rules of all namespaces follow it, so it is the longest: a faster fork must not shorten their waits.
    pub fn measured_block_time(&self) -> Option<u64> {
        self.find_longest(NamespaceChain::measured_block_time)
    }

    /// The same, once it can be shown and compared.
    pub fn settled_block_time(&self) -> Option<u64> {
        self.find_longest(NamespaceChain::settled_block_time)
    }

    fn find_longest(&self, measure: fn(&NamespaceChain) -> Option<u64>) -> Option<u64> {
        let times = self.voting().filter(|chain| chain.last_head().is_some()).map(measure);
        times.reduce(|one, other| Some(one?.max(other?))).flatten().or_else(|| measure(&self.outside))
    }

    /// Takes over what a policy of this namespace has stored.
    pub fn resume_in(&mut self, namespace: &str) -> &mut NamespaceChain {
        self.namespaces.entry(namespace.into()).or_insert_with(|| self.outside.clone())
    }

    /// Takes over the last head in the Network's status, since when it was that, and whether that was a halt.
    pub fn resume_head(&mut self, (height, since): (u64, Mono), is_halt: bool) {
        if self.voting().any(NamespaceChain::has_had_head) {
            return;
        }
        for chain in self.all_mut() {
            chain.resume_head(height, since);
            if is_halt {
                chain.resume_halt(height, since);
            }
        }
    }

    /// Takes over the upgrades in the Network's status. They hold in a namespace only until its own voters have answered.
    pub fn restore_upgrades(&mut self, next: Option<&Upgrade>, passed: Option<&Upgrade>, now: Mono) {
        self.all_mut().for_each(|chain| chain.restore_upgrades(next.cloned(), passed.cloned(), now));
    }
}
