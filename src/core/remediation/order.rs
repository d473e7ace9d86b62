use mainstay_resources::Action;

use super::Observation;
use crate::plan::Step;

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
        let Action { reroute, rejoin, restart, job, failover, page: _ } = action;
        let rotation = reroute.as_ref().or(rejoin.as_ref()).map(|rotation| (rotation.within.as_millis(), 0));
        let restart = restart.as_ref().map(|restart| (restart.within.as_millis(), restart.clear.as_millis()));
        let job = job.as_ref().map(|job| (job.within.as_millis(), job.clear.as_millis()));
        let failover = failover.as_ref().map(|failover| (failover.within.as_millis(), 0));
        let (within, clear) = restart.or(job).or(failover).or(rotation).unwrap_or_default();
        let step = Step::of(action);
        Self { uid: uid.to_owned(), step, within, clear, created_at }
    }

    /// Whether this observation ends the verification before its deadline.
    pub(super) fn is_settled_by(&self, observation: &Observation) -> bool {
        match (observation, self.step) {
            (Observation::Healthy { lasted, .. }, Step::Restart | Step::Job) => *lasted >= self.clear,
            (Observation::Healthy { .. } | Observation::Failed(_), _) => true,
            (Observation::NotYet(_) | Observation::Unknown(_), _) => false,
        }
    }
}
