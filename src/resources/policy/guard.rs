//! Guards and limits of a policy.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::{Duration, HealthyShare};

/// Guards and limits. Omitted fields have the preset's values.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.evidenceMaxAge) || !self.evidenceMaxAge.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.evidenceMaxAge) >= duration('2s') && duration(self.evidenceMaxAge) <= duration('5m'))").message("evidenceMaxAge: between 2s and 5m").field_path(".evidenceMaxAge"))]
pub struct Guard {
    /// How many of the *other* targets must be healthy. A percentage p of n targets means min(ceil(p·n), n−1), so that
    /// Mainstay can act in a small set whose other targets are healthy; a whole number is never reduced. Unknown and
    /// opted-out targets count in n. Default: 51%, which does not keep a pod that does no work from a trial restart.
    pub min_healthy: Option<HealthyShare>,
    /// Maximum number of concurrent disruptive actions of this policy. 0: no automatic action. Default: 1, but pods that do no
    /// work follow a successful trial restart together.
    #[schemars(range(min = 0, max = 1000))]
    pub max_concurrent: Option<i32>,
    /// How long a target must be healthy before its next breach counts as a new incident, in which all attempts are
    /// available again.
    pub new_incident_after: Option<Duration>,
    /// Blocks actions on a node that catches up.
    pub progress: Option<ProgressGuard>,
    /// For validators: delays the restart of one that still signs, and of what it needs, past its next proposal.
    pub duties: Option<DutyGuard>,
    /// The targets are members of one quorum: one that takes part is restarted only if the threshold holds without it.
    pub quorum: Option<QuorumGuard>,
    /// Maximum number of actions of this policy per time. An `actions` of 0 means no automatic action. Default: the preset's,
    /// which counts only actions that have not helped.
    #[schemars(length(max = 4))]
    pub budget: Option<Vec<Budget>>,
    /// Maximum number of actions on one target per time, in addition to the policy's budget.
    #[schemars(length(max = 4))]
    pub budget_per_target: Option<Vec<Budget>>,
    /// After actions on many targets in a short time, further actions wait and an alert is sent.
    pub storm: Option<Storm>,
    /// Recurring times in which no action is started, or outside of which none is. Alerts and re-routing go on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub windows: Vec<Window>,
    /// No action on a pod younger than this.
    pub warm_up: Option<Duration>,
    /// Mainstay does not act on evidence that is older than this.
    pub evidence_max_age: Option<Duration>,
    /// Reasons for a pause, as text. No new action is started while the list is not empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 1, max = 253)))]
    pub pause: Vec<String>,
    /// Which approvals a step needs in mode `Approve`.
    pub approvals: Option<Approvals>,
}

/// Which approvals a step needs.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Approvals {
    /// How many users must approve a step, each with a `RemediationApproval`. The user who requested the step does not
    /// count. Default: 1.
    #[schemars(range(min = 1, max = 5))]
    pub required: i32,
}

/// A quorum that its program does not report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuorumGuard {
    /// How many members have to take part.
    #[schemars(range(min = 1, max = 100))]
    pub threshold: u8,
    /// All members, those outside this cluster included.
    #[schemars(range(min = 1, max = 100))]
    pub members: u8,
}

/// When a node that catches up makes progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProgressGuard {
    /// No action is taken on the node if its head rose within this time.
    pub within: Duration,
}

/// How a restart avoids the proposals and leader slots of a validator.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DutyGuard {
    /// A restart waits until no proposal is due within this time; at most 1h.
    pub clear_for: Option<Duration>,
    /// The longest wait, from when the target became unhealthy; at most 1h. `1ms` turns the guard off.
    pub wait_at_most: Option<Duration>,
}

/// Many failures in a short time usually have one common cause, which restarts do not remove.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!self.per.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.per) >= duration('1m') && duration(self.per) <= duration('24h'))").message("per: between 1m and 24h").field_path(".per"))]
#[x_kube(validation = Rule::new("!self.cooldown.matches('^[0-9]{1,6}(ms|s|m|h)$') || duration(self.cooldown) <= duration('24h')").message("cooldown: at most 24h").field_path(".cooldown"))]
pub struct Storm {
    /// Number of targets.
    #[schemars(range(min = 2, max = 1000))]
    pub targets: i32,
    /// Time within which they had an action.
    pub per: Duration,
    /// How long no further action is started.
    pub cooldown: Duration,
}

/// A recurring time in which actions are either denied or allowed.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.deny) != has(self.allow)").message("exactly one of deny and allow"))]
pub struct Window {
    /// No action is started in this time.
    pub deny: Option<Schedule>,
    /// Actions are started only in this time, or in another allowed one.
    pub allow: Option<Schedule>,
    /// Why; shown when the window blocks an action.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253))]
    pub reason: String,
}

/// Start and duration of a window.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!self.duration.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.duration) >= duration('1m') && duration(self.duration) <= duration('168h'))").message("duration: between 1m and 168h").field_path(".duration"))]
pub struct Schedule {
    /// Start, in cron syntax: minute, hour, day of month, month, day of week (`0 9 * * MON`).
    #[schemars(length(min = 9, max = 120), regex(pattern = r"^[^ ]+( [^ ]+){4}$"))]
    pub cron: String,
    /// How long it lasts.
    pub duration: Duration,
    /// Time zone, by its name in the IANA database.
    #[serde(default = "utc")]
    #[schemars(length(min = 1, max = 64), regex(pattern = r"^[A-Za-z][A-Za-z0-9_+/-]*$"))]
    pub time_zone: String,
}

fn utc() -> String {
    "UTC".into()
}

/// A maximum number of actions per time.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!self.per.matches('^[0-9]{1,6}(ms|s|m|h)$') || (duration(self.per) >= duration('1m') && duration(self.per) <= duration('168h'))").message("per: between 1m and 168h").field_path(".per"))]
pub struct Budget {
    /// Maximum number of actions.
    #[schemars(range(min = 0, max = 100))]
    pub actions: i32,
    /// The time in which they are counted.
    pub per: Duration,
}
