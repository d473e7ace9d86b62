//! The nodes that are asked what a chain has recorded of the keys of a namespace: its own, and references. Nodes of other
//! namespaces are not asked: their owners could hide a signature, or invent one.

use std::{
    cmp::Reverse,
    net::{IpAddr, SocketAddr},
};

use mainstay_core::{fleet::ChainPod, pod::PodView, policy::NetworkPlan};
use mainstay_resources::Family;

use super::context::Context;

/// Where `CometBFT` and Solana answer by default, for pods that name no port.
const RPC: u16 = 26657;
const SOLANA_RPC: u16 = 8899;
/// Of own nodes, and of references.
const MOST: usize = 3;

pub struct ChainNode {
    pub base: String,
    /// As of its last poll.
    pub head: Option<u64>,
    pub is_member: bool,
}

/// Watched pods with the highest heads, then references, then the other `members` of failover groups.
pub fn list(ctx: &Context, chain: &NetworkPlan, namespace: &str, members: &[&PodView]) -> Vec<ChainNode> {
    let (fleet, now) = (ctx.fleet(), ctx.clock.mono());
    let mut own = fleet.pods_of_chain(chain, Some(namespace));
    own.sort_by_cached_key(|watched| (Reverse(watched.head(now)), watched.signs()));
    let own = own.iter().filter_map(|watched| {
        let is_member = members.iter().any(|member| member.uid == watched.pod.uid);
        Some(ChainNode { base: watched_url(ctx, watched)?, head: watched.head(now), is_member })
    });
    let references = fleet
        .networks_of_chain(chain, namespace)
        .filter(|(network, _)| network.allowed_namespaces.iter().any(|allowed| allowed == namespace));
    let references = references.flat_map(|(network, head)| {
        let urls = network.references.iter().map(|reference| reference.url.trim_end_matches('/'));
        urls.map(move |url| ChainNode { base: url.into(), head, is_member: false })
    });
    let mut nodes: Vec<_> = own.take(MOST).chain(references.take(MOST)).collect();
    for base in members.iter().filter_map(|pod| default_url(pod, chain.family)) {
        if nodes.iter().all(|node| node.base != base) {
            nodes.push(ChainNode { base, head: None, is_member: true });
        }
    }
    nodes
}

/// Whether the URL of a node has this address of a pod.
pub fn is_at(base: &str, address: &str) -> bool {
    base.parse::<http::Uri>()
        .is_ok_and(|url| url.host().is_some_and(|host| host.trim_matches(['[', ']']) == address))
}

/// Where its policy polls it.
pub fn watched_url(ctx: &Context, watched: &ChainPod<'_>) -> Option<String> {
    let (port, path) = watched.api()?;
    Some(ctx.pod_url(watched.pod, port).ok()? + path)
}

/// Where a validator answers that no policy watches. A validator client of Ethereum knows nothing of its chain.
pub fn default_url(pod: &PodView, family: Family) -> Option<String> {
    let address = match family {
        Family::EthereumConsensus => None,
        Family::Solana => address(pod, "rpc", SOLANA_RPC),
        _ => rpc(pod),
    };
    Some(format!("http://{}", SocketAddr::from(address?)))
}

/// Where the RPC of the node in a pod answers.
pub fn rpc(pod: &PodView) -> Option<(IpAddr, u16)> {
    address(pod, "rpc", RPC)
}

/// Where a pod answers on the port of this name. At the address of the machine (host network), another process may answer.
pub fn address(pod: &PodView, port: &str, default: u16) -> Option<(IpAddr, u16)> {
    let ip = pod.ip.as_deref().filter(|_| !pod.host_network)?.parse().ok()?;
    let named = pod.ports.iter().find(|(name, _)| name.as_deref() == Some(port));
    Some((ip, named.map_or(default, |(_, port)| *port)))
}
