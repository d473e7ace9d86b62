//! PURE. What Kubernetes does without Mainstay: an HTTP liveness probe on the node's port, with the default times.
//!
//! It is generous: a start may take any time, as with a startup probe, and no grace period is waited for.

use std::collections::BTreeMap;

use super::{SECOND, fleet::Fleet, node::Moment};

const PERIOD: u64 = 10 * SECOND;
const FAILURE_THRESHOLD: u8 = 3;

pub(super) struct DefaultProbes {
    /// In a row, by node.
    failures: BTreeMap<usize, u8>,
    random: fastrand::Rng,
}

impl DefaultProbes {
    pub fn new(seed: u64) -> Self {
        Self { failures: BTreeMap::new(), random: fastrand::Rng::with_seed(seed) }
    }

    pub fn advance(&mut self, fleet: &mut Fleet<'_>, at: Moment) {
        for index in (0..fleet.nodes.len()).filter(|_| at.now.is_multiple_of(PERIOD)) {
            let (node, failures) = (&mut fleet.nodes[index], self.failures.entry(index).or_default());
            *failures = if self.random.u8(..100) < node.failing_probe_percent(at.now) { *failures + 1 } else { 0 };
            if *failures == FAILURE_THRESHOLD {
                *failures = 0;
                node.kill(at);
                fleet.note_restart(index, at.now);
            }
        }
    }
}
