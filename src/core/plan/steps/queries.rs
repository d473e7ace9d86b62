//! What a trigger may ask beyond its snapshot. Few do, so the answers are not gathered ahead.

use std::fmt::Debug;

use mainstay_resources::policy::ReplicaRecord;

use super::Right;
use crate::{
    cause::Diagnosis,
    pod::PodView,
    policy::{Key, Policy},
    signal::{Mono, Now},
    snapshot::{NetworkSnapshot, RepairFacts, TargetSnapshot},
};

pub trait FleetQueries: Debug {
    fn is_granted(&self, right: Right) -> bool;
    fn network(&self, name: &str, now: Mono) -> Option<NetworkSnapshot>;
    fn any_answered(&self, policy: &Key) -> bool;
    fn find_diagnosis(&self, policy: &Policy, target: &TargetSnapshot, now: Now) -> Option<Diagnosis>;
    fn repair_facts(&self, policy: &Policy, uid: &str, now: Mono) -> RepairFacts;
    fn find_record(&self, policy: &Policy, pod: &PodView) -> Option<&ReplicaRecord>;
    fn list_partners(&self, policy: &Policy, uid: &str) -> Vec<(&Policy, &PodView)>;
    fn find_signing_doubt(&self, policy: &Policy, pod: &PodView) -> Option<String>;
    fn is_claim_of_signer(&self, namespace: &str, claim: &str) -> bool;
    fn healthy_nodes<'a>(&'a self, policy: &'a Policy)
    -> Box<dyn Iterator<Item = (&'a Policy, &'a PodView)> + 'a>;
    fn working_nodes<'a>(&'a self, policy: &'a Policy)
    -> Box<dyn Iterator<Item = (&'a Policy, &'a PodView)> + 'a>;
    fn is_outvoted_in_namespace(&self, policy: &Policy, uid: &str) -> bool;
    fn lag_in_namespace(&self, policy: &Policy, uid: &str, now: Mono) -> Option<u64>;
    fn explain_hold_back(&self, policy: &Policy, uid: &str, height: u64, image: &str) -> Option<String>;
}
