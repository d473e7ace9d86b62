//! What protects keys and data: the replicas that have ever shown a signing key, and what a node has shown before it failed. A
//! declared role may be wrong, and `move` and `resync` decide when a node no longer answers.
//!
//! These have fields of their own in the status of a policy, which no limit of `status.state` shortens and every release reads. What
//! is missing there blocks the step.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use jiff::Timestamp;
use mainstay_resources::{
    Time,
    policy::{ExpectedDuty, ReplicaRecord, Role},
};

use super::{Fleet, Member, PolicyEntry};
use crate::{
    health::HealthState,
    pod::PodView,
    policy::{Key, Policy},
    replica::Replica,
    signal::{Now, Poll, Server, Signal, metrics::ATTESTATIONS},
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
            if has_started && target.is_healthy() && target.run.head.is_none() && !target.has_head(policy) {
                Arc::make_mut(target).run.worked_at = Some(now.mono);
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

    /// For the status of a policy.
    pub fn list_expected_duties(&self, policy: &Key) -> Vec<ExpectedDuty> {
        self.policies.get(policy).map_or_default(|entry| entry.expected_duties.list())
    }
}

impl<'a> Member<'a> {
    /// `None` if no process has had an answer of it.
    pub(crate) fn find_record(self) -> Option<&'a ReplicaRecord> {
        self.scope.entry.records.get(&self.pod.name)
    }

    /// When it last worked, by that record.
    pub(crate) fn find_recorded_work(self) -> Option<Server> {
        self.find_record()?.worked_at.as_ref().map(Server::of)
    }

    pub(crate) fn has_signed(self) -> bool {
        self.scope.fleet.has_signed(&Key::of(self.policy()), &self.pod)
    }

    /// Why it is unknown whether it signs, for the steps in which no init container looks at its volume.
    pub(crate) fn find_signing_doubt(self) -> Option<String> {
        let has_answered = if is_recorded(self.policy(), &self.pod) {
            self.find_record().is_some()
        } else {
            self.scope.any_answered()
        };
        let why = match self.pod.details.resync_report.as_ref().filter(|report| report.methods.is_some()) {
            Some(report) => report.doubt.as_deref()?,
            None if has_answered || self.policy().without_keys => return None,
            None => "Mainstay has never had an answer from it",
        };
        Some(format!("it is unknown whether it signs ({why}): repair it yourself, and keep any signing state"))
    }
}

/// What stands for more signers than [`MOST`].
const ALL: &str = "*";

/// The pods of a Deployment take each other's places, so they count together.
fn name_of(pod: &PodView) -> Cow<'_, str> {
    pod.workload().filter(|_| !pod.has_ordinal()).unwrap_or(Cow::Borrowed(&pod.name))
}

/// A validator that is jailed has no voting power, and still has its key.
pub(super) fn shows_key(poll: &Poll) -> bool {
    poll.reported.address.is_some() && poll.whole(Signal::Signing).is_some()
        || [Signal::Signing, Signal::Jailed, Signal::MissedBlocks, ATTESTATIONS]
            .into_iter()
            .any(|signal| poll.whole(signal).is_some_and(|value| value > 0))
}

impl Fleet {
    /// Notes it under every policy that selects the pod, so that it outlasts each of them.
    pub(super) fn note_signer(&mut self, uid: &str) {
        for key in self.selecting.get(uid).into_iter().flatten() {
            let Some(entry) = self.policies.get_mut(key) else { continue };
            if let Some(name) = entry.targets.get(uid).map(|target| name_of(&target.pod))
                && !entry.signers.contains(&*name)
            {
                entry.signers.insert(name.into_owned());
            }
        }
    }

    /// Notes the pods that sign according to their manifest, a policy's role, or the members of failover groups by namespace
    /// and pod.
    pub fn note_declared_signers(&mut self, members: &BTreeSet<Key>) {
        self.group_members.clone_from(members);
        let mut found = Vec::new();
        for entry in self.policies.values() {
            let signs = matches!(entry.policy.role, Role::Validator | Role::Signer);
            let is_member = |pod: &PodView| !members.is_empty() && members.contains(&pod.key());
            let pods = entry.targets.values().map(|target| &target.pod);
            let signers = pods.filter(|pod| signs || pod.details.shows_keys || is_member(pod));
            found.extend(signers.map(|pod| pod.uid.clone()));
        }
        for uid in found {
            self.note_signer(&uid);
        }
    }

    /// Takes over what the status of a policy has from earlier processes.
    pub(crate) fn restore_signers(&mut self, policy: &Key, names: &[String]) {
        if let Some(entry) = self.policies.get_mut(policy) {
            let new: Vec<_> = names.iter().filter(|name| !entry.signers.contains(*name)).cloned().collect();
            entry.signers.extend(new);
        }
    }

    /// For the status of a policy.
    pub fn list_signers(&self, policy: &Key) -> Vec<String> {
        match self.policies.get(policy).map(|entry| &entry.signers) {
            Some(signers) if signers.len() > MOST || signers.contains(ALL) => vec![ALL.into()],
            signers => signers.into_iter().flatten().cloned().collect(),
        }
    }

    pub fn has_signed(&self, policy: &Key, pod: &PodView) -> bool {
        let name = name_of(pod);
        let mut here = self.in_namespace(&policy.namespace);
        pod.details.shows_keys
            || here.any(|(key, of)| of.signers.contains(&*name) || (key == policy && of.signers.contains(ALL)))
    }

    /// The same, as far as this policy has seen it.
    pub(crate) fn has_signed_under(&self, policy: &Key, pod: &PodView) -> bool {
        let signers = self.policies.get(policy).map(|entry| &entry.signers).filter(|signers| !signers.is_empty());
        signers.is_some_and(|signers| signers.contains(&*name_of(pod)) || signers.contains(ALL))
    }

    /// Whether a claim is that of such a replica. A `StatefulSet` ends the name of a claim with that of its pod.
    pub(crate) fn is_claim_of_signer(&self, namespace: &str, claim: &str) -> bool {
        self.in_namespace(namespace).any(|(key, entry)| {
            let mounts = |pod: &PodView| pod.details.claims.iter().any(|(_, name)| name == claim);
            entry.signers.iter().any(|name| claim.strip_suffix(name).is_some_and(|rest| rest.ends_with('-')))
                || entry.targets.values().any(|of| mounts(&of.pod) && self.has_signed(key, &of.pod))
        })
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
