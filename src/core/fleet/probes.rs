//! What is polled: the probes that the policies need, which of them ask more often, and the ports to try if one may be wrong.
//! Policies with the same source share its probe.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use mainstay_resources::{
    Family,
    policy::{PortName, Severity},
};

use super::{Fleet, NetworkEntry, PolicyEntry, TargetKey};
use crate::{
    pod::PodView,
    policy::{
        Condition, DeclaredPort, Key, NetworkPlan, Policy, Reference, Rule, Source, SourceKind, Trigger,
        name_port,
        upgrade::{Activation, Scheduled},
    },
    replica::Replica,
    signal::{Mono, Now, Poll, Signal, Unknown},
};

/// A probe: one source of one pod. Policies with the same source share it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Wanted {
    /// The target under the first of those policies.
    pub target: TargetKey,
    pub source: Arc<Source>,
    /// Whether a failed poll may be repeated at once: no rule counts samples, which would then fire sooner.
    pub repeats_failures: bool,
    /// Milliseconds between two polls.
    pub every: u64,
    /// The signals that have to be read in every poll.
    pub urgent: Arc<[Signal]>,
    pub ip: IpAddr,
    /// The container ports that the pod declares.
    pub ports: Vec<(Option<String>, u16)>,
    pub network: Arc<ProbedNetwork>,
}

/// What a probe needs of its network. A change starts the probe anew: that drops its poll in progress and repeats all its
/// questions. So the block time, which changes by measurement, is not part of it.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct ProbedNetwork {
    pub name: String,
    pub uid: String,
    pub family: Family,
    pub chain_id: String,
    pub references: Vec<Reference>,
}

impl From<&NetworkPlan> for ProbedNetwork {
    fn from(plan: &NetworkPlan) -> Self {
        let NetworkPlan { name, uid, family, chain_id, references, .. } = plan.clone();
        Self { name, uid, family, chain_id, references }
    }
}

impl Policy {
    /// Whether the first question of this source is also asked between its polls. A hang counts from the first one that fails,
    /// and a validator misses blocks from its start. Another interval than the preset's stands.
    pub fn dates_hangs_closely(&self, source: &Source) -> bool {
        self.reads_commits()
            && matches!(source.kind, crate::policy::SourceKind::CometBft { .. })
            && source.every == 5_000
            && !self.written.silence_wait
            && !self.escalation.fails_over_first()
    }
}

/// Why a pod is not polled. On the host's network its address is that of the machine, where another process may answer. So
/// the owner of the `Network` has to allow it, and the pod has to declare its ports: else a policy could name any port of the
/// machine.
pub(super) fn why_not_polled(pod: &PodView, network: &NetworkPlan) -> Option<&'static str> {
    if pod.finished {
        // Another pod may have its address by now.
        Some("its pod has ended")
    } else if !pod.host_network {
        None
    } else if !network.allows_host_network(&pod.namespace) {
        Some(
            "the pod uses the host's network (hostNetwork): add its namespace to hostNetworkNamespaces of the Network",
        )
    } else if pod.ports.is_empty() {
        Some(
            "the pod uses the host's network (hostNetwork) and declares no port: add the node's ports to its container",
        )
    } else {
        None
    }
}

/// The result for a pod that is not polled.
pub(super) fn not_polled(policy: &Policy, why: &str, now: Mono) -> Poll {
    let polled = policy.sources.iter().filter(|source| !source.kind.is_a_query());
    let signals: BTreeSet<_> = polled.flat_map(|source| source.kind.signals()).collect();
    let values = signals.into_iter().map(|signal| (signal, Err(Unknown::OurSide(why.into())))).collect();
    Poll { asked_at: now, observed_at: now, values, ..Poll::default() }
}

fn counts_samples(policy: &Policy) -> bool {
    policy.rules.iter().any(|rule| matches!(rule.trigger, Trigger::Samples { .. }))
}

