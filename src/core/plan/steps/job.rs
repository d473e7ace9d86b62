//! `job` runs a suspended `CronJob` of the user once.

use mainstay_resources::{Action, Duration, JobAction, SeatStep, reported::RemediationReason};
use serde_json::{Value, json};

use super::{Step, StepLimits, StepSpec, Timing, Verification, Words};
use crate::{
    plan::{
        Guard, escalation,
        guards::{job, start},
    },
    policy::{Escalation, JobStep, words::duration},
};

pub(super) const SPEC: StepSpec = StepSpec {
    name: "job",
    words: Words {
        noun: "job",
        doing: "Running a job",
        to_do: "Run the repair job",
        done: "repair job run",
        letter: "J",
        accepted: "the job is created; waiting for its end and for a healthy target",
    },
    lock: Some(SeatStep::Job),
    // It may help a node that crashes again and again, or whose data are unusable.
    exempt: &[Guard::CrashLoop, Guard::Cause],
    checks: &[
        (Guard::CronJob, job::runnable),
        (Guard::Quorum, crate::plan::guards::quorum::threshold_holds),
        (Guard::WarmUp, start::pod_warms_up),
        (Guard::Starting, |facts| start::pod_is_pending(facts).or_else(|| start::slow_work(facts))),
    ],
    limits: |escalation| {
        let &JobStep { within, attempts, cooldown, backoff_factor, backoff_max, .. } = escalation.job.as_ref()?;
        Some(StepLimits { within, attempts, cooldown, backoff_factor, backoff_max })
    },
    is_left: Some(|facts, record| escalation::has_attempt_left(facts, record, Step::Job)),
    gives_way: |guard, _| guard == Guard::CronJob,
    action: |policy, _, about| {
        let step = policy.escalation.job.as_ref()?;
        let job = JobAction {
            cron_job: step.cron_job.clone(),
            revision: about.revision.clone(),
            within: Duration::from_millis(step.within),
            clear: Duration::from_millis(policy.clear_for()),
        };
        Some(Action { job: Some(job), ..Action::default() })
    },
    timing: |action| action.job.as_ref().map(|of| Timing::new(of.within, of.clear)),
    verification: Verification::Work { failure: RemediationReason::JobFailed },
    is_slow: true,
    describe: |action| {
        let JobAction { cron_job, revision, within, .. } = action.job.as_ref()?;
        Some(format!("CronJob {cron_job} ({revision}) runs once, for at most {within}"))
    },
    write_settings,
    ..StepSpec::BASE
};

fn write_settings(escalation: &Escalation, remediation: &mut Value) {
    let Some(JobStep { cron_job, within, attempts, cooldown, backoff_factor, backoff_max }) = &escalation.job
    else {
        return;
    };
    remediation["job"] = json!({
        "cronJob": cron_job,
        "within": duration(*within),
        "attempts": attempts,
        "cooldown": duration(*cooldown),
        "backoff": {"factor": backoff_factor, "max": duration(*backoff_max)},
    });
}
