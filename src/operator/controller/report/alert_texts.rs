//! The conditions of policies and networks that have an alert, and the text of an alert about pods.

use jiff::Timestamp;
use mainstay_analysis::incidents::{Account, UpgradeCare, conditions::describe_effect};
use mainstay_resources::reported::{Attention, Cause, ConditionType};

use super::alerts::ConditionAlert;
use crate::notify::Severity;

/// Conditions that have an alert.
pub(super) const POLICY: [ConditionAlert<'static>; 16] = [
    caused(Cause::Key, ConditionType::DoubleSigned),
    // A pod is gone for a moment when it is replaced.
    ConditionAlert { after: 60_000, ..caused(Cause::Configuration, ConditionType::ReplicasReset) },
    warning(ConditionType::RunningOut),
    warning(ConditionType::RepairBlocked),
    warning(ConditionType::Recurring),
    // The pod that has failed has an alert of its own, unless it was rolled back.
    warning(ConditionType::RolloutStopped),
    ConditionAlert { after: 24 * 3_600_000, ..warning(ConditionType::RollingOut) },
    warning(ConditionType::VolumesLeft),
    warning(ConditionType::Backlog),
    ConditionAlert { after: 3_600_000, ..warning(ConditionType::SignalsMissing) },
    ConditionAlert { after: 900_000, ..warning(ConditionType::Optimistic) },
    ConditionAlert { after: 600_000, ..warning(ConditionType::SignaturesUnknown) },
    warning(ConditionType::Invalid),
    warning(ConditionType::Anomalous),
    lasting(ConditionType::MemoryExhausted),
    ConditionAlert { after: 300_000, ..lasting(ConditionType::Conflict) },
];

/// Conditions of the chain that have an alert.
pub(super) const fn network(
    cause_of_stall: Cause,
    upgrade: UpgradeCare,
    of_split: Severity,
) -> [ConditionAlert<'static>; 10] {
    [
        lasting(ConditionType::WitnessedOutage),
        warning(ConditionType::WitnessContradiction),
        warning(ConditionType::VoteMissing),
        ConditionAlert { after: 3_600_000, ..warning(ConditionType::GovernanceUnknown) },
        warning(ConditionType::UpgradeUnprepared),
        caused(Cause::UpgradeNeeded, ConditionType::UpgradeAtRisk),
        warning(ConditionType::SlashingChanged),
        ConditionAlert {
            key: ConditionType::Stalled,
            after: if matches!(upgrade, UpgradeCare::Unattended) { UpgradeCare::LONGEST_HALT } else { 0 },
            ..caused(cause_of_stall, ConditionType::ChainStalled)
        },
        // The answers that make a majority come one after the other.
        ConditionAlert { severity: of_split, after: 15_000, ..caused(Cause::WrongState, ConditionType::Diverged) },
        ConditionAlert {
            severity: if matches!(upgrade, UpgradeCare::Manual) { Severity::Page } else { Severity::Notify },
            ..caused(Cause::UpgradeNeeded, ConditionType::Upgrading)
        },
    ]
}

/// The account, and the command that shows it as it is later.
pub(super) fn describe(account: &Account, namespace: &str, policy: &str, now: Timestamp) -> String {
    format!("{}\nMore: mainstay explain nhp/{policy} -n {namespace}", account.to_text(now))
}

/// An alert for as long as a condition is true.
const fn lasting(kind: ConditionType) -> ConditionAlert<'static> {
    ConditionAlert {
        kind,
        key: kind,
        after: 0,
        title: describe_effect(kind),
        severity: Severity::Page,
        cause: None,
    }
}

/// The same for a condition that keeps targets from working.
const fn caused(cause: Cause, kind: ConditionType) -> ConditionAlert<'static> {
    ConditionAlert { cause: Some(cause), ..lasting(kind) }
}

/// The same for what can wait for working hours.
const fn warning(kind: ConditionType) -> ConditionAlert<'static> {
    ConditionAlert { severity: Severity::Notify, ..lasting(kind) }
}

/// Gives a notice what a sink can route by.
pub(super) fn classify(notice: &mut crate::notify::Notice, account: &Account) {
    notice.incident = Some(account.incident.clone()).filter(|id| !id.is_empty());
    notice.is_guess = account.is_guess;
    notice.has_recovered = account.has_recovered;
    notice.can_wait = account.attention == Attention::Later || account.has_recovered;
}
