//! Gives each outage the id of its incident. It never changes, because steps and alerts carry it.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

use super::{Outages, review::Other};
use crate::{
    encoding::to_lower_hex,
    policy::Policy,
    signal::{Mono, Now},
};

/// Replicas of a policy that stop within this time (milliseconds) are one incident.
pub const TOGETHER: u64 = 120_000;

/// Eight hexadecimal digits.
pub fn make_id(uid: &str, subject: &str, second: i64) -> String {
    to_lower_hex(&Sha256::digest(format!("{uid}/{subject}/{second}"))[..4])
}

impl Outages {
    pub(super) fn assign_ids(&mut self, policy: &Policy, others: &[Other<'_>], now: Now) {
        let mut starts = BTreeMap::<String, Mono>::new();
        for (_, outage) in self.all().filter(|(_, outage)| !outage.incident.is_empty() && !outage.recovers()) {
            let start = starts.entry(outage.incident.clone()).or_insert(outage.since);
            *start = outage.since.min(*start);
        }
        for outage in self.all_mut().filter(|outage| outage.incident.is_empty()) {
            let of_pod =
                others.iter().find(|other| other.outage.pod == outage.pod).map(|other| &other.outage.incident);
            let of_sibling =
                starts.iter().find(|(_, start)| start.0.abs_diff(outage.since.0) <= TOGETHER).map(|(id, _)| id);
            let new = || make_id(&policy.id.uid, &outage.pod, now.wall_of(outage.since).0 / 1000);
            outage.incident = of_pod.or(of_sibling).cloned().unwrap_or_else(new);
            starts.entry(outage.incident.clone()).or_insert(outage.since);
        }
    }
}
