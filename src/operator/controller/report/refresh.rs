//! Keeps the numbers in a status current, without a write for each of their changes, and with none because time has passed.

use mainstay_core::{health::HealthState, plan::Step};
use mainstay_resources::{
    IncidentStatus, Time, policy::NodeHealthPolicyStatus, policy::TargetStatus, reported::ConditionType,
};

/// With the longest time between two reconciles, evidence is at most 45 s old (milliseconds).
const DURING_AN_INCIDENT: u64 = 15_000;
/// A warning may last for weeks.
const OTHERWISE: u64 = 300_000;

/// Whether to write a status that was last written `age` milliseconds ago.
pub(super) fn is_due(next: &NodeHealthPolicyStatus, known: &NodeHealthPolicyStatus, age: u64) -> bool {
    let differs = |reduce: fn(NodeHealthPolicyStatus) -> NodeHealthPolicyStatus| {
        reduce(next.clone()) != reduce(known.clone())
    };
    next != known
        && (differs(remove_numbers)
            || (age >= if next.incidents.is_empty() { OTHERWISE } else { DURING_AN_INCIDENT }
                && differs(remove_ages))
            || next.targets.iter().any(|target| is_lost_time_due(target, age))
            || (age >= OTHERWISE && next.replicas != known.replicas))
}

/// The next leader continues the wait for a step from `lostTime`, if that is recent.
fn is_lost_time_due(target: &TargetStatus, age: u64) -> bool {
    let (is_suspect, has_next_step) = (
        target.verdict == HealthState::Suspect.name(),
        !target.next.is_empty() && target.next != Step::Page.name(),
    );
    target.lost_time.is_some()
        && ((is_suspect && age >= DURING_AN_INCIDENT) || (has_next_step && age >= 3 * DURING_AN_INCIDENT))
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

fn remove_numbers(mut status: NodeHealthPolicyStatus) -> NodeHealthPolicyStatus {
    status.targets.iter_mut().for_each(|target| target.lost_time = None);
    status.incidents.iter_mut().for_each(|incident| incident.next_at = None);
    reduce(status, |text| {
        *text =
            text.split(' ').filter(|word| !word.contains(char::is_numeric) && !is_unit_of_time(word)).collect();
    })
}

/// A reader finds how long something has lasted by its `since`.
fn remove_ages(mut status: NodeHealthPolicyStatus) -> NodeHealthPolicyStatus {
    // The next leader continues the record of a pod that fails now and then.
    let is_intermittent = |pod: &str| status.outages.iter().any(|outage| outage.pod == pod && outage.intermittent);
    status
        .targets
        .iter_mut()
        .filter(|target| !is_intermittent(&target.pod))
        .for_each(|target| target.lost_time = None);
    reduce(status, |text| {
        let with_next = text.split(' ').zip(text.split(' ').skip(1).chain([""]));
        *text = with_next
            .filter(|(word, next)| !is_unit_of_time(word) && !is_unit_of_time(next))
            .map(|(word, _)| word)
            .collect();
    })
}

fn is_unit_of_time(word: &str) -> bool {
    ["s", "min", "h", "d", "day", "days"]
        .contains(&word.trim_end_matches(|sign: char| sign.is_ascii_punctuation()))
}

/// Without the times that move with the clock, and with each sentence changed by `clear`.
fn reduce(mut status: NodeHealthPolicyStatus, clear: fn(&mut String)) -> NodeHealthPolicyStatus {
    for target in &mut status.targets {
        [&mut target.evidence, &mut target.cause_message, &mut target.guard_message].into_iter().for_each(clear);
        target.until = None;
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
        incident.observed_at = None;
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
        assert!(!is_due(&status("a is 9 blocks behind"), &known, 2_000));
        assert!(is_due(&status("a is 9 blocks behind"), &known, 30_000));
        assert!(is_due(&status("a is down"), &known, 0));
    }
}
