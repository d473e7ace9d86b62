//! PURE. The pods of a workload that `uses` another stand still while what they are connected to does not work.

use super::{
    fault::Fault,
    format::{Drill, Event},
    node::{Moment, Node, Work},
};

/// The index of the fault that a client has from its upstream, which no event of a drill has.
const FROM_UPSTREAM: usize = usize::MAX;

/// With a connection to a node that fails, and without any.
static STALLS: [Event; 2] = [stall(None), stall(Some(0))];

pub(super) const fn stall(peers: Option<u8>) -> Event {
    Event::induced(Fault::Stalled { syncing: false, peers, at_genesis: false })
}

/// A client of an upstream keeps its connection until one of the two processes ends. Any other uses all pods.
pub(super) fn follow(drill: &Drill, nodes: &mut [Node<'_>], at: Moment) {
    // No validator may attest to a block that is not verified.
    let serves = |node: &Node<'_>| {
        if node.quorum.is_some() { node.can_sign(at) } else { node.work(at) == Work::Works && !node.is_optimistic }
    };
    for client in 0..nodes.len() {
        let used = nodes[client].workload.and_then(|workload| drill.workloads[workload].uses.as_ref());
        let Some(used) = drill.workloads.iter().position(|workload| Some(&workload.name) == used) else {
            continue;
        };
        let open = || nodes.iter().filter(|node| node.workload == Some(used) && node.keeps_connections(at.now));
        let (connection, is_connected, is_served) = if drill.workloads[used].has_upstream() {
            let own = nodes[client].pod.as_ref().filter(|_| nodes[client].keeps_connections(at.now));
            let pair = |node: &Node<'_>| Some((own?.uid.clone(), node.pod.as_ref()?.uid.clone()));
            let kept = open().find(|node| pair(node).is_some() && pair(node) == nodes[client].connection);
            let upstream = kept.or_else(|| open().find(|node| is_upstream(node)));
            (upstream.and_then(pair), upstream.is_some(), upstream.is_some_and(serves))
        } else {
            (None, open().next().is_some(), open().any(serves))
        };
        let (node, stall) = (&mut nodes[client], &STALLS[usize::from(!is_connected)]);
        node.connection = connection;
        node.awaits_signer = !is_served && drill.workloads[used].role == mainstay_resources::policy::Role::Signer;
        if is_served {
            node.end_fault(FROM_UPSTREAM);
        } else if !node.has(&stall.fault) {
            node.begin_fault(FROM_UPSTREAM, stall, at);
        }
    }
}

/// Whether a client is connected to another node than a new connection would reach.
pub(super) fn is_outdated(nodes: &[Node<'_>], client: usize) -> bool {
    let Some((_, upstream)) = &nodes[client].connection else { return false };
    nodes.iter().any(|node| node.pod.as_ref().is_some_and(|pod| pod.uid == *upstream && !pod.is_upstream))
}

pub(super) fn lacks_upstream(node: &Node<'_>) -> bool {
    node.faults.iter().any(|active| active.index == FROM_UPSTREAM)
}

fn is_upstream(node: &Node<'_>) -> bool {
    node.pod.as_ref().is_some_and(|pod| pod.is_upstream)
}
