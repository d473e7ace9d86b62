//! The nodes whose addresses the step `dialPeers` may hand out.

use std::sync::Arc;

use super::Fleet;
use crate::{
    health::HealthState,
    policy::{Key, Policy},
    snapshot::Peers,
};

impl Fleet {
    /// The address of a validator is never handed out.
    pub(super) fn find_peers(&self, policy: &Policy) -> Option<Peers> {
        let name = policy.escalation.dial_peers.as_ref()?.from.clone();
        let entry = self.policies.get(&Key { namespace: policy.id.namespace.clone(), name })?;
        let healthy =
            entry.targets.values().filter(|of| of.health.kind == HealthState::Healthy && !of.pod.terminating);
        (entry.policy.serves_clients() && entry.policy.network == policy.network).then(|| Peers {
            policy: Arc::clone(&entry.policy),
            pods: healthy.map(|target| Arc::clone(&target.pod)).collect(),
        })
    }
}
