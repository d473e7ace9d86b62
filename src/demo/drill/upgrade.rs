//! PURE. An upgrade of a Cosmos SDK chain: its plan, its halt, and what it does to nodes with the first release.

use mainstay_resources::Duration;

use super::{
    MINUTE,
    fault::PlannedUpgrade,
    node::{Moment, Node},
};
use crate::chain::UPGRADE;

/// The image with which every pod begins, and the only one that does not know the upgrade.
pub(super) const FIRST_IMAGE: &str = "simulated:1.0";
/// For how long a drill goes on after the chain has.
const AFTERMATH: u64 = 4 * MINUTE;

#[derive(Clone, Debug)]
pub(super) struct ChainUpgrade {
    height: u64,
    halt: u64,
    cancelled_at: Option<u64>,
    /// When the chain reached the height.
    reached_at: Option<u64>,
    now: u64,
}

impl ChainUpgrade {
    pub fn plan(planned: &PlannedUpgrade, at: Moment) -> Self {
        Self {
            height: at.tip + planned.r#in.as_millis().div_ceil(at.block_time),
            halt: planned.halt.as_millis(),
            cancelled_at: planned.cancelled_after.map(|after| at.now + Duration::as_millis(after)),
            reached_at: None,
            now: at.now,
        }
    }

    fn is_cancelled(&self) -> bool {
        self.cancelled_at.is_some_and(|at| self.now >= at)
    }

    pub fn halts_the_chain(&self) -> bool {
        self.reached_at.is_some_and(|at| self.now < at + self.halt)
    }

    pub fn is_over(&self) -> bool {
        let ended_at = self.reached_at.map(|at| at + self.halt).or(self.cancelled_at);
        ended_at.is_some_and(|at| self.now >= at + AFTERMATH)
    }

    /// The height of the plan that the chain's state has now.
    pub fn planned_height(&self) -> Option<u64> {
        let is_ahead = self.reached_at.is_none() || self.halts_the_chain();
        (is_ahead && !self.is_cancelled()).then_some(self.height)
    }

    /// Returns whether the chain has reached the height in this step.
    pub fn advance(&mut self, nodes: &mut [Node<'_>], at: Moment) -> bool {
        self.now = at.now;
        for node in nodes.iter_mut().filter(|node| node.workload.is_some()) {
            // On data that have passed the upgrade, the first release fails at its next block.
            let stops_at = node.stops_at.unwrap_or(self.height.max(node.height()));
            node.stops_at = (node.image == FIRST_IMAGE && !self.is_cancelled()).then_some(stops_at);
        }
        let arrives = self.reached_at.is_none() && !self.is_cancelled() && at.tip >= self.height;
        self.reached_at = self.reached_at.or(arrives.then_some(at.now));
        arrives
    }

    /// Whether the new release would panic on this node, because the first has not halted there.
    pub fn is_ahead_of(&self, node: &Node<'_>) -> bool {
        node.height() < self.height
    }

    pub fn log_of(&self, node: &Node<'_>) -> Option<String> {
        Some(if node.stops_at.filter(|_| node.has_stopped())? == self.height {
            format!("ERR UPGRADE \"{UPGRADE}\" NEEDED at height: {}: ", self.height)
        } else {
            format!("ERR wrong app version 0, upgrade handler is missing for {UPGRADE} upgrade plan")
        })
    }
}
