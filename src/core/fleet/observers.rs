//! The nodes that are asked what the validators of a policy do.
//!
//! Any node of their namespace will do, so a validator is judged while its own RPC hangs. Nodes of other namespaces are not
//! asked: their owners could get a validator restarted.

use mainstay_resources::{
    DEFAULT_BLOCK_TIME, Family,
    policy::{PortName, Role},
};

use super::{Fleet, PolicyEntry, Replica};
use crate::{
    chain::Chain,
    health::HealthState,
    pod::PodView,
    policy::{Key, NetworkPlan, Policy, SourceKind},
    signal::{Mono, Signal},
};

/// The longest slot of Solana (milliseconds).
pub const SOLANA_SLOT: u64 = 400;
/// A longer block time (milliseconds) has to be declared: it delays the alert about a halt.
const LONGEST_LEARNED: u64 = 30_000;
/// A node that is further behind (milliseconds) says nothing about the present.
const RECENT: u64 = 30_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observer<'a> {
    /// With the port and the path of its API.
    Own(&'a PodView, &'a PortName, &'a str),
    /// Its URL.
    Reference(&'a str),
}

/// Validators to ask about, and the nodes to ask in turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRequest<'a> {
    /// Addresses, identities, indices or public keys.
    pub keys: Vec<String>,
    pub nodes: Vec<Observer<'a>>,
}

impl Policy {
    /// The port and the path at which its targets know about the validators of their chain.
    pub(super) fn find_chain_api(&self) -> Option<(&PortName, &str)> {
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

impl Fleet {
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

    /// A Network of Solana may leave its `blockTime` at the default, which is 15 slots.
    pub(super) fn block_time(&self, policy: &Policy) -> u64 {
        let declared = || self.networks.get(&policy.network).map_or(0, |network| network.plan.block_time);
        if policy.family == Family::Solana { declared().clamp(1, SOLANA_SLOT) } else { declared() }
    }

    /// The highest head, and the nodes with theirs: own nodes before references, and validators last of the own.
    pub(super) fn observers<'a>(&'a self, entry: &'a PolicyEntry, now: Mono) -> (u64, Vec<(u64, Observer<'a>)>) {
        let Some(network) = self.networks.get(&entry.policy.network) else { return (0, Vec::new()) };
        let chain = network.chain.seen_from(&entry.policy.id.namespace);
        let mut policies: Vec<_> = self.neighbours(entry).map(|(_, entry)| entry).collect();
        policies.sort_by_key(|entry| entry.policy.role == Role::Validator);
        let mut nodes = Vec::new();
        for (entry, (port, path)) in
            policies.into_iter().filter_map(|entry| Some((entry, entry.policy.find_chain_api()?)))
        {
            let follows = |target: &&Replica| {
                let values = &target.values;
                // The clock of Solana falls behind for as long as its slots are slow, so only the head shows a recent block.
                let keeps_rising = || {
                    entry.policy.family == Family::Solana
                        && values.read(Signal::Syncing, now).whole() == Some(0)
                        && values.last_rise(Signal::Head).is_some_and(|at| now.since(at) <= crate::health::PAUSE)
                };
                !target.health.quarantined()
                    && (chain.had_recent_block(&target.membership.voter) || keeps_rising())
            };
            for target in entry.targets.values().map(AsRef::as_ref).filter(follows) {
                let head = target.values.read(Signal::Head, now).whole();
                nodes.extend(head.map(|head| (head, Observer::Own(&target.pod, port, path))));
            }
        }
        // A reference that claims a far higher head must not displace the own nodes.
        let highest = nodes.iter().map(|(head, _)| *head).max().max(chain.head().map(|head| head.height));
        // Among two votes, that of a stalled validator holds the head.
        let stalled = entry
            .targets
            .values()
            .filter(|target| target.health.critical().any(|finding| finding.signal == Some(Signal::Head)));
        let others =
            stalled.filter_map(|target| chain.view_without_blocks(&target.membership.voter, now).reference);
        let highest = highest.max(others.map(|head| head.height).max());
        for (name, head) in chain.references() {
            let reference = network.plan.references.iter().find(|reference| reference.name == name);
            let known = head.ok().zip(reference);
            nodes.extend(known.map(|(head, reference)| (head, Observer::Reference(&reference.url))));
        }
        (highest.unwrap_or(0), nodes)
    }

