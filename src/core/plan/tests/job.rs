//! The step `job`, between a restart and an alert.

use mainstay_resources::{SeatStep, policy::Severity};

use super::{and, ask, step_of};
use crate::{
    facts::CronJobFacts::{self, Absent, Busy, Forbidden, RunsByItself},
    plan::{
        Guard, Step,
        ledger::{self, Ask, Claim},
        testing::*,
    },
    signal::{Server, Signal},
};

#[test]
fn a_job_follows_the_last_restart_and_precedes_an_alert() {
    assert_eq!(step_of(&facts().job()), Some(Step::Restart));
    let tried = facts().job().restarted(2, MINUTE);
    assert_eq!(step_of(&tried), Some(Step::Job), "no cooldown follows a restart that failed");
    let ran = tried.clone().record(|record| (record.jobs, record.last_at) = (1, server_ago(MINUTE)));
    assert_eq!(step_of(&ran), Some(Step::Page));
    let alone = facts().job().with(|given| given.policy.escalation.restart = None);
    assert_eq!(step_of(&alone), Some(Step::Job));
    let unverified = facts().job().restarted(1, MINUTE).record(|record| record.exhausted = true);
    assert_eq!(step_of(&unverified), Some(Step::Page), "the result of the last step is unknown");
}

#[test]
fn the_cooldown_of_jobs_grows() {
    let ran = |jobs, ago| {
        facts()
            .job()
            .with(|given| {
                given.policy.escalation.restart = None;
                given.policy.escalation.job.as_mut().unwrap().attempts = 4;
            })
            .record(|record| (record.jobs, record.last_at) = (jobs, server_ago(ago)))
    };
    for (jobs, hours) in [(1, 1), (2, 2), (3, 4)] {
        assert_eq!(ran(jobs, hours * HOUR - 1).holding(Step::Job), [Guard::Cooldown]);
        assert_eq!(ran(jobs, hours * HOUR).holding(Step::Job), []);
    }
    assert!(ran(4, 10 * HOUR).holding(Step::Job).contains(&Guard::Exhausted));
}

#[test]
fn a_job_may_repair_what_a_restart_cannot() {
    for signal in [Signal::AppHash, Signal::FatalExit, Signal::DiskUsedRatio] {
        assert_eq!(step_of(&and(facts().job(), signal)), Some(Step::Job), "{signal:?}");
    }
    let crashes = facts().job().pod(|pod| pod.crash_loop = true);
    assert_eq!(step_of(&crashes), Some(Step::Job));
    // An operator must look at a node that follows another chain.
    let forked = facts().job().with(|given| {
        given.target.health.findings[0].severity = Severity::Quarantine;
    });
    assert_eq!(step_of(&forked), Some(Step::Page));
}

#[test]
fn an_alert_is_sent_when_the_job_cannot_run() {
    let found = |cron_job| {
        facts().job().with(|given| {
            given.policy.escalation.restart = None;
            given.live.cron_job = cron_job;
        })
    };
    for cron_job in [CronJobFacts::Unread, CronJobFacts::Ready("c1/1".into())] {
        assert_eq!(step_of(&found(cron_job)), Some(Step::Job));
    }
    for cron_job in [Absent, Busy, Forbidden, RunsByItself] {
        assert_eq!(found(cron_job.clone()).holding(Step::Job), [Guard::CronJob]);
        assert_eq!(step_of(&found(cron_job.clone())), Some(Step::Page));
        let reported =
            found(cron_job).record(|record| (record.paged, record.last_at) = (true, server_ago(MINUTE)));
        assert_eq!(reported.refusal().guard, Guard::CronJob, "the job stays due");
    }
}

#[test]
fn a_job_takes_and_returns_lock_and_budget() {
    let given = facts().job();
    let taken = ledger::take(&given.ledger, &ask(&given, Step::Job, "r1", 1)).unwrap();
    assert_eq!((taken.seats[0].step, taken.slots[0].jobs, taken.slots[0].restarts), (SeatStep::Job, 1, 0));
    assert_eq!(taken.actions.len(), 1);
    assert_eq!(
        ledger::take(&taken, &ask(&given, Step::Job, "r1", 1)).unwrap(),
        taken,
        "a repeated request takes nothing more"
    );
    let another = Ask { slot: "gaia-1", ..ask(&given, Step::Job, "r2", 1) };
    assert_eq!(ledger::take(&taken, &another).unwrap_err().guard, Guard::MaxConcurrent);
    let asked = ask(&given, Step::Job, "r1", 1);
    let undone = ledger::release(&taken, &asked.claim(), false, false);
    assert_eq!((undone.seats.len(), undone.actions.len(), undone.slots[0].jobs), (0, 0, 0));
    let done =
        ledger::release(&taken, &Claim { acted_at: Some(Server(SERVER + 5)), ..asked.claim() }, true, false);
    assert_eq!((done.seats.len(), done.actions[0].at, done.slots[0].jobs), (0, SERVER + 5, 1));
    assert_eq!(ledger::take(&done, &ask(&given, Step::Job, "r2", 2)).unwrap_err().guard, Guard::Exhausted);
    assert_eq!(Claim::of(&taken.seats[0]).step, Step::Job);
}

#[test]
fn a_job_may_stop_its_pod_and_so_needs_the_quorum_to_hold_without_it() {
    for (others, guards) in [(1, &[Guard::Quorum][..]), (2, &[])] {
        let member = facts()
            .job()
            .with(|given| given.target.quorum = Some(crate::facts::QuorumFacts { threshold: Some(2), others }));
        assert_eq!(member.holding(Step::Job), guards);
    }
}

#[test]
fn full_node_that_has_shown_a_signing_key_gets_no_job() {
    let given = facts().job().with(|given| given.target.has_signed = true);
    assert_eq!(given.holding(Step::Job), [Guard::CronJob]);
}
