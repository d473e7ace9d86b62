//! PURE. What a decision rests on, as plain values. A remediation records most of them, so their stored form must stay readable.

mod live;
mod network;
mod releases;
mod repairs;
mod results;
mod target;

pub use live::{
    CronJobFacts, GroupFacts, Live, NodeFacts, PeerReport, PeerView, PodFacts, PodPresent, Stop, WorkloadFacts,
};
pub use network::{GroupView, NetworkSnapshot, OwnHalt};
pub use releases::{Rollout, RolloutState, UpgradeFacts, UpgradeStop};
pub use repairs::{Claim, Inspection, Machine, VolumeSnapshot};
pub use results::{
    PastFacts, RECURRING, Recurrence, Results, StepResult, Trial, time_of_relapse, time_to_have_helped,
};
pub use target::{
    Blocked, ChainFacts, Dependency, EphemeralData, JoinedFacts, OutageFacts, Pace, Plan, QuorumFacts, Start,
    SyncFacts, TargetFacts, Trigger,
};