    /// Unlike a commit, these answers are the view of one node, so the validators themselves are asked last.
    pub(super) fn key_request<'a>(
        &'a self,
        entry: &'a PolicyEntry,
        keys: Vec<String>,
        now: Mono,
    ) -> Option<KeyRequest<'a>> {
        keys.first()?;
        let (highest, mut nodes) = self.observers(entry, now);
        let most_behind = 2 + RECENT / self.block_time(&entry.policy).max(1);
        nodes.retain(|(head, _)| head.abs_diff(highest) <= most_behind);
        nodes.sort_by_key(
            |(_, node)| matches!(node, Observer::Own(pod, ..) if entry.targets.contains_key(&pod.uid)),
        );
        Some(KeyRequest { keys, nodes: nodes.into_iter().map(|(_, node)| node).take(3).collect() })
    }

    /// A network of a relayer, and the nodes at which it is read: healthy ones of its namespace, and then the references.
    /// Validators are left alone, because older `CometBFT` lets consensus wait for a query.
    pub fn list_chain_nodes<'a>(
        &'a self,
        relayer: &'a Key,
        network: &str,
    ) -> Option<(&'a NetworkPlan, Vec<Observer<'a>>)> {
        let plan = &*self.networks.get(network)?.plan;
        if plan.family != Family::CometBFT || !plan.allowed_namespaces.contains(&relayer.namespace) {
            return None;
        }
        let mut nodes = Vec::new();
        for (_, entry) in self.in_namespace(&relayer.namespace) {
            let is_node = entry.policy.network == network && entry.policy.serves_clients();
            let Some((port, path)) = entry.policy.find_chain_api().filter(|_| is_node) else { continue };
            let healthy = entry.targets.values().filter(|of| of.health.kind == HealthState::Healthy);
            nodes.extend(healthy.map(|target| Observer::Own(&target.pod, port, path)));
        }
        nodes.extend(plan.references.iter().map(|reference| Observer::Reference(&reference.url)));
        Some((plan, nodes))
    }

    /// What could not be read of the chains of a relayer.
    pub fn find_unread_chains(&self, relayer: &Key) -> Option<String> {
        let mut targets = self.policies.get(relayer)?.targets.values();
        targets.find_map(|target| target.role.find_unread_chains()).map(Into::into)
    }

    /// How many pods could be asked about the validators of a policy, these among them.
    pub fn count_observers(&self, policy: &Key) -> usize {
        let neighbours = self.policies.get(policy).into_iter().flat_map(|entry| self.neighbours(entry));
        neighbours
            .filter(|(_, entry)| entry.policy.find_chain_api().is_some())
            .map(|(_, entry)| entry.targets.len())
            .sum()
    }

    /// The policies of the same namespace and network, this one among them.
    pub(super) fn neighbours<'a>(
        &'a self,
        entry: &'a PolicyEntry,
    ) -> impl Iterator<Item = (&'a Key, &'a PolicyEntry)> {
        self.in_namespace(&entry.policy.id.namespace).filter(|(_, of)| of.policy.network == entry.policy.network)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        fleet::testing,
        policy::Reference,
        signal::{Poll, Value},
    };

    #[test]
    fn solana_node_is_asked_although_the_clock_of_its_chain_is_ten_minutes_behind() {
        for (syncing, asked) in [(0, 1), (1, 0)] {
            let policy = testing::policy(
                "rpc",
                Family::Solana,
                &serde_json::json!({"selector": {"matchLabels": {"app": "rpc"}}}),
            );
            let (key, namespace, mut fleet) =
                (crate::fleet::Key::of(&policy), &policy.id.namespace, Fleet::default());
            let network = testing::network(&policy.network, "Solana", &[namespace]);
            fleet.sync(
                vec![network],
                vec![policy.clone()],
                &[testing::pod(namespace, "u", "rpc")],
                Mono(0),
                Mono(0),
            );
            for at in [5_000, 10_000].map(Mono) {
                let whole = [(Signal::Reachable, 1), (Signal::Head, at.0 / 400), (Signal::Syncing, syncing)];
                let mut values = Vec::from(whole.map(|(signal, value)| (signal, Ok(Value::Whole(value)))));
                values.push((Signal::BlockTimeSkew, Ok(Value::Micros(600_000_000))));
                let target = crate::fleet::TargetKey { policy: key.clone(), uid: "u".into() };
                fleet.file(
                    &target,
                    &policy.sources[0].name,
                    &Poll { asked_at: at, observed_at: at, values, ..Poll::default() },
                    at,
                );
            }
            assert_eq!(fleet.observers(&fleet.policies[&key], Mono(10_000)).1.len(), asked);
        }
    }

    #[test]
    fn new_process_goes_on_with_the_stored_block_time() {
        let plan = Fleet::default().pace(testing::network("net", "CometBFT", &[]), Some(12_000));
        assert_eq!(plan.block_time, 12_000);
    }

    #[test]
    fn measured_block_time_replaces_the_default_and_a_far_longer_one() {
        for (declared, real, used) in [
            (6_000, 1_000, 1_000),
            (6_000, 5_000, 6_000),
            (6_000, 12_000, 12_000),
            (6_000, 60_000, 30_000),
            (5_000, 1_000, 1_000),
            (5_000, 12_000, 5_000),
        ] {
            let reference = Reference { name: "a".into(), url: String::new(), rest: None };
            let plan = NetworkPlan { references: vec![reference], ..testing::network("net", "CometBFT", &[]) };
            let (plan, mut fleet) = (plan.with_block_time(declared), Fleet::default());
            for at in (0..600_000).step_by(1_000).map(Mono) {
                fleet.sync(vec![fleet.pace(plan.clone(), None)], Vec::new(), &[], at, at);
                let values = vec![
                    (Signal::Head, Ok(Value::Whole(100 + at.0 / real))),
                    (Signal::BlockTimeSkew, Ok(Value::Micros(0))),
                ];
                fleet.file_reference(
                    "net",
                    "a",
                    &Poll { asked_at: at, observed_at: at, values, ..Poll::default() },
                    at,
                );
                fleet.tick(at);
            }
            assert_eq!(fleet.pace(plan, None).block_time, used, "{declared} {real}");
        }
    }
}
