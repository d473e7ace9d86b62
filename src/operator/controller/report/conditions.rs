//! Conditions whose transition time changes only with their status.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::{health::span, signal::Wall};
use mainstay_resources::reported::{ConditionReason, ConditionType};

/// The new state of a condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCondition {
    pub kind: ConditionType,
    /// Its status; `None` means `Unknown`.
    pub holds: Option<bool>,
    pub reason: ConditionReason,
    /// A sentence without numbers that change every minute.
    pub message: String,
}

impl NewCondition {
    /// One whose status is known.
    pub fn new(kind: ConditionType, holds: bool, reason: ConditionReason, message: impl Into<String>) -> Self {
        Self { kind, holds: Some(holds), reason, message: message.into() }
    }

    /// One that is true if there is a `message`, and has a reason for either case.
    pub fn when(message: Option<String>, kind: ConditionType, yes: ConditionReason, no: ConditionReason) -> Self {
        message.map_or_else(|| Self::new(kind, false, no, ""), |message| Self::new(kind, true, yes, message))
    }
}

/// The condition to write, given the `known` ones.
pub fn condition(known: &[Condition], condition: NewCondition, generation: Option<i64>, now: Wall) -> Condition {
    let status = match condition.holds {
        Some(true) => "True",
        Some(false) => "False",
        None => "Unknown",
    };
    let before = condition.kind.find(known).filter(|known| known.status == status);
    Condition {
        type_: condition.kind.name().to_owned(),
        status: status.to_owned(),
        reason: condition.reason.name().to_owned(),
        message: condition.message,
        observed_generation: generation,
        last_transition_time: before.map_or_else(|| now.to_time(), |before| before.last_transition_time.clone()),
    }
}

/// The conditions that exist only while they are true: type, reason, and the message if it is.
pub(super) fn present<const N: usize>(
    all: [(ConditionType, ConditionReason, Option<String>); N],
) -> Vec<NewCondition> {
    let conditions = all
        .into_iter()
        .filter_map(|(kind, reason, message)| Some(NewCondition::new(kind, true, reason, message?)));
    conditions.collect()
}

pub(super) fn message_of(known: &[Condition], kind: ConditionType) -> Option<&str> {
    kind.find(known).map(|of| of.message.as_str())
}

/// Items in one message.
pub(super) const MOST: usize = 8;

/// The first few; `None` without any.
pub(super) fn listed(items: impl Iterator<Item = String>) -> Option<String> {
    let items: Vec<_> = items.collect();
    let all = items.len();
    let more = (all > MOST).then(|| format!("and {} more", all - MOST));
    (all > 0).then(|| items.into_iter().take(MOST).chain(more).collect::<Vec<_>>().join("; "))
}

/// Without seconds, which would cause a write at every reconcile.
pub(super) fn countdown(left: u64) -> String {
    if left < 120_000 { "less than 2 min".into() } else { span(left) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transition_time_changes_only_with_the_status() {
        let new = |holds| NewCondition {
            kind: ConditionType::Ready,
            holds: Some(holds),
            reason: ConditionReason::Watching,
            message: "any".into(),
        };
        let first = condition(&[], new(true), Some(1), Wall(5_000));
        let same = condition(std::slice::from_ref(&first), new(true), Some(2), Wall(9_000));
        assert_eq!(same.last_transition_time, first.last_transition_time);
        assert_eq!(same.observed_generation, Some(2));
        let flipped = condition(&[same], new(false), Some(2), Wall(9_999));
        assert_eq!(flipped.last_transition_time, Wall(9_000).to_time());
    }
}
