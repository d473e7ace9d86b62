//! Sources whose port may be wrong, and the ports to try instead.

use std::{net::IpAddr, sync::Arc};

use mainstay_resources::policy::PortName;

use super::{Fleet, PolicyEntry, probes::why_not_polled};
use crate::{
    pod::PodView,
    policy::{DeclaredPort, NetworkPlan, Source, SourceKind, name_port},
    signal::{Poll, Signal},
};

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
