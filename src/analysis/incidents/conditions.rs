//! Conditions that need attention, and are no outage of a pod or of a chain.

use mainstay_resources::{
    Condition,
    reported::{Attention, ConditionType},
};

use super::Account;

const NO_STEPS: &str = "its targets get no step while this lasts";
const NOTHING: &str = "nothing: Mainstay only reports this";

/// What follows the name of its object, what Mainstay does, and when a person has to act.
const fn find_words(kind: ConditionType) -> Option<(&'static str, &'static str, Attention)> {
    use Attention::{Later, Now};
    use ConditionType as C;
    Some(match kind {
        C::ReplicasReset => ("cannot fail over: something else sets the replicas", NOTHING, Now),
        C::RunningOut => {
            ("has a target that reaches a limit soon", "a forecast only warns, unless a rule uses it", Later)
        }
        C::RepairBlocked => ("has a target whose disk or memory cannot be raised", NOTHING, Later),
        C::Recurring => ("has a fault that keeps returning", "it is repaired each time, up to the ceiling", Later),
        C::RolloutStopped => {
            ("has stopped its rollout at a pod that failed", "no further pod gets the new revision", Later)
        }
        C::RollingOut => ("has not finished its rollout in a day", NOTHING, Later),
        C::VolumesLeft => {
            ("keeps the old volume of a resync that failed", "nothing: it may be the best copy", Later)
        }
        C::Backlog => ("has a relayer whose backlog does not clear", NOTHING, Later),
        C::SignalsMissing => ("has had rules without a value for an hour", NOTHING, Later),
        C::SignaturesUnknown => (
            "has a validator whose signatures cannot be checked",
            "it is judged only by its answers and its head",
            Later,
        ),
        C::Optimistic => ("has a beacon node that stays optimistic", NOTHING, Later),
        C::Invalid => ("is invalid, and watches nothing", NO_STEPS, Later),
        C::Anomalous => ("has a target with unusual values", NOTHING, Later),
        C::MemoryExhausted => ("is not evaluated: its namespace needs too much memory", NO_STEPS, Now),
        C::Conflict => ("does not act: another policy acts on the same pods", NO_STEPS, Now),
        C::PortMismatch => ("asks a port that does not answer", "that source has no values", Later),
        C::TelemetryLost => ("does not know the health of most targets", NO_STEPS, Now),
        C::StormActive => ("has had too many steps in a short time", NO_STEPS, Now),
        C::Healthy => ("selects no pod", "nothing: the policy watches nothing", Later),
        C::ChainStalled => ("has stalled", "no node of it is restarted while this lasts", Now),
        C::Diverged => {
            ("has nodes that disagree about a block", "no node of it is restarted while this lasts", Now)
        }
        C::Upgrading => ("is about to be upgraded", "no node of it is restarted while this lasts", Later),
        C::ClockSkew => ("is watched with clocks that differ", NOTHING, Later),
        C::WitnessedOutage => {
            ("has an outage according to its witnesses", "nothing: witnesses never cause a step", Now)
        }
        C::WitnessContradiction => ("has a witness that contradicts itself", NOTHING, Later),
        C::VoteMissing => {
            ("has a proposal that ends soon without our vote", "nothing: Mainstay does not vote", Later)
        }
        C::GovernanceUnknown => ("has had governance that cannot be read for an hour", NOTHING, Later),
        C::UpgradeUnprepared => ("has nodes that are not prepared for its upgrade", NOTHING, Later),
        C::UpgradeAtRisk => ("has nodes that will not pass its upgrade", "these nodes stop at the upgrade", Now),
        C::SlashingChanged => ("has new slashing parameters", NOTHING, Later),
        C::Blocked => ("cannot finish its failover", "nothing: another signer could sign twice", Now),
        C::DuplicateKey => ("shares its key with another pod, or a member uses another key", NOTHING, Now),
        C::DoubleSigned => ("is reported for a double signature", NOTHING, Now),
        C::Unlatched => ("has an active signer without its finalizer", NOTHING, Now),
        _ => return None,
    })
}

/// Such as `has stalled`.
pub const fn describe_effect(kind: ConditionType) -> &'static str {
    match find_words(kind) {
        Some((effect, ..)) => effect,
        None => "needs attention",
    }
}

impl Account {
    /// `subject`: such as `policy cosmos/hub`. The message of a condition says what to do, where more than its cause has to be said.
    pub fn of_condition(subject: &str, condition: &Condition) -> Option<Self> {
        let (effect, next, attention) = find_words(ConditionType::parse(&condition.type_)?)?;
        Some(Self {
            since: Some(condition.last_transition_time.0),
            evidence: condition.message.clone(),
            next: next.to_owned(),
            attention,
            advice: "repair what is named under Cause".to_owned(),
            ..Self::new(format!("{subject} {effect}"))
        })
    }
}
