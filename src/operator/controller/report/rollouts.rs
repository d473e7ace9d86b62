//! The conditions about the guarded rollout of a policy's pods.

use mainstay_core::{
    facts::{Rollout, RolloutState},
    plan::Decision,
    snapshot::PolicySnapshot,
};
use mainstay_resources::reported::{ConditionReason, ConditionType};

use super::{Decided, conditions::NewCondition};

/// As many as a group has members.
const MOST_NAMES: usize = 8;

pub(super) fn condition(snapshot: &PolicySnapshot, decided: &[Decided<'_>]) -> Option<NewCondition> {
    let Rollout { outdated, state } = snapshot.rollout.as_ref()?;
    let names = if (1..=MOST_NAMES).contains(&outdated.len()) {
        format!(" ({})", outdated.join(", "))
    } else {
        String::new()
    };
    let count = format!("{} of {} pods have a former revision{names}", outdated.len(), snapshot.targets.len());
    let (kind, reason, message) = match state {
        RolloutState::Stopped(why) => {
            let advice = "revert or correct the template, and the rollout goes on";
            (ConditionType::RolloutStopped, ConditionReason::PodFailed, format!("{why}; {count}: {advice}"))
        }
        RolloutState::KeyReturned(why) => {
            let advice = "revert or correct the template; to try this release again, run `mainstay failover`";
            (ConditionType::RolloutStopped, ConditionReason::NotSigning, format!("{why}; {count}: {advice}"))
        }
        RolloutState::Waits(why) => {
            (ConditionType::RollingOut, ConditionReason::PodsOutdated, format!("{count}: {why}"))
        }
        RolloutState::Next { uid, .. } | RolloutState::Switch { uid, .. } => {
            let Decided { target, decision, .. } = decided.iter().find(|of| of.target.facts.uid == *uid)?;
            let guard = match decision {
                Decision::Refused(refusal) => format!(", and is blocked by {}", refusal.guard.name()),
                Decision::Nothing | Decision::Proposed(_) => String::new(),
            };
            let message = format!("{count}: {} is next{guard}", target.facts.pod);
            (ConditionType::RollingOut, ConditionReason::PodsOutdated, message)
        }
    };
    Some(NewCondition::new(kind, true, reason, message))
}
