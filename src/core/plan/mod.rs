//! PURE. Decides what may be done about a target: the escalation gives the next step, the guards say what blocks it, and the
//! ledger records what limits are based on.

mod approval;
mod batch;
mod context;
mod decision;
pub(crate) mod escalation;
mod facts;
mod gather;
pub mod guards;
mod journal;
pub mod ledger;
mod obstacle;
mod outlook;
pub mod record;
mod recorded_evidence;
mod replicas;
pub mod steps;
#[cfg(any(test, feature = "testing"))]
#[allow(clippy::unwrap_used, clippy::missing_panics_doc, clippy::return_self_not_must_use)]
pub mod testing;
#[cfg(test)]
mod tests;
pub mod verification;

pub use approval::{APPROVAL_AT_MOST, Approval, ApprovalRecord, Asked, approval};
pub use batch::{LARGE_POLICY, LARGEST_BATCH};
pub use context::DecisionContext;
pub use decision::{Decision, Proposal, Refusal, may_need_a_step, propose};
pub use escalation::{current_record, is_to_rejoin, next_steps};
pub use facts::{Facts, FleetFacts, Hours, OwnFacts};
pub use guards::{Check, Guard, GuardResult, all, claims::contested, guards_of, rotation::ENDPOINTS};
pub use ledger::{budget::Spending, ownership};
pub use obstacle::Obstacle;
pub use outlook::{Decided, Outlook};
pub use recorded_evidence::RecordedEvidence;
pub use replicas::{Replicas, assign_replicas};
pub use steps::upgrade::readiness::{Readiness, find_obstacle};

pub use crate::policy::Step;
