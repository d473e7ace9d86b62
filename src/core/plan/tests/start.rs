//! Pods that have not finished their start.

use crate::{
    facts::Start,
    plan::{Guard, Step, testing::*},
    signal::Signal,
};

fn silent(start: Start) -> Given {
    facts().with(|given| {
        given.target.health.findings[0].signal = Some(Signal::Reachable);
        given.target.start = start;
    })
}

#[test]
fn pod_in_its_init_containers_is_not_restarted_whatever_its_age_and_rule() {
    facts().with(|given| given.target.start = Start::Pending).is_held_by(Guard::Starting);
}

#[test]
fn job_waits_for_init_containers_unless_they_crash() {
    let pending = || silent(Start::Pending).job();
    assert!(pending().holding(Step::Job).contains(&Guard::Starting));
    assert!(!pending().pod(|pod| pod.crash_loop = true).holding(Step::Job).contains(&Guard::Starting));
}

#[test]
fn warm_up_of_a_restart_counts_from_the_start_of_the_containers() {
    let running_for = |millis| facts().with(|given| given.target.running_for = Some(millis));
    assert!(running_for(4 * MINUTE).is_held_by(Guard::WarmUp).why.ends_with("for another 60 s"));
    assert!(!running_for(4 * MINUTE).holding(Step::Failover).contains(&Guard::WarmUp));
    running_for(5 * MINUTE).is_restarted();
}

#[test]
fn manual_request_restarts_a_node_that_has_not_answered() {
    for start in [Start::Pending, Start::NoAnswerYet, Start::NoPodHasAnswered] {
        assert_eq!(silent(start).held_by().len(), 1, "{start:?}");
        silent(start).by_hand().is_restarted();
    }
}

#[test]
fn slow_work_blocks_a_restart_and_a_job_and_no_request() {
    for start in [Start::Progresses(ago(0)), Start::Unseen(None)] {
        let given = facts().with(|given| given.target.start = start);
        let is_blocked = |step| given.holding(step).contains(&Guard::Starting);
        assert_eq!([Step::Restart, Step::Job, Step::DialPeers].map(is_blocked), [true, true, false]);
    }
}

#[test]
fn process_that_has_not_answered_is_left_alone_whichever_rule_fires() {
    let given = facts().with(|given| {
        let mut silence = given.target.health.findings[0].clone();
        (silence.signal, silence.firing) = (Some(Signal::Reachable), false);
        given.target.health.findings.push(silence);
        given.target.start = Start::NoAnswerYet;
    });
    given.is_held_by(Guard::Starting);
}
