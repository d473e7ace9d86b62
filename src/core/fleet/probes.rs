//! The probes that the policies need. Policies with the same source share its probe.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use super::{Fleet, Key, TargetKey};
use crate::{
    policy::{NetworkPlan, Policy, Source},
    signal::{Mono, Poll, Unknown},
};

/// A probe: one source of one pod. Policies with the same source share it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Wanted {
    /// The target under the first of those policies.
    pub target: TargetKey,
    pub source: Arc<Source>,
    pub ip: IpAddr,
    /// The container ports that the pod declares.
    pub ports: Vec<(Option<String>, u16)>,
    pub network: Arc<NetworkPlan>,
}

/// The result for a pod on the network of its node: its address is the node's, where another process may answer.
pub(super) fn not_polled(policy: &Policy, now: Mono) -> Poll {
    let why =
        "the pod uses the network of its node (hostNetwork), where another process may answer: it is not polled";
    let polled = policy.sources.iter().filter(|source| !source.kind.is_a_query());
    let signals: BTreeSet<_> = polled.flat_map(|source| source.kind.signals()).collect();
    let values = signals.into_iter().map(|signal| (signal, Err(Unknown::OurSide(why.into())))).collect();
    Poll { asked_at: now, observed_at: now, values, ..Poll::default() }
}

impl Fleet {
    pub(super) fn wanted(&self) -> Vec<Wanted> {
        let mut wanted = Vec::new();
        for (key, entry) in &self.policies {
            let Some(network) = self.networks.get(&entry.policy.network) else { continue };
            let sources: Vec<_> = entry.policy.sources.iter().cloned().map(Arc::new).collect();
            for target in entry.targets.values() {
                let ip = target.pod.ip.as_deref().filter(|_| !target.pod.host_network);
                let Some(ip) = ip.and_then(|ip| ip.parse().ok()) else { continue };
                for source in sources.iter().filter(|source| !source.kind.is_a_query()) {
                    let mut sharing = self.sharing(&entry.policy, source, &target.pod.uid);
                    if sharing.next().is_some_and(|(first, _)| first != key) {
                        continue;
                    }
                    wanted.push(Wanted {
                        target: TargetKey { policy: key.clone(), uid: target.pod.uid.clone() },
                        source: Arc::clone(source),
                        ip,
                        ports: target.pod.ports.clone(),
                        network: Arc::clone(&network.plan),
                    });
                }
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
