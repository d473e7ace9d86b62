//! Keeps the numbers in a status current, without a write for each of their changes, and with none because time has passed.

use std::time::Duration;

use mainstay_core::{health::HealthState, plan::Step, signal::Now, snapshot::Target, state::State};
use mainstay_resources::{
    IncidentStatus, Time,
    policy::{NodeHealthPolicyStatus, TargetStatus},
    reported::ConditionType,
};

/// With the longest time between two reconciles, evidence is at most 45 s old.
const DURING_AN_INCIDENT: Duration = Duration::from_secs(15);
/// With the same, a state that a step or a page waits for is never too old for the next leader.
const WHILE_WAITING: Duration = Duration::from_secs(45);
/// A warning may last for weeks.
const OTHERWISE: Duration = Duration::from_secs(300);

/// What makes a status worth writing although only its numbers differ.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    /// How often the state has to be written, if it has to.
    pub state: Option<Duration>,
    pub has_measurements: bool,
}

/// Whether the numbers in the texts about it may change otherwise than with the clock.
pub(super) fn has_measurements(target: &Target) -> bool {
    let (facts, health) = (&target.facts, &target.facts.health);
    facts.syncing || !facts.triggers.is_empty() || !(health.findings.is_empty() || health.is_a_silence())
}

/// Whether to write a status that was last written `age` ago.
pub(super) fn is_due(
    next: &NodeHealthPolicyStatus,
    known: &NodeHealthPolicyStatus,
    age: Duration,
    pace: Pace,
) -> bool {
    let differs = |clear| reduce(next.clone(), clear) != reduce(known.clone(), clear);
    let list_next_times =
        |of: &NodeHealthPolicyStatus| of.incidents.iter().map(|of| of.next_at.clone()).collect::<Vec<_>>();
    let are_numbers_due = age >= if next.incidents.is_empty() { OTHERWISE } else { DURING_AN_INCIDENT };
    differs(remove_quantities)
        || (are_numbers_due
            && (list_next_times(next) != list_next_times(known) || (pace.has_measurements && differs(|_| ()))))
        || (age >= OTHERWISE && next.replicas != known.replicas)
}

/// The same for what the next process needs.
pub(super) fn is_state_due(
    (state, next): (&State, &NodeHealthPolicyStatus),
    known: &NodeHealthPolicyStatus,
    age: Duration,
    pace: Pace,
    now: Now,
) -> bool {
    pace.state.is_some_and(|every| age >= every)
        || next.targets.iter().any(|target| is_wait_due(target, age))
        || (age >= WHILE_WAITING && state.outages.is_any_page_awaited(now.mono))
        || known
            .state
            .as_ref()
            .and_then(|known| State::read(known, now))
            .is_none_or(|known| state.has_news(&known))
}

/// The next leader continues the wait for a step from what is stored.
fn is_wait_due(target: &TargetStatus, age: Duration) -> bool {
    let has_next_step = !target.next.is_empty() && target.next != Step::Page.name();
    let is_suspect = target.verdict == HealthState::Suspect.name();
    (is_suspect && age >= DURING_AN_INCIDENT && target.lost_time.is_some())
        || ((is_suspect || has_next_step) && age >= WHILE_WAITING)
}

/// The two clocks are read one after the other, so the same instant may fall into another second; and estimates waver.
pub(super) fn keep_times(incidents: &mut [IncidentStatus], known: &[IncidentStatus]) {
    let keep = |time: &mut Option<Time>, before: &Option<Time>, within: u64| {
        if time.iter().zip(before).any(|(time, before)| time.0.as_second().abs_diff(before.0.as_second()) < within)
        {
            time.clone_from(before);
        }
    };
    for incident in incidents {
        let is_same = |of: &&IncidentStatus| {
            of.condition == incident.condition && of.replicas.first() == incident.replicas.first()
        };
        if let Some(before) = known.iter().find(is_same) {
            keep(&mut incident.since, &before.since, 3);
            keep(&mut incident.next_at, &before.next_at, if incident.condition.is_empty() { 3 } else { 60 });
        }
    }
}

/// Each number, and the word after it.
fn remove_quantities(text: &mut String) {
    let has_number = |word: &str| word.contains(char::is_numeric);
    let with_former = text.split(' ').zip(std::iter::once("").chain(text.split(' ')));
    *text = with_former
        .filter(|(word, former)| !has_number(word) && !has_number(former))
        .map(|(word, _)| word)
        .collect();
}

/// Without the times that move with the clock, and with each sentence changed by `clear`.
fn reduce(mut status: NodeHealthPolicyStatus, clear: fn(&mut String)) -> NodeHealthPolicyStatus {
    status.state = None;
    for target in &mut status.targets {
        [&mut target.evidence, &mut target.cause_message, &mut target.guard_message].into_iter().for_each(clear);
        (target.until, target.lost_time) = (None, None);
        for guard in &mut target.holding {
            clear(&mut guard.message);
            guard.until = None;
        }
    }
    for record in &mut status.replicas {
        record.worked_at = None;
    }
    for incident in &mut status.incidents {
        let IncidentStatus { effect, cause_message, next, .. } = incident;
        [effect, cause_message, next].into_iter().for_each(clear);
        (incident.observed_at, incident.next_at) = (None, None);
    }
    let down = status.conditions.iter_mut().filter(|of| of.type_ == ConditionType::Down.name());
    down.for_each(|condition| clear(&mut condition.message));
    status
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn new_words_are_written_at_once_and_new_numbers_after_a_while() {
        let status = |effect: &str| serde_json::from_value(json!({"incidents": [{"effect": effect}]})).unwrap();
        let known = status("a is 5 blocks behind");
        let is_due = |effect, seconds, has_measurements| {
            is_due(&status(effect), &known, Duration::from_secs(seconds), Pace { state: None, has_measurements })
        };
        assert!(!is_due("a is 9 blocks behind", 2, true));
        assert!(is_due("a is 9 blocks behind", 30, true));
        assert!(!is_due("a is 9 blocks behind", 3_600, false));
        assert!(is_due("a is down", 0, false));
    }
}
