//! Creates the job, and waits for its end.

use mainstay_core::remediation::{Observation, Outcome};

use super::{RunningRemediation, no_action};
use crate::cluster::{self, JobState};

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let Some(job) = &running.object.spec.action.job else { return no_action() };
    running.answered(running.run_job(&job.cron_job, &job.revision).await)
}

pub(super) async fn observe(running: &RunningRemediation<'_>) -> Observation {
    let (actuator, key) = (&running.ctx.clients.actuator, &running.key);
    match cluster::read_job(actuator, &key.namespace, &key.name, &running.uid).await {
        Ok(JobState::Running) => Observation::NotYet(format!("Job {} is running", key.name)),
        Ok(JobState::Failed(why)) => Observation::Failed(why),
        // A deleted job has ended. It may have replaced the pod: whichever pod has the slot now must be healthy.
        Ok(JobState::Complete | JobState::Absent) => running.observe_health(true),
        Err(error) => Observation::Unknown(error.to_string()),
    }
}
