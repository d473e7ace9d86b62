//! PURE. What the fault of a beacon node does to its execution client, and the reverse.
//!
//! As Lighthouse does it: without answers of the Engine API it imports nothing and reports `el_offline`, and while the
//! execution client is only behind it goes on optimistically (lighthouse issue 3032, beacon-APIs pull request 290).

use super::{
    connections::stall,
    fault::Fault,
    format::Event,
    node::{Moment, Node},
};

/// The indexes of the faults that a node has from its partner, which no event of a drill has.
const NO_BLOCKS: usize = usize::MAX - 1;
const NO_ENGINE: usize = usize::MAX - 2;

static STALL: Event = stall(None);
static OFFLINE: Event = Event::induced(Fault::Unready {});

/// The newest blocks of an op-geth that was killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LostBlocks {
    /// It does not execute them again.
    KeptWithoutState,
    /// An op-node that starts sends them again.
    Dropped,
}

/// Indexes of nodes.
#[derive(Clone, Copy)]
pub(super) struct Pair {
    pub beacon: usize,
    pub execution: usize,
    pub shares_pod: bool,
}

pub(super) fn find_pairs(nodes: &[Node<'_>]) -> Vec<Pair> {
    let pair = |(execution, node): (usize, &Node<'_>)| {
        let workload = node.spec?;
        let name = node.name.replacen(&workload.name, workload.execution_of.as_ref()?, 1);
        let beacon = nodes.iter().position(|node| node.name == name)?;
        Some(Pair { beacon, execution, shares_pod: workload.same_pod })
    };
    nodes.iter().enumerate().filter_map(pair).collect()
}

impl Pair {
    /// Only their own faults count, or the two would keep each other standing for ever.
    pub fn follow(self, nodes: &mut [Node<'_>], at: Moment) {
        let (beacon, execution) = (&nodes[self.beacon], &nodes[self.execution]);
        let (is_offline, is_behind) = (!execution.answers(at.now), has_own_lag(execution));
        let sends_blocks = execution.lost_blocks.is_none()
            && beacon.answers(at.now)
            && !has_own_lag(beacon)
            && !own_faults(beacon).any(|fault| *fault == Fault::Unready {});
        let stands = (is_offline || execution.lost_blocks.is_some()) && !has_own_lag(beacon);
        nodes[self.beacon].symptoms.is_optimistic = is_behind;
        nodes[self.beacon].induce(NO_ENGINE, is_offline.then_some(&OFFLINE), at);
        nodes[self.beacon].induce(NO_BLOCKS, stands.then_some(&STALL), at);
        nodes[self.execution].induce(NO_BLOCKS, (!sends_blocks && !is_behind).then_some(&STALL), at);
    }
}

/// Whether a node has faults, and all of them from its partner.
pub(super) fn only_suffers(node: &Node<'_>) -> bool {
    !node.faults.is_empty() && own_faults(node).next().is_none()
}

fn own_faults<'a>(node: &Node<'a>) -> impl Iterator<Item = &'a Fault> {
    node.faults.iter().filter(|of| ![NO_BLOCKS, NO_ENGINE].contains(&of.index)).map(|of| &of.event.fault)
}

pub(super) fn has_own_stall(node: &Node<'_>) -> bool {
    own_faults(node).any(|fault| matches!(fault, Fault::Stalled { .. }))
}

fn has_own_lag(node: &Node<'_>) -> bool {
    own_faults(node).any(|fault| {
        matches!(
            fault,
            Fault::Stalled { .. } | Fault::Lagging { .. } | Fault::Syncing { .. } | Fault::WrongState {}
        )
    })
}
