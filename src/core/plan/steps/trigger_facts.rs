//! What triggers read beside the snapshot. A part is empty unless the policy has a step that reads it.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::policy::ReplicaRecord;

use super::Right;
use crate::{
    cause::Diagnosis,
    pod::PodView,
    policy::Policy,
    signal::Server,
    snapshot::{NetworkSnapshot, RepairFacts},
};

#[derive(Debug, Default)]
pub(crate) struct TriggerFacts<'a> {
    pub granted: &'a [Right],
    pub any_answered: bool,
    /// By uid.
    pub pods: BTreeMap<&'a str, PodDetails<'a>>,
    /// By the names of policy and pod, for the policy and for its partners.
    pub records: BTreeMap<(&'a str, &'a str), &'a ReplicaRecord>,
    /// In its namespace and network.
    pub healthy_nodes: Vec<HealthyNode<'a>>,
    /// Those of the claims with a `VolumeSnapshot` that may hold a key.
    pub claims_of_signers: BTreeSet<String>,
    pub network: Option<NetworkSnapshot>,
    pub voters: Vec<Voter<'a>>,
}

#[derive(Debug, Default)]
pub(crate) struct PodDetails<'a> {
    /// For a member of a failover group: whether another one signs.
    pub is_standby: Option<bool>,
    /// `None` while it is healthy. A lost machine and overload show as `Hung` here: only the watch over outages reads
    /// machines and compares pods.
    pub diagnosis: Option<Diagnosis>,
    pub repair: RepairFacts,
    /// Why it may sign although nothing says so.
    pub signing_doubt: Option<String>,
    pub partners: Vec<(&'a Policy, &'a PodView)>,
    /// By the references and the nodes of its own namespace alone. The lag is in milliseconds.
    pub is_outvoted: bool,
    pub lag: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct HealthyNode<'a> {
    pub policy: &'a Policy,
    pub pod: &'a PodView,
    /// Whether it has imported blocks since its container started.
    pub has_worked: bool,
}

/// A node of the same chain that takes part in an upgrade.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Voter<'a> {
    pub policy: &'a Policy,
    pub pod: &'a PodView,
    pub can_be_held_back: bool,
    pub is_standby: bool,
    pub highest_head: Option<u64>,
}

impl TriggerFacts<'_> {
    pub fn is_granted(&self, right: Right) -> bool {
        self.granted.contains(&right)
    }

    pub fn of(&self, pod: &PodView) -> Option<&PodDetails<'_>> {
        self.pods.get(pod.uid.as_str())
    }

    pub fn find_record(&self, policy: &Policy, pod: &PodView) -> Option<&ReplicaRecord> {
        self.records.get(&(policy.id.name.as_str(), pod.name.as_str())).copied()
    }

    /// When the replica of this pod last worked.
    pub fn worked_at(&self, policy: &Policy, pod: &PodView) -> Option<Server> {
        Some(Server(self.find_record(policy, pod)?.worked_at.as_ref()?.0.as_millisecond()))
    }

    pub fn working_nodes(&self) -> impl Iterator<Item = &HealthyNode<'_>> {
        self.healthy_nodes.iter().filter(|node| node.has_worked)
    }
}