impl Fleet {
    pub(super) fn list_probes(&self, key: &Key) -> Vec<Wanted> {
        let mut wanted = Vec::new();
        let Some(entry) = self.policies.get(key) else { return wanted };
        let Some(network) = self.networks.get(&entry.policy.network) else { return wanted };
        let probed = Arc::new(ProbedNetwork::from(&*network.plan));
        let sources: Vec<_> = entry.policy.sources.iter().cloned().map(Arc::new).collect();
        let urgent: Arc<[Signal]> = list_urgent_signals(&entry.policy).collect();
        for target in entry.targets.values() {
            let ip = target.pod.ip.as_deref().filter(|_| why_not_polled(&target.pod, &network.plan).is_none());
            let Some(ip) = ip.and_then(|ip| ip.parse().ok()) else { continue };
            for source in sources.iter().filter(|source| !source.kind.is_a_query()) {
                let mut sharing = self.sharing(&entry.policy, source, &target.pod.uid);
                if sharing.next().is_some_and(|(first, _)| first != key) {
                    continue;
                }
                let others: Vec<_> =
                    sharing.filter_map(|(key, _)| Some(&*self.policies.get(key)?.policy)).collect();
                let of_others = others.iter().copied().flat_map(list_urgent_signals);
                let repeats_failures =
                    !counts_samples(&entry.policy) && !others.iter().copied().any(counts_samples);
                wanted.push(Wanted {
                    repeats_failures,
                    every: source.every
                        / if repeats_failures && entry.policy.dates_hangs_closely(source) { 2 } else { 1 },
                    urgent: if others.is_empty() {
                        Arc::clone(&urgent)
                    } else {
                        urgent.iter().copied().chain(of_others).collect()
                    },
                    target: TargetKey { policy: key.clone(), uid: target.pod.uid.clone() },
                    source: Arc::clone(source),
                    ip,
                    ports: target.pod.ports.clone(),
                    network: Arc::clone(&probed),
                });
            }
        }
        wanted
    }

    /// The policies that poll the same source of a pod, with its name in each.
    pub(super) fn sharing<'a>(
        &'a self,
        policy: &'a Policy,
        source: &'a Source,
        uid: &str,
    ) -> impl Iterator<Item = (&'a Key, &'a str)> {
        let same = |other: &&Source| {
            std::ptr::eq(*other, source)
                || (&other.kind, &other.options, other.every, other.timeout)
                    == (&source.kind, &source.options, source.every, source.timeout)
        };
        let selecting = self.selecting.get(uid).into_iter().flatten();
        let entries = selecting.filter_map(|key| Some((key, self.policies.get(key)?)));
        entries
            .filter(|(_, entry)| entry.policy.network == policy.network)
            .filter_map(move |(key, entry)| Some((key, entry.policy.sources.iter().find(same)?.name.as_str())))
    }
}

/// A node is in doubt this long before the height of an upgrade (milliseconds), so that its halt is seen at once.
const BEFORE_UPGRADE: u64 = 60_000;
/// A node is in doubt this long after another replica has asked about it (milliseconds).
const AFTER_PEER_QUESTION: u64 = 60_000;

/// The signals that have to be read in every poll. The other rules of a preset wait for minutes or follow a change that the
/// first question shows, and their first breach is a doubt.
fn list_urgent_signals(policy: &Policy) -> impl Iterator<Item = Signal> {
    let needs_every_poll = |rule: &&Rule| {
        !matches!(rule.condition, Condition::Diverged | Condition::Forecast(_))
            && (!rule.is_of_the_preset()
                || rule.severity == Severity::Critical
                || matches!(rule.trigger, Trigger::Samples { .. }))
    };
    let of_rules = policy.rules.iter().filter(needs_every_poll).map(|rule| rule.signal.input());
    of_rules.chain(policy.escalation.dial_peers.as_ref().map(|_| Signal::Peers))
}

impl Fleet {
    /// Another replica asks whether a pod (uid) answers. The pod may have failed a question that is rare here.
    pub fn note_peer_question(&mut self, uid: &str, now: Mono) {
        for key in self.watching(uid) {
            if let Some(target) = self.replica_mut(&key, uid) {
                target.membership.doubted_until = now.plus(AFTER_PEER_QUESTION);
            }
        }
    }

    /// Whether a pod (uid) is not healthy, has a finding, is close to an upgrade or fails another replica, under any policy.
    pub fn is_in_doubt(&self, uid: &str, now: Mono) -> bool {
        self.members_of(uid, Now::of(now)).any(|target| {
            !target.is_healthy()
                || now < target.membership.doubted_until
                || target.health.findings.iter().any(|finding| finding.signal.is_some())
                || target.scope.network().is_some_and(|network| is_close_to_upgrade(&target, network))
        })
    }
}

fn is_close_to_upgrade(target: &Replica, NetworkEntry { plan, chain, .. }: &NetworkEntry) -> bool {
    let chain = chain.seen_from(&target.pod.namespace);
    let is_close = |height: u64| {
        let blocks = target.values.peak(Signal::Head).and_then(|(head, _)| height.checked_sub(head));
        blocks.is_some_and(|blocks| blocks <= (BEFORE_UPGRADE / chain.block_time().max(1)).max(2))
    };
    let mut upgrades = chain.upgrade().map(Scheduled::from).into_iter().chain(plan.scheduled());
    upgrades.any(|upgrade| matches!(upgrade.activation, Activation::Height(height) if is_close(height)))
}

