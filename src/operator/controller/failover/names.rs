//! Names and addresses of a group and its members.

use std::net::IpAddr;

use mainstay_core::fleet::PodView;
use mainstay_resources::{FailoverGroup, FailoverMember};

/// Where `CometBFT` answers by default, for pods that name no port.
const RPC: u16 = 26657;

pub fn own_name(group: &FailoverGroup) -> (String, String) {
    (group.metadata.namespace.clone().unwrap_or_default(), group.metadata.name.clone().unwrap_or_default())
}

/// The name of a member's pod.
pub fn pod_of(member: &FailoverMember) -> String {
    format!("{}-0", member.stateful_set)
}

/// Where the RPC of the node in a pod answers. At the address of the machine (host network), another process may answer.
pub fn rpc(pod: &PodView) -> Option<(IpAddr, u16)> {
    let ip = pod.ip.as_deref().filter(|_| !pod.host_network)?.parse().ok()?;
    let named = pod.ports.iter().find(|(name, _)| name.as_deref() == Some("rpc"));
    Some((ip, named.map_or(RPC, |(_, port)| *port)))
}

#[cfg(test)]
pub fn group(handover: &serde_json::Value) -> FailoverGroup {
    let spec = serde_json::json!({"network": "hub", "identity": "hub-1.k", "members": [], "handover": handover});
    FailoverGroup::new("val", serde_json::from_value(spec).unwrap())
}
