//! PURE. What Kubernetes does without Mainstay: an HTTP liveness probe on the node's port, with the default times.
//!
//! It is generous in one way: a start may take any time, as with a startup probe.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{SECOND, fleet::Fleet, node::Moment};

const PERIOD: u64 = 10 * SECOND;
const FAILURE_THRESHOLD: u8 = 3;
const GRACE_PERIOD: u64 = 30 * SECOND;

pub(super) struct DefaultProbes {
    /// In a row, by node.
    failures: BTreeMap<usize, u8>,
    /// When the kubelet has sent SIGTERM, by node.
    terminated_at: BTreeMap<usize, u64>,
    random: fastrand::Rng,
}

/// As a container has it.
pub(super) fn describe_probe(port: &Value) -> Value {
    json!({"httpGet": {"port": port}, "periodSeconds": PERIOD / SECOND, "failureThreshold": FAILURE_THRESHOLD})
}

impl DefaultProbes {
    pub fn new(seed: u64) -> Self {
        Self { failures: BTreeMap::new(), terminated_at: BTreeMap::new(), random: fastrand::Rng::with_seed(seed) }
    }

    pub fn advance(&mut self, fleet: &mut Fleet<'_>, at: Moment) {
        for index in (0..fleet.nodes.len()).filter(|_| at.now.is_multiple_of(PERIOD)) {
            let failures = self.failures.entry(index).or_default();
            let fails = self.random.u8(..100) < fleet.nodes[index].failing_probe_percent(at.now);
            *failures = if fails { *failures + 1 } else { 0 };
            if *failures == FAILURE_THRESHOLD {
                self.terminated_at.entry(index).or_insert(at.now);
            }
        }
        self.terminated_at.retain(|index, since| {
            let runs_on = fleet.nodes[*index].is_hung(at.now) && at.now - *since < GRACE_PERIOD;
            if !runs_on {
                self.failures.remove(index);
                fleet.nodes[*index].kill(at);
                fleet.note_restart(*index, at.now);
            }
            runs_on
        });
    }
}