/// Pods that are asked for one source: the first may still start.
const MOST_PODS: usize = 3;

/// Which sources of a policy have been polled and which have answered since its ports last changed, as bits by rank.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PolledSources {
    polled: u16,
    answered: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PortSearch {
    /// The uid of the policy.
    pub policy: String,
    pub source: Source,
    pub network: Arc<NetworkPlan>,
    pub pods: Vec<SearchedPod>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SearchedPod {
    pub ip: IpAddr,
    pub declared: Vec<DeclaredPort>,
    pub to_try: Vec<PortName>,
}

const fn bit_of(rank: u8) -> u16 {
    1 << (rank % 16)
}

impl PolledSources {
    pub fn note(&mut self, rank: u8, poll: &Poll) {
        self.polled |= bit_of(rank);
        if self.answered & bit_of(rank) == 0 && poll.whole(Signal::Reachable) == Some(1) {
            self.answered |= bit_of(rank);
        }
    }
}

impl Fleet {
    pub fn list_port_searches(&self) -> Vec<PortSearch> {
        let mut searches = Vec::new();
        for entry in self.policies.values() {
            let Some(network) = self.networks.get(&entry.policy.network) else { continue };
            let doubtful = (1..).zip(&entry.policy.sources).filter(|(rank, of)| entry.doubts_port(*rank, of));
            for (_, source) in doubtful {
                let polled = entry.targets.values().filter(|of| why_not_polled(&of.pod, &network.plan).is_none());
                let pods: Vec<_> = polled
                    .filter_map(|target| SearchedPod::of(&target.pod, &source.kind))
                    .take(MOST_PODS)
                    .collect();
                if !pods.is_empty() {
                    let (policy, network) = (entry.policy.id.uid.clone(), Arc::clone(&network.plan));
                    searches.push(PortSearch { policy, source: source.clone(), network, pods });
                }
            }
        }
        searches
    }
}

impl PolicyEntry {
    /// A port that has answered stays the right one while pods declare it: a hung node must not lead to another.
    fn doubts_port(&self, rank: u8, source: &Source) -> bool {
        let Some(port) = source.kind.port().filter(|_| self.policy.may_learn_port(&source.kind)) else {
            return false;
        };
        let PolledSources { polled, answered } = self.polled_sources;
        let has_answered = answered & bit_of(rank) != 0 || (rank == 1 && self.answers.ever);
        let is_declared =
            |pod: &PodView| pod.ports.is_empty() || pod.ports.iter().any(|declared| port.means(declared));
        polled & bit_of(rank) != 0 && !(has_answered && self.targets.values().any(|of| is_declared(&of.pod)))
    }
}

impl SearchedPod {
    /// Only ports of one container are tried: a proxy beside the node may answer while the node starts.
    fn of(pod: &PodView, kind: &SourceKind) -> Option<Self> {
        let (ip, own) = (pod.ip.as_deref()?.parse().ok()?, kind.port()?);
        let likely = kind.list_likely_ports(&pod.ports);
        let (_, of_node) = pod.ports.iter().find(|declared| own.means(declared)).or(likely.first().copied())?;
        let node = pod.details.containers.iter().find(|container| container.ports.contains(of_node))?;
        let others = likely.into_iter().filter(|port| node.ports.contains(&port.1) && !own.means(port));
        let to_try: Vec<_> = others.map(|port| name_port(port, &pod.ports)).collect();
        (!to_try.is_empty()).then(|| Self { ip, declared: pod.ports.clone(), to_try })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fleet::testing::{network, pod};

    #[test]
    fn pod_on_the_hosts_network_needs_consent_for_its_own_namespace_and_a_declared_port() {
        let plan =
            NetworkPlan { host_network_namespaces: vec!["n".into()], ..network("net", "Solana", &["n", "other"]) };
        let why = |namespace, ports: &[(Option<String>, u16)]| {
            let pod =
                PodView { host_network: true, ports: ports.into(), ..PodView::clone(&pod(namespace, "a", "x")) };
            why_not_polled(&pod, &plan)
        };
        assert_eq!(why("n", &[(None, 8899)]), None);
        assert!(why("other", &[(None, 8899)]).is_some_and(|why| why.contains("hostNetworkNamespaces")));
        assert!(why("n", &[]).is_some_and(|why| why.contains("declares no port")));
    }
}
