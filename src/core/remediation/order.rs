use mainstay_resources::Action;

use super::Observation;
use crate::plan::{
    Step,
    steps::{Timing, Verification},
};

/// What a remediation has to do; never changed. All times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Order {
    pub uid: String,
    pub step: Step,
    /// From the accepted action to the end of the remediation; 0 for an alert.
    pub within: u64,
    /// After a restart or a job: how long the target must be healthy without interruption.
    pub clear: u64,
    /// By the API server's clock.
    pub created_at: i64,
}

impl Order {
    pub fn of(action: &Action, uid: &str, created_at: i64) -> Self {
        let step = Step::of(action);
        let Timing { within, clear } = (step.spec().timing)(action).unwrap_or_default();
        Self { uid: uid.to_owned(), step, within, clear, created_at }
    }

    /// Whether this observation ends the verification before its deadline.
    pub(super) fn is_settled_by(&self, observation: &Observation) -> bool {
        match (observation, self.step.spec().verification) {
            (Observation::Healthy { lasted, .. }, Verification::Work { .. }) => *lasted >= self.clear,
            (
                Observation::Healthy { .. }
                | Observation::Answers(_)
                | Observation::Failed(_)
                | Observation::Relapsed(_),
                _,
            ) => true,
            (Observation::NotYet(_) | Observation::Unknown(_), _) => false,
        }
    }
}
