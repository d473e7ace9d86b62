//! What only the operator's memory has. `mainstay dashboard` reads it as JSON, perhaps from another version.

use jiff::{SignedDuration, Timestamp};
use mainstay_resources::policy::Matching;
use serde::{Deserialize, Serialize};

/// The result of asking for one target.
#[derive(Clone, Debug)]
pub enum Lookup {
    Found(Box<Details>),
    /// Its pod exists, and this is why its values cannot be read.
    WithoutValues(String),
    /// Why it is unknown whether its pod exists.
    Unreadable(String),
    /// The policy selects no such pod.
    Absent,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct FoundTargets {
    pub targets: Vec<TargetRow>,
    /// With those that are left out.
    pub count: usize,
    /// Why some may be missing.
    pub note: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PolicyDetails {
    pub targets: Vec<TargetRow>,
    /// With those that are left out.
    pub count: usize,
    /// The height of the last block of the validators.
    pub height: u64,
    pub upgrade: Option<UpgradeDetails>,
    /// Why values or targets are missing.
    pub note: Option<String>,
}

/// The next upgrade, and how many pods of a policy will pass it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UpgradeDetails {
    pub name: String,
    /// `None` for one that begins at a time.
    pub height: Option<u64>,
    /// `None` once it is reached, and while the head is unknown.
    pub due_at: Option<Timestamp>,
    pub pods: usize,
    pub ready: usize,
}

/// A target in a list. Its values have their units, and are `None` where they are unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TargetRow {
    pub namespace: String,
    pub policy: String,
    pub pod: String,
    /// The name of its health state.
    pub health: String,
    pub behind: Option<String>,
    pub peers: Option<String>,
    pub disk: Option<String>,
    pub unsigned_for: Option<String>,
    pub allowed_misses_used: Option<String>,
    /// What a validator did in the last blocks, oldest first.
    pub blocks: Vec<Mark>,
    /// Whether it is the one node of its policy that gets new connections.
    pub is_upstream: bool,
    pub is_out_of_rotation: bool,
    pub needs: Vec<Partners>,
    pub upgrade: Option<UpgradeOutlook>,
}

/// The pods of a policy that a target needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Partners {
    pub policy: String,
    #[serde(rename = "match")]
    pub matching: Matching,
    pub pods: Vec<Partner>,
    /// With those that are left out.
    pub count: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Partner {
    pub pod: String,
    pub health: String,
    pub is_in_use: bool,
}

/// Whether a pod will pass the next upgrade.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UpgradeOutlook {
    pub image: String,
    /// Whether that is the image of the upgrade.
    pub has_release: bool,
    /// Whether it stops, and stays so until a person acts.
    pub is_at_risk: bool,
    pub problem: Option<String>,
}

/// The latest values of a target.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Details {
    pub health: String,
    pub signals: Vec<SignalValue>,
    /// What the histories of its signals cover, in equal parts.
    pub period: Option<Period>,
    /// Since when the operator process observes the policy.
    pub observed_since: Option<Timestamp>,
    /// Its changes of health in the last hour, with the new state of each.
    pub changes: Vec<(Timestamp, String)>,
    /// What a validator did in the last blocks, oldest first.
    pub blocks: Vec<Mark>,
    /// Height of the last one.
    pub height: u64,
    /// Each event with its time.
    pub forecasts: Vec<(String, mainstay_core::signal::Arrival)>,
    pub anomalies: Vec<(Timestamp, String)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    pub from: Timestamp,
    pub until: Timestamp,
}

impl Period {
    pub fn ending_at(until: Timestamp, millis: u64) -> Self {
        let length = SignedDuration::from_millis(millis.cast_signed());
        Self { from: until.saturating_sub(length).unwrap_or(until), until }
    }

    /// Where an instant lies, from 0 to 100.
    pub fn percent(self, at: Timestamp) -> f64 {
        let length = self.from.duration_until(self.until).as_secs_f64().max(1.0);
        (1000.0 * self.from.duration_until(at).as_secs_f64() / length).clamp(0.0, 1000.0).round() / 10.0
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SignalValue {
    pub name: String,
    /// With its unit, or why it is unknown.
    pub value: Result<String, String>,
    /// The rules about it, as a policy writes them.
    pub rules: Vec<String>,
    #[serde(default)]
    pub is_breached: bool,
    #[serde(default)]
    pub thresholds: Vec<Threshold>,
    /// Its worst value in each part of the period, in its unit.
    #[serde(default)]
    pub history: Vec<Option<f64>>,
    /// The same for other replicas of the policy.
    #[serde(default)]
    pub siblings: Vec<Vec<Option<f64>>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Threshold {
    pub value: f64,
    pub is_minimum: bool,
    pub only_warns: bool,
}

/// What a validator did in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Mark {
    Proposed,
    Signed,
    /// Most others signed.
    MissedAlone,
    /// Many others did not sign either.
    MissedWithMany,
}
