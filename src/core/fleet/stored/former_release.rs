//! Reads as a history what releases up to 0.3.0 kept in the status of a policy.

use mainstay_resources::policy::{
    NodeHealthPolicyStatus, PolicyHistory, StoredKey, StoredLosses, StoredPod, StoredReplica, TargetStatus,
};

use crate::{
    cause::Cause,
    fleet::{PolicyEntry, TargetEntry, slot_of},
    signal::Server,
    work::{Loss, Proof},
};

/// `None` if no process has written the status.
pub(super) fn read(entry: &PolicyEntry, status: &NodeHealthPolicyStatus) -> Option<PolicyHistory> {
    let changes = status.conditions.iter().map(|condition| &condition.last_transition_time);
    let observations = status.targets.iter().filter_map(|target| Some(&target.lost_time.as_ref()?.until));
    let written_at = Server(changes.chain(observations).max()?.0.as_millisecond());
    let replicas = entry.targets.values().filter_map(|target| {
        let replica = slot_of(&target.pod).into_owned();
        let address = entry.expected_duties.key_of(&replica).filter(|key| !key.is_empty());
        let key = address
            .filter(|_| !entry.expected_duties.are_lost(&replica))
            .map(|address| StoredKey { address: address.into(), ..StoredKey::default() });
        let listed = status.targets.iter().find(|listed| listed.pod == target.pod.name);
        let failing = listed.map(|listed| read_target(listed, target, key.is_some(), written_at));
        (failing.is_some() || key.is_some()).then(|| StoredReplica { replica, key, ..failing.unwrap_or_default() })
    });
    Some(PolicyHistory { written_at: written_at.0, replicas: replicas.collect(), ..PolicyHistory::default() })
}

/// Only a process that had answered had a lost time.
fn read_target(listed: &TargetStatus, target: &TargetEntry, has_key: bool, written_at: Server) -> StoredReplica {
    let mut pod = StoredPod {
        uid: target.pod.uid.clone(),
        restarts: target.pod.restarts.cast_signed(),
        ..StoredPod::default()
    };
    let failure = listed.lost_time.as_ref().and_then(|lost| {
        let until = written_at.since(Server(lost.until.0.as_millisecond())).cast_signed();
        let from = until + i64::from(lost.seconds) * 1_000;
        (target.pod.running_since?.0 <= written_at.0 - from).then_some((from, until))
    });
    let Some((from, until)) = failure else { return StoredReplica { pod: Some(pod), ..StoredReplica::default() } };
    let loss = match Cause::parse(&listed.cause) {
        _ if has_key => Loss::Signatures,
        Some(Cause::Stalled | Cause::Upstream) => Loss::Blocks,
        Some(Cause::Behind) => Loss::Lag,
        _ => Loss::Answers,
    };
    let losses = [(Proof::Proven, [from, until]), (Proof::Unobserved, [until, 0])].map(|(proof, span)| {
        StoredLosses { loss: loss.name().into(), proof: proof.name().into(), spans: span.into() }
    });
    (pod.since, pod.answered_at, pod.had_recent_block) = (from, Some(from), true);
    StoredReplica { losses: losses.into(), pod: Some(pod), ..StoredReplica::default() }
}
