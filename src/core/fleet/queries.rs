//! Answers the questions of triggers.

use mainstay_resources::policy::ReplicaRecord;

use super::Fleet;
use crate::{
    cause::Diagnosis,
    plan::steps::{FleetQueries, Right},
    pod::PodView,
    policy::{Key, Policy},
    signal::{Mono, Now},
    snapshot::{NetworkSnapshot, RepairFacts, TargetSnapshot},
};

impl FleetQueries for Fleet {
    fn is_granted(&self, right: Right) -> bool {
        Self::is_granted(self, right)
    }

    fn network(&self, name: &str, now: Mono) -> Option<NetworkSnapshot> {
        Self::network(self, name, now)
    }

    fn any_answered(&self, policy: &Key) -> bool {
        Self::any_answered(self, policy)
    }

    fn find_diagnosis(&self, policy: &Policy, target: &TargetSnapshot, now: Now) -> Option<Diagnosis> {
        Self::find_diagnosis(self, policy, target, now)
    }

    fn repair_facts(&self, policy: &Policy, uid: &str, now: Mono) -> RepairFacts {
        Self::repair_facts(self, policy, uid, now)
    }

    fn find_record(&self, policy: &Policy, pod: &PodView) -> Option<&ReplicaRecord> {
        Self::find_record(self, policy, pod)
    }

    fn list_partners(&self, policy: &Policy, uid: &str) -> Vec<(&Policy, &PodView)> {
        Self::list_partners(self, policy, uid)
    }

    fn find_signing_doubt(&self, policy: &Policy, pod: &PodView) -> Option<String> {
        Self::find_signing_doubt(self, policy, pod)
    }

    fn is_claim_of_signer(&self, namespace: &str, claim: &str) -> bool {
        Self::is_claim_of_signer(self, namespace, claim)
    }

    fn healthy_nodes<'a>(
        &'a self,
        policy: &'a Policy,
    ) -> Box<dyn Iterator<Item = (&'a Policy, &'a PodView)> + 'a> {
        Box::new(Self::healthy_nodes(self, policy))
    }

    fn working_nodes<'a>(
        &'a self,
        policy: &'a Policy,
    ) -> Box<dyn Iterator<Item = (&'a Policy, &'a PodView)> + 'a> {
        Box::new(Self::working_nodes(self, policy))
    }

    fn is_outvoted_in_namespace(&self, policy: &Policy, uid: &str) -> bool {
        Self::is_outvoted_in_namespace(self, policy, uid)
    }

    fn lag_in_namespace(&self, policy: &Policy, uid: &str, now: Mono) -> Option<u64> {
        Self::lag_in_namespace(self, policy, uid, now)
    }

    fn explain_hold_back(&self, policy: &Policy, uid: &str, height: u64, image: &str) -> Option<String> {
        Self::explain_hold_back(self, policy, uid, height, image)
    }
}
