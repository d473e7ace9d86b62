//! PURE. A policy and its targets at one instant: all that a diagnosis or a decision rests on.

mod live;
mod network;
mod overload;
mod policy;
mod releases;
mod repairs;
mod results;
mod target;

pub use live::{
    CronJobFacts, GroupFacts, Live, NodeFacts, PeerReport, PeerView, PodFacts, PodPresent, Stop, WorkloadFacts,
};
pub use network::{NetworkSnapshot, OwnHalt};
pub use policy::{GroupView, Peers, PolicySnapshot, TargetSnapshot};
pub use releases::{Rollout, RolloutState, UpgradeFacts, UpgradeStop};
pub use repairs::{Claim, Inspection, Machine, RepairFacts, VolumeSnapshot};
pub use results::{
    PastFacts, RECURRING, Recurrence, Results, StepResult, Trial, time_of_relapse, time_to_have_helped,
};
pub use target::{
    Blocked, ChainFacts, Dependency, EphemeralData, JoinedFacts, OutageFacts, Pace, Plan, QuorumFacts, Start,
    SyncFacts, TargetFacts, Trigger,
};
