//! PURE. Decides what may be done about a target: the escalation gives the next step, the guards say what blocks it, and the
//! ledger records what limits are based on.

mod approval;
mod budget;
mod claims;
mod concurrency_locks;
mod decision;
mod escalation;
mod facts;
mod failover;
mod guard;
mod guard_checks;
mod incident;
mod job;
pub mod ledger;
pub mod ownership;
mod peers;
mod progress;
pub mod record;
mod room;
mod rotation;
mod settle;
mod sync;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::unwrap_used, clippy::missing_panics_doc)]
pub mod testing;
#[cfg(test)]
mod tests;

pub use approval::{APPROVAL_AT_MOST, Approval, Asked, Given, approval};
pub use budget::Spending;
pub use claims::contested;
pub use decision::{Decision, Proposal, Refusal, may_need_a_step, propose};
pub use escalation::{Step, current_record, is_to_rejoin, next_steps};
pub use facts::{
    ChainFacts, CronJobFacts, Facts, FleetFacts, GROWTH, Hours, JoinedFacts, Live, NodeFacts, OwnFacts, Place,
    PodFacts, PodPresent, Rotation, ServiceFacts, Services, Stop, TargetFacts, WorkloadFacts,
};
pub use failover::GroupFacts;
pub use guard::{Blocked, Guard, GuardResult, all, guards_of};
pub use peers::{PeerView, Said};
pub use rotation::{ENDPOINTS, Switch};
pub use sync::{Pace, SyncFacts};
