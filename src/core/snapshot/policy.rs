//! A policy with its targets.

use std::{collections::BTreeSet, sync::Arc};

use super::{ChainFacts, Inspection, JoinedFacts, Live, Recurrence, Results, Rollout, TargetFacts, UpgradeFacts};
use crate::{
    cause::LoggedCause,
    pod::PodView,
    policy::{NetworkPlan, Policy},
    signal::Mono,
};

/// A policy with its targets, at one instant.
#[derive(Clone, Debug)]
pub struct PolicySnapshot {
    pub policy: Arc<Policy>,
    pub network: Arc<NetworkPlan>,
    /// Sorted by name.
    pub targets: Vec<TargetSnapshot>,
    /// How many more targets there are than a while ago.
    pub new_targets: u32,
    pub results: Results,
    /// The policies (uids) on its network whose written limits depend on the ledger. Only while it has a step to take.
    pub limited_policies: BTreeSet<String>,
    /// Its failover group, if it fails over first.
    pub group: Option<GroupView>,
    /// For the step `dialPeers`.
    pub peers: Option<Peers>,
    /// For the step `standby`: what shows that something else sets the replicas.
    pub replicas_reset: Option<String>,
    pub rollout: Option<Rollout>,
    /// For the step `rollout`: a pod whose workload does not leave its replacement to Mainstay.
    pub unguarded_pod: Option<String>,
}

/// A target at one instant.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct TargetSnapshot {
    pub facts: TargetFacts,
    pub pod: Arc<PodView>,
    /// Why it has to be restarted because of a partner, however well it looks.
    pub restart_reason: Option<String>,
    /// The same for leaving it as the upstream.
    pub switch_reason: Option<String>,
    /// The replica of its execution client, if that has come back with fewer blocks.
    pub rewound_partner: Option<String>,
    /// The blocks that its key has missed alone since its last signature.
    pub missed_blocks: u64,
    /// Whether it loses work again and again.
    pub is_unreliable: bool,
    /// Whether it replaces a validator client that had stopped attesting, and has not attested either.
    pub owes_attestation: bool,
    /// Since when the network has had a block that it lacks.
    pub overtaken_at: Option<Mono>,
    /// What its present fault has cost.
    pub lost_time: std::time::Duration,
    /// What a proven hang waits instead of the `for` of its rule.
    pub hang_wait: Option<std::time::Duration>,
    pub is_stopped_sequencer: bool,
    pub peers: Option<u64>,
    /// In millionths.
    pub disk_used: Option<i64>,
    /// Whether it is a beacon node that has not verified its blocks for more than a pause.
    pub is_optimistic: bool,
    /// Whether its process took the last connection, whatever it then answered.
    pub accepts_connections: bool,
    /// When it last took one and did not answer in time.
    pub timed_out_at: Option<Mono>,
    /// By its oldest critical finding, if it has one.
    pub last_worked_at: Option<Mono>,
    /// What its log shows about the present outage.
    pub logged: Option<LoggedCause>,
    pub inspection: Option<Arc<Inspection>>,
    pub upgrade: UpgradeFacts,
    pub recurrence: Option<Recurrence>,
    /// The state of its pod according to the cache.
    pub live: Live,
    /// The chain according to the other voters.
    pub chain: ChainFacts,
    /// The other networks that the policy depends on.
    pub joined: Vec<JoinedFacts>,
    /// The node that it runs on; empty if none.
    pub node: String,
    /// The other policies that act on it (`namespace/name`), whatever their priority.
    pub claimed_by: Vec<String>,
    /// The zone that it runs in, according to its pod's label; empty if unknown.
    pub zone: String,
}

/// A failover group, as its status shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupView {
    /// The pod (uid) of the active signer; `None` during a handover.
    pub signer: Option<String>,
    pub epoch: i64,
    pub has_ready_standby: bool,
    /// Whether the node of the active signer has just stopped answering. Only a snapshot has this.
    pub is_signer_silent: bool,
    /// Whether a rollout has begun this term, so that its signer is expected to sign at once.
    pub follows_planned_switch: bool,
    /// The active signer signs only above this height. It rises within a term if its process is killed.
    pub floor: u64,
    /// While the API server is away: the last height that the active signer is known to have reserved. Above it, it
    /// signs only while commits renew its heights.
    pub last_reserved: Option<u64>,
}

#[derive(Clone, Debug)]
pub struct Peers {
    pub policy: Arc<Policy>,
    /// Its healthy pods.
    pub pods: Vec<Arc<PodView>>,
}
