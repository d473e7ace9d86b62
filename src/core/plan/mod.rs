//! PURE. Decides what may be done about a target: the escalation gives the next step, the guards say what blocks it, and the
//! ledger records what limits are based on.

mod approval;
mod decision;
pub(crate) mod escalation;
mod facts;
pub(crate) mod guards;
pub mod ledger;
mod outlook;
pub mod record;
mod recorded_evidence;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::unwrap_used, clippy::missing_panics_doc, clippy::return_self_not_must_use)]
pub mod testing;
#[cfg(test)]
mod tests;

pub use approval::{APPROVAL_AT_MOST, Approval, ApprovalRecord, Asked, approval};
pub use decision::{Decision, Proposal, Refusal, may_need_a_step, propose};
pub use escalation::{current_record, is_to_rejoin, next_steps};
pub use facts::{
    ChainFacts, CronJobFacts, Dependency, Facts, FleetFacts, GROWTH, Hours, JoinedFacts, Live, NodeFacts,
    OwnFacts, Pace, Place, PodFacts, PodPresent, Rotation, ServiceFacts, Services, Start, Stop, SyncFacts,
    TargetFacts, WorkloadFacts,
};
pub use guards::{
    Blocked, Check, Guard, GuardResult, all,
    claims::contested,
    failover::GroupFacts,
    guards_of,
    peers::{PeerReport, PeerView},
    rotation::{ENDPOINTS, Switch},
};
pub use ledger::{budget::Spending, ownership};
pub use outlook::Outlook;
pub use recorded_evidence::RecordedEvidence;

pub use crate::steps::Step;
