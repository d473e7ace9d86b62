//! The guard of the step `job`.

use mainstay_resources::policy::Role;

use crate::{
    facts::{Blocked, CronJobFacts},
    plan::Facts,
};

/// The target does not sign, and the `CronJob` exists, is suspended and may be run. A manual request may name another one
/// than the policy does.
pub(crate) fn runnable(facts: &Facts<'_>) -> Option<Blocked> {
    if matches!(facts.policy.role, Role::Validator | Role::Signer) || facts.target.has_signed {
        return Blocked::because("a signer gets no job: an old signing state could cause a double sign");
    }
    let name = facts.policy.escalation.job.as_ref().map_or("that was requested", |job| &job.cron_job);
    Blocked::because(facts.live.cron_job.error(name)?)
}

impl CronJobFacts {
    /// Why the `CronJob` of this name cannot be run now.
    pub fn error(&self, name: &str) -> Option<String> {
        Some(match self {
            Self::Unread | Self::Ready(_) => return None,
            Self::Absent => format!("there is no CronJob {name} in this namespace"),
            Self::Forbidden => {
                format!("Mainstay may not run CronJob {name}: install the chart with jobs.enabled=true")
            }
            Self::RunsByItself => {
                format!("CronJob {name} is not suspended: set suspend: true, so that only Mainstay runs it")
            }
            Self::Busy => format!("a job of CronJob {name} is already running"),
        })
    }
}
