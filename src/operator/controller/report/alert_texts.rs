//! The titles and texts of the alerts about policies, networks and remediations.

use jiff::Timestamp;
use mainstay_core::plan::record::Account;
use mainstay_resources::reported::{Cause, ConditionType};
use mainstay_resources::{NodeRemediation, PageAction};

use super::{
    alerts::ConditionAlert,
    remediation::{action, labels, uid},
};
use crate::notify::{Alert, Notice, Severity};

/// Conditions that have an alert.
pub(super) const POLICY: [ConditionAlert<'static>; 12] = [
    // A pod is gone for a moment when it is replaced.
    ConditionAlert {
        after: 60_000,
        ..caused(
            Cause::Configuration,
            ConditionType::ReplicasReset,
            "cannot fail over: something else sets the replicas",
        )
    },
    warning(ConditionType::RunningOut, "has a target that reaches a limit soon"),
    warning(ConditionType::RepairBlocked, "has a target whose disk or memory cannot be raised"),
    // The pod that has failed has an alert of its own, unless it was rolled back.
    warning(ConditionType::RolloutStopped, "has stopped its rollout at a pod that failed"),
    ConditionAlert {
        after: 24 * 3_600_000,
        ..warning(ConditionType::RollingOut, "has not finished its rollout in a day")
    },
    warning(ConditionType::Backlog, "has a relayer whose backlog does not clear"),
    ConditionAlert {
        after: 3_600_000,
        ..warning(ConditionType::SignalsMissing, "has had rules without a value for an hour")
    },
    ConditionAlert {
        after: 900_000,
        ..warning(ConditionType::Optimistic, "has a beacon node that stays optimistic")
    },
    warning(ConditionType::Invalid, "is invalid, and watches nothing"),
    warning(ConditionType::Anomalous, "has a target with unusual values"),
    lasting(ConditionType::MemoryExhausted, "is not evaluated: its namespace needs too much memory"),
    ConditionAlert {
        after: 300_000,
        ..lasting(ConditionType::Conflict, "does not act: another policy acts on the same pods")
    },
];

/// What the nodes of a network need at the height of an upgrade.
#[derive(Clone, Copy)]
pub(super) enum UpgradeCare {
    /// The height is near, and every node passes it without a person.
    Unattended,
    /// Mainstay switches nodes, and `UpgradeAtRisk` says what hinders that.
    Hindered,
    /// A person switches them, and is paged when the time has come.
    Manual,
}

/// Validators of other parties may take this long to switch (milliseconds).
const UPGRADE_HALT: i64 = 30 * 60_000;

/// Conditions of the chain that have an alert.
pub(super) const fn network(cause_of_stall: Cause, upgrade: UpgradeCare) -> [ConditionAlert<'static>; 10] {
    [
        lasting(ConditionType::WitnessedOutage, "has an outage according to its witnesses"),
        warning(ConditionType::WitnessContradiction, "has a witness that contradicts itself"),
        warning(ConditionType::VoteMissing, "has a proposal that ends soon without our vote"),
        ConditionAlert {
            after: 3_600_000,
            ..warning(ConditionType::GovernanceUnknown, "has had governance that cannot be read for an hour")
        },
        warning(ConditionType::UpgradeUnprepared, "has nodes that are not prepared for its upgrade"),
        caused(Cause::UpgradeNeeded, ConditionType::UpgradeAtRisk, "has nodes that will not pass its upgrade"),
        warning(ConditionType::SlashingChanged, "has new slashing parameters"),
        ConditionAlert {
            key: ConditionType::Stalled,
            after: if matches!(upgrade, UpgradeCare::Unattended) { UPGRADE_HALT } else { 0 },
            ..caused(cause_of_stall, ConditionType::ChainStalled, "has stalled")
        },
        caused(Cause::WrongState, ConditionType::Diverged, "has nodes that disagree about a block"),
        ConditionAlert {
            severity: if matches!(upgrade, UpgradeCare::Manual) { Severity::Page } else { Severity::Notify },
            ..caused(Cause::UpgradeNeeded, ConditionType::Upgrading, "is about to be upgraded")
        },
    ]
}

