//! PURE. The pods of a workload that `uses` another stand still while what they are connected to does not work.

use mainstay_resources::policy::Role;

use super::{
    fault::Fault,
    format::{Drill, Event},
    node::{Moment, Node, Work},
};

/// The index of the fault that a client has from its upstream, which no event of a drill has.
const FROM_UPSTREAM: usize = usize::MAX;

/// As long as Hermes 1.10.4 took (milliseconds).
const RECONNECTS_AFTER: u64 = 75_000;
/// With a connection to a node that fails, and without any.
static STALLS: [Event; 2] = [stall(None), stall(Some(0))];

pub(super) const fn stall(peers: Option<u8>) -> Event {
    Event::induced(Fault::Stalled { syncing: false, peers, at_genesis: false })
}

/// A client of an upstream keeps its connection until one of the two processes ends. Any other uses all pods.
pub(super) fn follow(drill: &Drill, nodes: &mut [Node<'_>], at: Moment) {
    // No validator may attest to a block that is not verified.
    let serves = |node: &Node<'_>| {
        if node.symptoms.quorum.is_some() {
            node.can_sign(at)
        } else {
            node.work(at) == Work::Works && !node.symptoms.is_optimistic
        }
    };
    for client in 0..nodes.len() {
        let used = nodes[client].spec.and_then(|workload| workload.uses.as_ref());
        let Some(used) = drill.workloads.iter().position(|workload| Some(&workload.name) == used) else {
            continue;
        };
        let open = || nodes.iter().filter(|node| node.workload == Some(used) && node.keeps_connections(at.now));
        let reconnects_at = find_reconnection(nodes, client, at.now);
        let (connection, is_connected, is_served) = if reconnects_at.is_some_and(|end| at.now < end) {
            (nodes[client].connection.clone(), false, false)
        } else if drill.workloads[used].has_upstream() {
            let own = nodes[client].pod.as_ref().filter(|_| nodes[client].keeps_connections(at.now));
            let pair = |node: &Node<'_>| Some((own?.uid.clone(), node.pod.as_ref()?.uid.clone()));
            let kept = open().find(|node| pair(node).is_some() && pair(node) == nodes[client].connection);
            let upstream = kept.or_else(|| open().find(|node| node.is_upstream()));
            (upstream.and_then(pair), upstream.is_some(), upstream.is_some_and(serves))
        } else {
            (None, open().next().is_some(), open().any(serves))
        };
        let has_lost_upstream = has_lost_upstream(nodes, client);
        let (node, stall) = (&mut nodes[client], &STALLS[usize::from(!is_connected)]);
        (node.connection, node.reconnects_at) = (connection, reconnects_at.filter(|end| at.now < *end));
        node.has_lost_upstream = has_lost_upstream;
        node.symptoms.awaits_signer = !is_served && drill.workloads[used].role == Role::Signer;
        if is_served {
            node.end_fault(FROM_UPSTREAM);
        } else if !node.has(&stall.fault) {
            node.begin_fault(FROM_UPSTREAM, stall, false, at);
        }
    }
}

/// Whether it is a relayer whose last connection led to a pod that is deleted.
pub(super) fn has_lost_upstream(nodes: &[Node<'_>], client: usize) -> bool {
    let node = &nodes[client];
    let Some((_, upstream)) = &node.connection else { return node.has_lost_upstream };
    node.has_role(Role::Relayer)
        && nodes.iter().filter_map(|node| node.pod.as_ref()).all(|pod| pod.uid != *upstream || pod.is_deleted)
}

/// When a relayer, whose own pod still runs, finds another node after the deletion of the one that it was connected to.
fn find_reconnection(nodes: &[Node<'_>], client: usize, now: u64) -> Option<u64> {
    let (node, (own, upstream)) = (&nodes[client], nodes[client].connection.as_ref()?);
    let is_there = |other: &Node<'_>| {
        other.has_pod(upstream)
            && (other.pod.as_ref().is_some_and(|pod| !pod.is_deleted) || other.keeps_connections(now))
    };
    (node.keeps_connections(now)
        && node.has_pod(own)
        && node.has_role(Role::Relayer)
        && !nodes.iter().any(is_there))
    .then(|| node.reconnects_at.unwrap_or(now + RECONNECTS_AFTER))
}

/// Whether a client is connected to another node than a new connection would reach.
pub(super) fn is_outdated(nodes: &[Node<'_>], client: usize) -> bool {
    let Some((_, upstream)) = &nodes[client].connection else { return false };
    nodes[client].reconnects_at.is_some() || nodes.iter().any(|node| node.has_pod(upstream) && !node.is_upstream())
}

pub(super) fn lacks_upstream(node: &Node<'_>) -> bool {
    node.has_event(FROM_UPSTREAM)
}
