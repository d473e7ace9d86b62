//! Names and addresses of a group and its members.

use std::net::IpAddr;

use mainstay_core::fleet::PodView;
use mainstay_resources::FailoverGroup;

/// Where `CometBFT` answers by default, for pods that name no port.
const RPC: u16 = 26657;

pub fn own_name(group: &FailoverGroup) -> (String, String) {
    (group.metadata.namespace.clone().unwrap_or_default(), group.metadata.name.clone().unwrap_or_default())
}

/// The name of each member with that of its pod.
pub fn pod_names(group: &FailoverGroup) -> impl Iterator<Item = (&String, String)> {
    group.spec.members.iter().filter_map(|member| Some((&member.name, member.pod_name()?)))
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

#[cfg(test)]
pub fn group(handover: &serde_json::Value) -> FailoverGroup {
    let spec = serde_json::json!({"network": "hub", "identity": "hub-1.k", "members": [], "handover": handover});
    FailoverGroup::new("val", serde_json::from_value(spec).unwrap())
}
