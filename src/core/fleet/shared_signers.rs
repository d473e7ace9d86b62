//! Whether a second copy of an Ethereum validator client could get its keys slashed. Whatever is not known counts as yes.

use mainstay_resources::policy::Role;

use super::Fleet;
use crate::{
    client::KeyPlace,
    pod::PodView,
    policy::{Key, Policy, SourceKind},
};

impl Fleet {
    /// Why a pod that signs must not run beside its replacement. `None` also for the other roles.
    pub fn find_overlap_risk(&self, policy: &Policy, pod: &PodView) -> Option<String> {
        if !matches!(policy.role, Role::Validator | Role::Signer) {
            return None;
        }
        let why = self.explain_shared_signer(policy, &pod.details.setup.key_place)?;
        Some(format!("a second copy of this client could get its keys slashed: {why}"))
    }

    /// What is missing for a client of this policy that has its keys there.
    pub fn explain_shared_signer(&self, policy: &Policy, keys: &KeyPlace) -> Option<String> {
        if !policy.shared_slashing_protection {
            return Some("its policy lacks sharedSlashingProtection".into());
        }
        if *keys != KeyPlace::Web3Signer {
            return keys.explain_doubt();
        }
        let needed = policy.needs.iter().filter_map(|need| {
            self.policies.get(&Key { namespace: policy.id.namespace.clone(), name: need.policy.clone() })
        });
        let is_web3signer =
            |other: &Policy| other.sources.iter().any(|of| matches!(of.kind, SourceKind::Web3Signer(_)));
        let signers = needed.filter(|entry| is_web3signer(&entry.policy)).flat_map(|entry| entry.targets.values());
        // One that has not started signs nothing.
        let worst = signers
            .filter(|signer| !signer.pod.is_pending() && !signer.pod.finished)
            .min_by_key(|signer| (signer.has_slashing_protection, &signer.pod.name));
        match worst.map(|signer| (signer.has_slashing_protection, &signer.pod.name)) {
            None => Some("no pod of its Web3Signer is watched: name the policy of those in `needs`".into()),
            Some((None, pod)) => Some(format!("{pod} has not shown whether its slashing protection is on")),
            Some((Some(false), pod)) => Some(format!("the slashing protection of {pod} is off")),
            Some((Some(true), _)) => None,
        }
    }
}
