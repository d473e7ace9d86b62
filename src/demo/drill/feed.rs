//! PURE. The feed that the policy of an oracle names. An update is due at time 0, and then a heartbeat after the last.

use mainstay_resources::{Duration, policy::Role};

use super::{
    MINUTE, SECOND,
    format::{Drill, Workload},
    node::{Moment, Node, Work},
};

/// An update that is due needs a round among the oracles, and a block.
const LANDS_WITHIN: u64 = 2 * MINUTE;

pub(super) struct Feed {
    pub contract: String,
    workload: usize,
    heartbeat: u64,
    due_at: u64,
}

pub(super) fn find_feeds(drill: &Drill, zero: u64) -> Vec<Feed> {
    let feed = |(workload, oracle): (usize, &Workload)| {
        let feed = oracle.policy.get("telemetry")?.as_array()?.iter().find_map(|source| source.get("feed"))?;
        let heartbeat = feed["heartbeat"].as_str()?.parse::<Duration>().ok()?.as_millis();
        Some(Feed { contract: feed["contract"].as_str()?.to_owned(), workload, heartbeat, due_at: zero })
    };
    drill.workloads.iter().enumerate().filter(|(_, of)| of.role == Role::Oracle).filter_map(feed).collect()
}

impl Feed {
    /// Any pod that works publishes an update that is due.
    pub fn advance(&mut self, nodes: &mut [Node<'_>], at: Moment) {
        let workload = Some(self.workload);
        if at.now >= self.due_at && nodes.iter().any(|of| of.workload == workload && of.work(at) == Work::Works) {
            self.due_at = at.now + self.heartbeat;
        }
        for node in nodes.iter_mut().filter(|node| node.workload == workload) {
            node.feed_is_late_at = self.due_at + LANDS_WITHIN;
        }
    }

    /// In Unix seconds.
    pub fn updated_at(&self, at: Moment) -> i64 {
        at.wall.as_second().saturating_sub_unsigned((at.now + self.heartbeat).saturating_sub(self.due_at) / SECOND)
    }
}
