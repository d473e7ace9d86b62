//! The replicas that have ever shown a signing key. A declared role may be wrong, and a node that is down shows nothing.

use std::{borrow::Cow, collections::BTreeSet};

use mainstay_resources::policy::Role;

use super::Fleet;
use crate::{
    pod::PodView,
    policy::Key,
    signal::{Poll, Signal, metrics::ATTESTATIONS},
};

/// The most names in the status of a policy, and what stands for more.
const MOST: usize = 256;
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
    pub fn restore_signers(&mut self, policy: &Key, names: &[String]) {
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
    pub(super) fn has_signed_under(&self, policy: &Key, pod: &PodView) -> bool {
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
