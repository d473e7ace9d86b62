//! What a node has shown before it failed: `move` and `resync` decide when it no longer answers. The status of its policy
//! carries that to the next process, and what is missing there blocks the step.

use jiff::Timestamp;
use mainstay_resources::{Time, policy::ReplicaRecord};

use super::{Fleet, PolicyEntry, Replica};
use crate::{
    health::HealthState,
    pod::PodView,
    policy::{Key, Policy},
    signal::{Now, Poll, Server},
};

/// In the status of a policy.
const MOST: usize = 256;
/// A node without a head works if it is healthy this long after its start (milliseconds).
const STARTED_AFTER: u64 = 60_000;

/// Only these can be resynced, and keep their names.
fn is_recorded(policy: &Policy, pod: &PodView) -> bool {
    (policy.serves_clients() || policy.escalation.resync.is_some()) && pod.has_ordinal()
}

/// Another process may have seen more, or less.
fn merge(own: &mut ReplicaRecord, stored: &ReplicaRecord, now: Server) {
    let is_of_a_wrong_clock =
        stored.worked_at.as_ref().is_some_and(|at| Server(at.0.as_millisecond()).is_of_the_future(now));
    if stored.worked_at > own.worked_at && !is_of_a_wrong_clock {
        own.clone_from(stored);
    } else if stored.worked_at == own.worked_at {
        own.failed |= stored.failed;
    }
    own.has_first_block = own.has_first_block.or(stored.has_first_block);
}

fn update(record: &mut ReplicaRecord, policy: &Policy, target: &Replica, now: Now) {
    let Replica { pod, run, .. } = target;
    let worked_at = run.worked_at.and_then(|at| {
        let at = now.server.0.saturating_sub_unsigned(now.mono.since(at));
        Timestamp::from_second(at / 1_000).ok().map(Time)
    });
    if worked_at > record.worked_at {
        record.image = policy.node_container(pod).map(|container| container.running_image.clone());
        (record.worked_at, record.revision, record.failed) = (worked_at, pod.revision().map(Into::into), false);
    }
    // A damaged store may report anything, so only a node that works can cease to be an archive.
    record.has_first_block = if run.has_worked() {
        run.has_first_block.or(record.has_first_block)
    } else {
        run.has_first_block.max(record.has_first_block)
    };
    let fails = target.health.kind == HealthState::Unhealthy || pod.waiting_reason == "CrashLoopBackOff";
    record.failed |= fails && !pod.terminating && pod.revision() == record.revision.as_deref();
}

impl Fleet {
    /// Brings the records of a policy up to date with those in its status, and with what its targets have shown.
    pub fn update_records(&mut self, policy: &Key, stored: &[ReplicaRecord], now: Now) {
        let Some(PolicyEntry { policy, targets, records, .. }) = self.policies.get_mut(policy) else { return };
        let new = |name: &String| ReplicaRecord { name: name.clone(), ..ReplicaRecord::default() };
        for stored in stored {
            merge(records.entry(stored.name.clone()).or_insert_with_key(new), stored, now.server);
        }
        for target in targets.values_mut() {
            let has_started = target.run.started_at.is_some_and(|at| now.server.since(at) >= STARTED_AFTER);
            let is_healthy = target.health.kind == HealthState::Healthy;
            if has_started && is_healthy && target.run.head.is_none() && !target.has_head(policy) {
                target.run.worked_at = Some(now.mono);
            }
            let (pod, run) = (&target.pod, &target.run);
            if let Some(record) = records.get_mut(&pod.name) {
                update(record, policy, target, now);
            } else if (run.has_answered || run.has_worked()) && is_recorded(policy, pod) {
                update(records.entry(pod.name.clone()).or_insert_with_key(new), policy, target, now);
            }
        }
        // The volume of a replica outlasts its pod, so its record goes only to bound the memory.
        if records.len() > targets.len() + 2 * MOST {
            let present = targets.values().filter_map(|target| records.remove_entry(&target.pod.name));
            *records = present.collect();
        }
    }

    /// For the status of a policy. One without `move` and `resync` may get them once a node has failed.
    pub fn list_records(&self, policy: &Key) -> Vec<ReplicaRecord> {
        let Some(PolicyEntry { policy, records, .. }) = self.policies.get(policy) else { return Vec::new() };
        let needs_all = policy.escalation.resync.is_some() || policy.escalation.r#move.is_some();
        let failed = records.values().filter(|record| record.failed);
        failed.chain(records.values().filter(|record| needs_all && !record.failed)).take(MOST).cloned().collect()
    }

    /// `None` if no process has had an answer of the replica.
    pub(crate) fn find_record(&self, policy: &Policy, pod: &PodView) -> Option<&ReplicaRecord> {
        self.policies.get(&Key::of(policy))?.records.get(&pod.name)
    }

    /// Why it is unknown whether a replica signs, for the steps in which no init container looks at its volume.
    pub(crate) fn find_signing_doubt(&self, policy: &Policy, pod: &PodView) -> Option<String> {
        let report = pod.details.resync_report.as_ref().filter(|report| report.methods.is_some());
        let has_answered = if is_recorded(policy, pod) {
            self.find_record(policy, pod).is_some()
        } else {
            self.any_answered(&Key::of(policy))
        };
        let why = match report {
            Some(report) => report.doubt.as_deref()?,
            None if has_answered || policy.without_keys => return None,
            None => "Mainstay has never had an answer from it",
        };
        Some(format!("it is unknown whether it signs ({why}): repair it yourself, and keep any signing state"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_record_counts_unless_it_is_of_the_future() {
        let at = |second| ReplicaRecord {
            worked_at: Timestamp::from_second(second).ok().map(Time),
            ..ReplicaRecord::default()
        };
        for (stored, kept) in [(10, 20), (30, 30), (900_000, 20)] {
            let mut own = at(20);
            merge(&mut own, &at(stored), Server(40_000));
            assert_eq!(own, at(kept));
        }
    }
}
