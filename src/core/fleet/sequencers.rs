//! Which sequencer a rollup waits for, and when the restart of one would do harm.

use std::collections::{BTreeMap, BTreeSet};

use super::{Fleet, PolicyEntry, Replica};
use crate::signal::{Mono, Signal};

fn has_unread_flags(entry: &PolicyEntry, target: &Replica) -> bool {
    let node = entry.policy.node_container(&target.pod).map(|container| &container.name);
    target.pod.details.setup.unread.iter().any(|unread| Some(&unread.container) == node)
}

impl Fleet {
    /// By the uids of their pods. The policy of an execution client may watch the same pod, and knows less.
    fn list_sequencers<'a>(&'a self, network: &'a str) -> BTreeMap<&'a str, &'a Replica> {
        let mut all: Vec<_> = self.nodes_of(network).filter(|node| node.is_sequencer()).collect();
        all.sort_by_key(|node| node.sequencing.is_active.is_some());
        all.into_iter().map(|node| (node.pod.uid.as_str(), node)).collect()
    }

    /// How many other pods are sequencers of its chain, in any namespace and under any Network. They only block steps.
    fn count_other_sequencers(&self, entry: &PolicyEntry, target: &Replica) -> usize {
        let Some(own) = self.networks.get(&entry.policy.network) else { return 0 };
        let networks = self.networks_of_chain(&own.plan, &target.pod.namespace);
        let all: BTreeSet<_> =
            networks.flat_map(|(network, _)| self.list_sequencers(&network.name).into_keys()).collect();
        all.into_iter().filter(|uid| *uid != target.pod.uid).count()
    }

    /// Whether it is the only sequencer, or the one that made the last blocks.
    pub(super) fn leads_the_rollup(&self, entry: &PolicyEntry, target: &Replica) -> bool {
        let active_at = |node: &Replica| node.sequencing.active_at;
        self.list_sequencers(&entry.policy.network)
            .values()
            .all(|other| other.pod.uid == target.pod.uid || active_at(other) < active_at(target))
    }

    /// If op-conductor runs in its pod: all members, and the others that are ready.
    pub(super) fn count_conductors(&self, entry: &PolicyEntry, target: &Replica) -> Option<(usize, usize)> {
        let mut others = target.is_sequencer().then(|| self.list_sequencers(&entry.policy.network))?;
        let own = others.remove(target.pod.uid.as_str()).unwrap_or(target).sequencing;
        // A member whose pod is gone still counts.
        let ordinals = others
            .values()
            .chain([&target])
            .filter_map(|member| super::needs::ordinal(&member.pod).parse::<usize>().ok());
        let ready = others.values().filter(|other| other.pod.ready && !other.pod.terminating).count();
        (target.pod.details.setup.sequencer.hosts_conductor
            || (has_unread_flags(entry, target) && own.has_conductor))
            .then_some((ordinals.fold(self.count_other_sequencers(entry, target), usize::max) + 1, ready))
    }

    pub(super) fn find_sequencer_obstacle(
        &self,
        entry: &PolicyEntry,
        target: &Replica,
        partners: &super::needs::Partners<'_>,
        now: Mono,
    ) -> Option<&'static str> {
        if !target.is_sequencer() {
            return None;
        }
        let (mut others, setup) =
            (self.list_sequencers(&entry.policy.network), target.pod.details.setup.sequencer);
        let own = others.remove(target.pod.uid.as_str()).unwrap_or(target).sequencing;

        if setup.has_conductor || own.has_conductor {
            return None;
        }
        if partners.find_rewound_partner(target).is_some() && !own.is_stopped() {
            return Some(
                "its execution client has lost blocks, and after a restart it would build others: copy them from a replica first",
            );
        }
        if has_unread_flags(entry, target) && !entry.policy.only_sequencer {
            return Some(
                "Mainstay cannot read all its flags, so the sequencer may start stopped: restart it yourself, or write onlySequencer: true if it starts active",
            );
        }
        let stands = target.values.read(Signal::Reachable, now).whole() == Some(1);
        let may_be_stopped = own.is_active.map_or(stands, |is_active| !is_active);
        // The stored state may have been on a volume that ends with the pod.
        let keeps_state = setup.keeps_state && !target.pod.details.claims.is_empty();
        // op-node 1.16.11 stores that it is stopped when it gets SIGTERM. One that hangs is killed instead.
        let starts_stopped = if keeps_state { may_be_stopped || stands } else { setup.starts_stopped };
        let is_standby = others.values().any(|other| other.sequencing.is_active == Some(true));
        match (starts_stopped, is_standby) {
            (true, true) => None,
            (true, _) => Some("the sequencer would start stopped: restart it yourself if need be, and call admin_startSequencer"),
            (false, _) if self.count_other_sequencers(entry, target) > 0 => Some("it could start as a second active sequencer: make sure that no other is active, and restart it yourself"),
(false, _) => (may_be_stopped && !entry.policy.only_sequencer).then_some(
                "the sequencer may have been stopped on purpose: call admin_startSequencer, or write onlySequencer: true if there is no other",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use mainstay_resources::Family;
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::testing::{network, pod, policy},
        policy::{Key, NetworkPlan},
        signal::Server,
    };

    #[test]
    fn sequencer_of_the_chain_under_another_network_blocks_a_restart() {
        for (chain_id, is_blocked) in [("x", true), ("y", false)] {
            let family = Family::EthereumExecution;
            let (own, mut other) =
                (policy("a", family, &json!({})), policy("b", family, &json!({"network": "far"})));
            other.id.namespace = "other".into();
            let far = NetworkPlan { chain_id: chain_id.into(), ..network("far", "EthereumExecution", &["other"]) };
            let (mut fleet, key, now) = (Fleet::default(), Key::of(&own), Mono(1_000));
            let pods = [pod("n", "a", "x"), pod("other", "b", "x")];
            fleet.sync(vec![network("net", "EthereumExecution", &["n"]), far], vec![own, other], &pods, now, now);
            for target in fleet.policies.values_mut().flat_map(|entry| entry.targets.values_mut()) {
                target.sequencing.active_at = Some(1);
            }
            let obstacle = &fleet.snapshot(&key, now, Server(0)).unwrap().targets[0].facts.restart_obstacle;
            assert_eq!(obstacle.as_ref().is_some_and(|why| why.contains("second active")), is_blocked);
        }
    }
}
