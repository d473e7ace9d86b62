//! PURE. The state of the chain as a whole: the reference head according to a quorum, whether the chain has stalled, and
//! when other probes on the network last succeeded.
//!
//! **Each namespace counts by itself.** Own nodes are those of one namespace; the references are the same for all.
//!
//! **The reference head** is the lower median of fresh, chain-verified votes: sorted from high to low, the one at index n/2.
//! Each reference has one vote; own nodes have one vote per policy, the lower median of that policy's fresh targets without
//! the subject. With three or more fresh references, own nodes do not vote: otherwise a fault of the whole fleet would look
//! like a stalled chain. A node that several policies select votes for one of them only.
//!
//! With three or more votes, a single faulty one, frozen or far ahead, has no effect. With two, the lower one counts: a
//! frozen vote can hide a lag, and Mainstay then does nothing. A single vote cannot be cross-checked and is only good for
//! measuring lag. [`ReferenceHead::of`] is the number of votes.
//!
//! **Blocks carry times.** One recent block outranks any number of votes for an old head, if its node has the same hash as
//! they have at a common height. Without that comparison it may be on a fork, and the old votes prove no health.
//! A head that stands while another goes on is old too. Where nodes report no times, as on Substrate, one that rises is recent.
//!
//! **Where blocks come at random or on demand**, their age says nothing. There a head outranks lower ones once it is 30 s old.
//!
//! **Peers** take the place of the reference head for nodes that serve clients, while no voter rises and they claim a higher one.

mod block_time;
mod blocks;
mod namespaces;
mod network;
mod old_head;
mod peer_claim;
mod quorum;
mod reachability;
mod record;
mod tally;
#[cfg(test)]
mod tests;
mod upgrade;
mod vote;

pub use crate::signal::DOUBT_AFTER;
pub use blocks::{Comparison, Split};
pub use namespaces::Chain;
pub use network::{Motion, NamespaceChain};
pub use quorum::lower_median;
pub use vote::Seen;

use std::sync::Arc;

use crate::signal::{Mono, Upgrade};

/// Among this many nodes, no single vote moves the network's head, and work for all of them after each poll would be too much.
pub const MANY_NODES: usize = 40;

/// Whether a head has moved further within `elapsed` than new blocks explain: by more than those of a chain ten times as fast
/// as `block_time`, plus 20. Both are milliseconds.
pub fn is_jump(blocks: u64, elapsed: u64, block_time: u64) -> bool {
    blocks > (elapsed.saturating_mul(10) / block_time.max(1)).saturating_add(20)
}

/// An own node as a voter.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Voter {
    /// The first bytes of `target`. They decide most comparisons without reading a string: every poll looks a voter up.
    prefix: u64,
    /// Uid of the pod.
    target: Arc<str>,
    /// Uid of the policy among whose nodes it votes.
    pub policy: Arc<str>,
    namespace: Arc<str>,
}

impl Voter {
    pub fn new(policy: impl Into<Arc<str>>, target: &str) -> Self {
        let prefix = u64::from_be_bytes(std::array::from_fn(|at| target.as_bytes().get(at).copied().unwrap_or(0)));
        Self { prefix, target: target.into(), policy: policy.into(), namespace: Arc::default() }
    }

    #[must_use]
    pub fn in_namespace(self, namespace: Arc<str>) -> Self {
        Self { namespace, ..self }
    }
}

/// The node that reported a block.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Who {
    /// A reference, by name.
    Reference(String),
    /// An own node.
    Own(Voter),
}

/// What the health rules of a target need to know about the rest of its network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "each answers the question of another rule or guard")]
pub struct NetworkView {
    /// The network's head according to the other voters; `None` if there are none.
    pub reference: Option<ReferenceHead>,
    /// Whether the chain has stalled according to own nodes alone, which may as well share a fault.
    pub stands_unconfirmed: bool,
    /// Whether the target's own newest block is recent, so that it needs no other voter to show that it keeps up.
    pub has_fresh_head: bool,
    /// When another probe on this network last succeeded: evidence that a missing answer is not a fault of Mainstay's own
    /// network.
    pub witness_at: Option<Mono>,
    /// For how long that success counts as evidence (milliseconds): two of the probe's intervals.
    pub witness_within: u64,
    /// How its newest comparable block compares with the others'.
    pub block: Option<Comparison>,
    /// How its application state compares with the hash in the others' next header.
    pub state: Option<Comparison>,
    /// The chain's planned upgrade: as reported by the target itself, else by most voters.
    pub upgrade: Option<Upgrade>,
    /// Voters disagree about the chain, and no majority shows which side is right.
    pub split: bool,
    /// Own nodes are on several sides of that split.
    pub may_be_forked: bool,
    /// The Unix time of the last fork that any voter has scheduled; 0 if none. The first upgraded client is a minority.
    pub fork: u64,
    /// In milliseconds.
    pub block_time: u64,
    /// Whether blocks come at random or on demand.
    pub is_irregular: bool,
}

/// The network's head according to a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ReferenceHead {
    pub height: u64,
    /// When the quorum was last seen to reach a new height; `Mono(0)`: not since this process started.
    pub risen_at: Mono,
    /// Votes that have reached the height.
    pub agree: u32,
    pub of: u32,
}

impl ReferenceHead {
    /// When it last rose, if that was seen.
    pub fn rise(&self) -> Option<Mono> {
        Some(self.risen_at).filter(|at| *at > Mono(0))
    }
}

impl NetworkView {
    /// Whether another probe on the network succeeded around the time at which a request was sent.
    pub fn witnessed(&self, asked_at: Mono) -> bool {
        self.witness_at.is_some_and(|witness_at| witness_at.plus(self.witness_within) >= asked_at)
    }
}
