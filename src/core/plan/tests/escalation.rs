//! Which step is next, how long cooldowns last, and when an incident ends.

use crate::{
    facts::Stop,
    plan::{Decision, Guard, Step, testing::*},
    signal::Mono,
};

#[test]
fn cooldowns_double_with_every_restart_up_to_the_maximum() {
    let given = facts().with(|given| {
        let step = given.policy.escalation.restart.as_mut().expect("a restart step");
        step.attempts = 100;
    });
    // 15 min · 2^(n − 1), at most 4 h. The cooldown belongs to the slot, whichever pod fills it.
    for (restarts, rest) in [(1, 15), (2, 30), (3, 60), (4, 120), (5, 240), (6, 240), (80, 240)] {
        let rested = |millis| {
            given
                .clone()
                .restarted(restarts, millis)
                .with(|given| given.target.uid = format!("generation-{restarts}"))
                .pod(|pod| {
                    pod.uid = format!("generation-{restarts}");
                })
        };
        let held = rested(rest * MINUTE - 1).is_held_by(Guard::Cooldown);
        assert_eq!(held.until, Some(Mono(NOW + 1)));
        rested(rest * MINUTE).is_restarted();
    }
}

#[test]
fn restart_that_changed_nothing_is_repeated_only_if_the_policy_sets_attempts() {
    let in_vain = facts().restarted(1, HOUR).with(|given| given.target.never_healthy = true);
    assert_eq!(super::step_of(&in_vain), Some(Step::Page));
    assert_eq!(super::step_of(&in_vain.clone().job()), Some(Step::Job));
    in_vain.clone().with(|given| given.target.never_healthy = false).is_restarted();
    let has_helped = in_vain.clone().with(|given| given.target.past.work_since_restart = Some(150_000));
    let blocked = crate::plan::escalation::restarts_exhausted(&has_helped.as_facts()).expect("no restart");
    assert!(blocked.why.contains("has failed again"), "{}", blocked.why);
    in_vain
        .with(|given| given.policy.escalation.restart.as_mut().expect("a step").only_if_helped = false)
        .is_restarted();
}

#[test]
fn request_of_a_person_overrides_attempts_and_the_cooldown_unless_that_is_written() {
    let asked = facts().restarted(2, MINUTE).with(|given| given.target.never_healthy = true).by_hand();
    assert_eq!(asked.holding(Step::Restart), []);
    assert_eq!(asked.with(|given| given.policy.written.cooldown = true).holding(Step::Restart), [Guard::Cooldown]);
}

#[test]
fn process_that_keeps_dying_gets_a_later_step_if_one_is_possible_and_else_another_restart() {
    let dead = facts().restarted(2, 10 * HOUR).with(|given| given.target.past.is_dead = true);
    assert_eq!(super::step_of(&dead), Some(Step::Restart));
    assert_eq!(super::step_of(&dead.clone().job()), Some(Step::Job));
    assert_eq!(super::step_of(&dead.with(|given| given.policy.written.attempts = true)), Some(Step::Page));
}

#[test]
fn an_alert_is_sent_once_when_all_attempts_are_used_up() {
    let tried = facts().restarted(2, 10 * HOUR);
    let Decision::Proposed(proposal) = tried.decide() else { panic!("a page is due") };
    assert_eq!(proposal.step, Step::Page);
    tried.is_not_restarted_again();

    let paged = tried.record(|record| record.paged = true);
    let refusal = paged.refusal();
    assert_eq!((refusal.step, refusal.guard), (None, Guard::Exhausted));
    assert!(refusal.results.iter().any(|result| result.guard == Guard::Exhausted && result.held.is_some()));
    assert!(refusal.results.len() > 1, "the results of the other guards are shown too");
}

#[test]
fn blocked_restart_stays_due_after_an_alert() {
    let alerted = facts().unhealthy_for(600).with(|given| given.target.outage.alerted = true);
    alerted.clone().with(|given| given.live.stop = Stop::Stopped("drill".into())).is_held_by(Guard::EmergencyStop);
    alerted.is_restarted();
    facts().restarted(1, 10 * HOUR).record(|record| record.paged = true).is_restarted();
}

#[test]
fn step_page_does_not_repeat_the_alert_of_an_outage() {
    let refusal = facts().restarted(2, 10 * HOUR).with(|given| given.target.outage.alerted = true).refusal();
    assert_eq!((refusal.step, refusal.guard), (None, Guard::Exhausted));
}

#[test]
fn no_attempt_follows_an_unverified_one() {
    let unverified = facts().restarted(1, 10 * HOUR).record(|record| record.exhausted = true);
    assert_eq!(unverified.held_by(), [Guard::Exhausted]);
    assert!(matches!(unverified.decide(), Decision::Proposed(proposal) if proposal.step == Step::Page));
}

#[test]
fn an_escalation_without_steps_is_exhausted() {
    let no_page = facts().restarted(2, 10 * HOUR).with(|given| given.policy.escalation.page = false);
    assert_eq!(no_page.refusal().guard, Guard::Exhausted);
    let only_page = facts().with(|given| given.policy.escalation.restart = None);
    assert!(matches!(only_page.decide(), Decision::Proposed(proposal) if proposal.step == Step::Page));
}

#[test]
fn long_health_ends_an_incident() {
    let tried = || facts().restarted(2, 10 * HOUR).record(|record| record.paged = true);
    tried().healthy_before(HOUR, 9 * HOUR).is_restarted();
    assert_eq!(tried().healthy_before(HOUR - 1, 9 * HOUR).refusal().guard, Guard::Exhausted);
}

#[test]
fn health_from_before_the_last_step_does_not_end_this_incident() {
    // Two days of health, and then the incident in which every attempt was used up.
    let tried = || facts().restarted(2, 10 * HOUR).record(|record| record.paged = true);
    assert_eq!(tried().healthy_before(48 * HOUR, 60 * HOUR).refusal().guard, Guard::Exhausted);
    // The first restart of an incident has a cooldown like any other.
    facts().restarted(1, MINUTE).healthy_before(48 * HOUR, 49 * HOUR).is_held_by(Guard::Cooldown);
}

#[test]
fn a_week_without_a_step_ends_an_incident() {
    let tried = |ago| facts().restarted(2, ago).record(|record| record.paged = true);
    assert_eq!(tried(WEEK - 1).refusal().guard, Guard::Exhausted);
    tried(WEEK).is_restarted();
}

#[test]
fn alerts_are_blocked_by_schema_conflict_and_old_evidence() {
    let due = || facts().restarted(2, 10 * HOUR);
    let stopped = due().with(|given| given.live.stop = Stop::Stopped("audit".into()));
    assert!(matches!(stopped.decide(), Decision::Proposed(_)), "an alert disrupts no pod");
    for (given, guard) in [
        (due().with(|given| given.own.schema_current = false), Guard::OldSchema),
        (due().with(|given| given.target.contested = true), Guard::Conflict),
        (due().with(|given| given.target.health.findings[0].observed_at = ago(HOUR)), Guard::Evidence),
    ] {
        assert_eq!(given.refusal().guard, guard);
    }
}

impl Given {
    fn is_not_restarted_again(&self) {
        assert_eq!(self.held_by(), [Guard::Exhausted]);
    }
}
