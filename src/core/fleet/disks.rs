//! The disk signal that needs no source in the policy: the kubelet's metrics of the claim that holds the chain.

use super::{Fleet, TargetKey, Touched};
use crate::{
    policy::Key,
    signal::{Mono, Poll, Reading, Signal, Unknown},
};

/// After the policy's own sources, which count first.
const RANK: u8 = u8::MAX - 1;
/// Prometheus forgets a series after this time (milliseconds).
pub const DISK_STALE_AFTER: u64 = 300_000;

/// Why no target of a policy has a disk signal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoDiskSignal {
    /// No claim is known to hold the chain, for this reason.
    NoClaim(String),
    NotRead(Unknown),
}

impl Fleet {
    /// The targets of a namespace, each with the claim that holds its chain.
    pub fn list_claims(&self, namespace: &str) -> Vec<(TargetKey, String)> {
        let mut claims = Vec::new();
        for (key, entry) in self.in_namespace(namespace) {
            claims.extend(entry.targets.iter().filter_map(|(uid, target)| {
                let claim = entry.policy.chain_claim(&target.pod).ok()?;
                Some((TargetKey { policy: key.clone(), uid: uid.clone() }, claim.to_owned()))
            }));
        }
        claims
    }

    pub fn file_disk(&mut self, key: &TargetKey, poll: &Poll, now: Mono) -> Touched {
        let mut touched = Touched::default();
        if let Some(target) = self.policies.get_mut(&key.policy).and_then(|entry| entry.targets.get_mut(&key.uid))
        {
            target.values.file(poll, RANK, DISK_STALE_AFTER);
            self.evaluate(&key.policy, &key.uid, now, &mut touched);
        }
        touched
    }

    /// `None` for a policy without pods, and for one whose pods need no disk.
    pub fn check_disk_signal(&self, policy: &Key, now: Mono) -> Option<Result<(), NoDiskSignal>> {
        let entry = self.policies.get(policy)?;
        let mut first = None;
        for target in entry.targets.values() {
            let why = match target.values.read(Signal::DiskUsedRatio, now) {
                Reading::Known(_) => return Some(Ok(())),
                Reading::Unknown(why) => why,
            };
            if first.is_none() && (entry.policy.votes() || !target.pod.details.claims.is_empty()) {
                let claim = entry.policy.chain_claim(&target.pod);
                first = Some(claim.map_or_else(NoDiskSignal::NoClaim, |_| NoDiskSignal::NotRead(why)));
            }
        }
        first.map(Err)
    }
}
