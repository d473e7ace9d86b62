//! Reads the ids of the healthy peers, and asks the node to dial them.

use std::net::SocketAddr;

use mainstay_core::{pod::PodView, policy::Policy};
use mainstay_net::address::resolve_port;
use mainstay_telemetry::cometbft::{dial_peers, node_id};

use super::RunningRemediation;
use crate::controller::context::Context;

/// More would only fill the node's slots for outbound peers, of which it has 10 by default.
const MOST_PEERS: usize = 4;

pub(super) async fn dial(running: &RunningRemediation<'_>) -> Result<(), String> {
    let (ctx, snapshot) = (running.ctx, running.snapshot().ok_or("the policy is gone")?);
    let target = running.cached_pod().ok_or("the pod is gone")?;
    let (step, peers) = snapshot
        .policy
        .escalation
        .dial_peers
        .as_ref()
        .zip(snapshot.peers.as_ref())
        .ok_or("the policy of the peers is gone")?;
    let mut addresses = Vec::new();
    for pod in peers.1.iter().filter(|pod| pod.uid != target.uid).take(MOST_PEERS) {
        let port = resolve_port(&step.port, &pod.ports).map_err(|why| format!("{}: {why}", pod.name))?;
        let ip = pod.ip.as_deref().and_then(|ip| ip.parse().ok());
        let id = node_id(&ctx.probes, &rpc_url(ctx, &peers.0, pod)?).await;
        addresses.extend(id.zip(ip).map(|(id, ip)| format!("{id}@{}", SocketAddr::new(ip, port))));
    }
    if addresses.is_empty() {
        return Err(format!("no healthy pod of policy {} reports its node id", step.from));
    }
    dial_peers(&ctx.probes, &rpc_url(ctx, &snapshot.policy, &target)?, &addresses).await
}

fn rpc_url(ctx: &Context, policy: &Policy, pod: &PodView) -> Result<String, String> {
    let (port, path) =
        policy.find_rpc().ok_or_else(|| format!("policy {} has no cometbft source", policy.id.name))?;
    ctx.pod_url(pod, port).map(|base| base + path).map_err(|why| format!("{}: {why}", pod.name))
}
