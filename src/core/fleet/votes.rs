//! The votes of own nodes on the state of their network.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use super::{NetworkEntry, Selected};
use crate::{
    chain::{NetworkView, Voter},
    policy::Policy,
    signal::Mono,
};

/// The policy (uid) for which each pod votes, by network and uid of the pod: however many select a pod, it has one vote. An
/// acting policy comes first, so that one that only observes does not change the others' votes.
pub(super) fn voters<'a>(selected: &'a [Selected<'a>]) -> BTreeMap<(&'a str, &'a str), Arc<str>> {
    let mut policies: Vec<_> = selected.iter().filter(|of| of.policy.votes()).collect();
    policies.sort_by_key(|of| (Reverse(of.policy.mode), &of.key));
    let mut voters = BTreeMap::new();
    for Selected { policy, pods, .. } in policies {
        let uid = Arc::from(policy.id.uid.as_str());
        for pod in pods {
            voters.entry((policy.network.as_str(), pod.uid.as_str())).or_insert_with(|| Arc::clone(&uid));
        }
    }
    voters
}

/// The state of the policy's network for one voter.
pub(super) fn view(
    networks: &BTreeMap<String, NetworkEntry>,
    policy: &Policy,
    voter: &Voter,
    now: Mono,
) -> NetworkView {
    networks.get(&policy.network).map_or_else(NetworkView::default, |network| network.chain.view(voter, now))
}