/// An alert for as long as a condition is true.
const fn lasting(kind: ConditionType, title: &'static str) -> ConditionAlert<'static> {
    ConditionAlert { kind, key: kind, after: 0, title, severity: Severity::Page, cause: None }
}

/// The same for a condition that keeps targets from working.
const fn caused(cause: Cause, kind: ConditionType, title: &'static str) -> ConditionAlert<'static> {
    ConditionAlert { cause: Some(cause), ..lasting(kind, title) }
}

/// The same for what can wait for working hours.
const fn warning(kind: ConditionType, title: &'static str) -> ConditionAlert<'static> {
    ConditionAlert { severity: Severity::Notify, ..lasting(kind, title) }
}

/// The alert about a step that waits for approval: one key for each replica of the workload.
pub(super) fn question(object: &NodeRemediation, sinks: &[String]) -> Alert {
    let (spec, meta) = (&object.spec, &object.metadata);
    let (name, namespace) =
        (meta.name.as_deref().unwrap_or_default(), meta.namespace.as_deref().unwrap_or_default());
    let title = format!("{} {} waits for approval", action(object), spec.target.pod);
    let text = format!(
        "rules: {}; to review: mainstay approve {name} -n {namespace} --show; to approve: the same without --show{}",
        spec.rules.join(", "),
        evidence(object)
    );
    let key = format!("{}/{}/approval", spec.policy.uid, spec.target.slot);
    alert(object, sinks, key, title, text)
}

/// The alert of a step `page`, to the sinks in its journal entry.
pub fn page(object: &NodeRemediation) -> Alert {
    let spec = &object.spec;
    let page = spec.action.page.clone().unwrap_or(PageAction { sinks: Vec::new(), text: String::new() });
    let key = format!("{}/{}/{}", spec.policy.uid, spec.target.slot, uid(object));
    let Account { diagnosis, before, .. } = Account::of(&spec.decision);
    let advice = diagnosis.map(|diagnosis| format!("What to do: {}", diagnosis.advice));
    let text = [page.text].into_iter().chain(before).chain(advice).collect::<Vec<_>>().join("\n");
    alert(object, &page.sinks, key, format!("{} needs an operator", spec.target.pod), text)
}

/// The alert about a step whose outcome is unknown: Mainstay does not try again.
pub(super) fn unverified(object: &NodeRemediation, sinks: &[String]) -> Alert {
    let status = object.status.clone().unwrap_or_default();
    let title = format!("{} {}: {}", action(object), object.spec.target.pod, status.reason);
    let text = status.message + &evidence(object);
    alert(object, sinks, format!("{}/{:?}", uid(object), status.phase), title, text)
}

/// The cause and the evidence at the time of the decision, as further lines of a text.
pub(super) fn evidence(object: &NodeRemediation) -> String {
    let Account { diagnosis, evidence, .. } = Account::of(&object.spec.decision);
    let cause = diagnosis.map(|diagnosis| diagnosis.to_string());
    let change = describe_change(object).map(|change| format!("Change: {change}"));
    change.iter().chain(&cause).chain(&evidence).flat_map(|line| ["\n", line]).collect()
}

/// For a step whose changes depend on more than the policy.
pub(super) fn describe_change(object: &NodeRemediation) -> Option<String> {
    let step = mainstay_core::plan::Step::of(&object.spec.action).spec();
    (step.describe)(&object.spec.action).filter(|_| step.is_planned)
}

pub(super) fn cause(object: &NodeRemediation) -> Option<Cause> {
    Account::of(&object.spec.decision).diagnosis.map(|diagnosis| diagnosis.cause)
}

fn alert(object: &NodeRemediation, sinks: &[String], dedupe_key: String, title: String, text: String) -> Alert {
    let began = object.metadata.creation_timestamp.as_ref().map_or(Timestamp::UNIX_EPOCH, |time| time.0);
    let notice = Notice {
        dedupe_key,
        severity: Severity::Page,
        title,
        text,
        cause: cause(object),
        labels: labels(object),
        starts_at: began,
    };
    Alert { sinks: sinks.to_vec(), notice }
}
