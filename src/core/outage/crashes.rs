//! Replicas that work, crash and work again. Each of their outages is too short for an alert.

use std::collections::BTreeMap;

use super::MINUTE;
use crate::{
    cause::{Case, has_not_recovered_from_exit},
    signal::Mono,
};

/// A replica keeps crashing if this many of its outages within [`WINDOW`] had a crash.
const REPEATED: usize = 3;
const WINDOW: u64 = 60 * MINUTE;
/// Its pod has recovered when it has worked for this long, so that its alert does not end and begin again with each crash.
pub(super) const RECOVERY: u64 = 30 * MINUTE;

/// For each replica, when the outages began in which its container ended.
#[derive(Clone, Debug, Default)]
pub(super) struct Crashes(BTreeMap<String, Vec<Mono>>);

impl Crashes {
    /// Notes a failure in the outage that began at `since`. Returns whether the replica keeps crashing.
    pub fn note(&mut self, replica: &str, since: Mono, case: &Case<'_>) -> bool {
        if !has_not_recovered_from_exit(case) {
            return false;
        }
        let outages = self.0.entry(replica.to_owned()).or_default();
        if outages.last() != Some(&since) {
            outages.push(since);
        }
        outages.len() >= REPEATED
    }

    pub fn forget_old(&mut self, now: Mono) {
        self.0.retain(|_, outages| {
            outages.retain(|since| now.since(*since) <= WINDOW);
            !outages.is_empty()
        });
    }
}
