//! What a process takes over from the status that the one before it wrote, so that no wait begins again with each leader.

use mainstay_resources::policy::NodeHealthPolicyStatus;

use super::Fleet;
use crate::{
    cause::Cause,
    policy::Key,
    signal::{Now, Server, Signal, Wall},
    work::RECOVERY,
};

impl Fleet {
    /// Call it after each sync.
    pub fn resume_policy(&mut self, key: &Key, status: &NodeHealthPolicyStatus, now: Now) {
        self.restore_signers(key, &status.signers);
        self.update_records(key, &status.replicas, now);
        let Some(entry) = self.policies.get_mut(key) else { return };
        entry.expected_duties.restore(&status.expected_duties);
        entry.former_releases.restore(&status.former_images, now);
        for listed in &status.targets {
            let Some(target) = entry.targets.values_mut().find(|target| target.pod.name == listed.pod) else {
                continue;
            };
            let is_same_run = listed.since.as_ref().is_some_and(|since| {
                target.pod.running_since.is_some_and(|at| at <= Server(since.0.as_millisecond()))
            });
            if listed.cause == Cause::Key.name() && is_same_run {
                target.inherited_refusal.get_or_insert_with(|| listed.cause_message.clone());
            }
            if listed.stopped_sequencer {
                target.state.work.sequencing.is_active.get_or_insert(false);
            }
            let Some(lost) = &listed.lost_time else { continue };
            let (until, lost) = (lost.until.0, u64::try_from(lost.seconds).unwrap_or(0) * 1_000);
            let until = Wall(until.as_millisecond());
            let is_same_process = target.pod.running_since.is_some_and(|at| at.plus(lost) <= Server(until.0));
            let is_recent = now.wall.0.abs_diff(until.0) < RECOVERY;
            // A process that has watched the pod beside the leader has its own record.
            if is_same_process && is_recent && until.0 + 1_000 < now.wall_of(target.first_seen).0 {
                target.state.work.record.inherit(lost);
            }
        }
        // Where signatures are judged, a stall may be one of signing, which says nothing about the chain.
        let judges_signatures = entry.policy.rules.iter().any(|rule| rule.signal == Signal::LastSignedAge);
        if status.outages.iter().any(|outage| outage.cause == Cause::Stalled.name())
            && (entry.policy.serves_clients() || (entry.policy.votes() && !judges_signatures))
            && let Some(network) = self.networks.get_mut(&entry.policy.network)
        {
            network.chain.resume_stall_of_a_node();
        }
    }
}
