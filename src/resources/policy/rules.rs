//! Health rules: conditions on signals.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{
    Forecast, SignalName,
    signals::{known_rule, known_signal, time_signals, unknown_rule, unknown_signal},
};
use crate::{Duration, Threshold, threshold::ends_with_one_of};

/// One condition on one signal. (The name `Rule` would collide with kube's schema derive.)
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(description = "One condition on one signal.")]
#[x_kube(validation = Rule::new("!(has(self.disabled) && self.disabled) || (self.name.startsWith('preset/') && ![has(self.signal), has(self.above), has(self.below), has(self.stalled), has(self.diverged), has(self.absent), has(self.__for__), has(self.breaching), has(self.clear)].exists(x, x))").message("disabled: true stands alone beside the name of a preset rule, such as {name: preset/lonely, disabled: true}"))]
#[x_kube(validation = Rule::new("(has(self.disabled) && self.disabled) || has(self.signal)").message("name the signal to evaluate, such as signal: head_lag"))]
#[x_kube(validation = Rule::new("(has(self.disabled) && self.disabled) || [has(self.above), has(self.below), has(self.stalled), has(self.diverged), has(self.absent), has(self.forecast)].filter(x, x).size() == 1").message("exactly one of above, below, stalled, diverged, absent and forecast"))]
#[x_kube(validation = Rule::new("!has(self.forecast) || !(has(self.disabled) && self.disabled)").message("a disabled rule has no forecast"))]
#[x_kube(validation = Rule::new("!(has(self.__for__) && has(self.breaching))").message("for or breaching, not both: for is an uninterrupted time, breaching counts samples"))]
#[x_kube(validation = Rule::new("!has(self.stalled) || (has(self.signal) && self.signal == 'head')").message("stalled needs the signal head: write signal: head"))]
#[x_kube(validation = Rule::new("!has(self.diverged) || (has(self.signal) && self.signal in ['block_hash', 'app_hash'])").message("diverged compares block_hash or app_hash with the network's: write signal: block_hash"))]
#[x_kube(validation = Rule::new("has(self.diverged) || !has(self.signal) || !(self.signal in ['block_hash', 'app_hash'])").message("hashes are only compared: write diverged: {}"))]
#[x_kube(validation = Rule::new("!has(self.diverged) || self.severity != 'Critical'").message("diverged needs severity: Quarantine or Warning: no restart brings a node back to the network's chain"))]
#[x_kube(validation = Rule::new("!has(self.absent) || self.severity == 'Warning'").message("absent needs severity: Warning, since Mainstay never acts on an unknown signal"))]
#[x_kube(validation = Rule::new("!has(self.clear) || ((!has(self.clear.below) || has(self.above)) && (!has(self.clear.above) || has(self.below)))").message("clear.below goes with above, and clear.above with below").field_path(".clear"))]
#[x_kube(validation = Rule::new(hysteresis("above", "below", "<=")).message("inverted hysteresis: clear.below must be at most above, and written in the same unit").field_path(".clear"))]
#[x_kube(validation = Rule::new(hysteresis("below", "above", ">=")).message("inverted hysteresis: clear.above must be at least below, and written in the same unit").field_path(".clear"))]
#[x_kube(validation = Rule::new(format!("!has(self.signal) || self.signal in {} || self.signal.startsWith('custom/') || ((!has(self.above) || !{}) && (!has(self.below) || !{}))", time_signals(), is_duration("self.above"), is_duration("self.below"))).message("this signal is not a time: write a plain number"))]
#[x_kube(validation = Rule::new(format!("!has(self.signal) || self.signal.endsWith('_ratio') || self.signal in ['gas_utilisation', 'feed_overdue'] || self.signal.startsWith('custom/') || ((!has(self.above) || !{}) && (!has(self.below) || !{}))", is_percentage("self.above"), is_percentage("self.below"))).message("this signal is not a share: write a plain number"))]
pub struct HealthRule {
    /// Name of the rule, unique in the policy. `preset/NAME` replaces that rule of the preset.
    #[schemars(length(min = 1, max = 63))]
    #[x_kube(validation = Rule::new(known_rule()).message(unknown_rule().as_str()))]
    pub name: String,
    /// Remove the preset rule of this name. (Not `off`, which kubectl reads as `false` by YAML 1.1, even as a key.)
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(description = "Remove the preset rule of this name.")]
    pub disabled: bool,
    /// The signal to evaluate.
    #[x_kube(validation = Rule::new(known_signal()).message(unknown_signal().as_str()))]
    pub signal: Option<SignalName>,
    /// The rule is breached while the signal is greater than this.
    pub above: Option<Threshold>,
    /// The rule is breached while the signal is less than this.
    pub below: Option<Threshold>,
    /// The rule is breached while the head does not rise although the network's head is ahead and rises.
    pub stalled: Option<Stalled>,
    /// The rule is breached while the node's block or application state differs from the network's at a final height.
    pub diverged: Option<Diverged>,
    /// The rule is breached while the signal is unknown.
    pub absent: Option<Absent>,
    /// The rule is breached while the signal is expected to reach a value within a time, or has reached it. Without a
    /// reliable forecast it is not breached.
    pub forecast: Option<Forecast>,
    /// How long the breach must last without interruption before the rule fires. Default: it fires at once.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub hold: Option<Duration>,
    /// Instead of `for`: how many of the last samples must breach the rule.
    pub breaching: Option<Breaching>,
    /// When a firing rule clears. Default: as soon as it is no longer breached.
    pub clear: Option<Clear>,
    /// Effect of a firing rule.
    #[serde(default)]
    pub severity: Severity,
}

/// The head does not rise.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Stalled {}

/// The node follows another chain than the network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Diverged {}

/// The signal is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Absent {}

/// A number of the last samples.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("self.samples <= self.of").message("samples must be at most of: 15 of the last 20, not 20 of 15"))]
pub struct Breaching {
    /// How many must breach the rule.
    #[schemars(range(min = 1, max = 64))]
    pub samples: i32,
    /// Out of how many. Samples without a value are not counted.
    #[schemars(range(min = 1, max = 64))]
    pub of: i32,
}

/// When a firing rule clears.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Clear {
    /// For `below` rules: the signal must be at least this.
    pub above: Option<Threshold>,
    /// For `above` rules: the signal must be at most this.
    pub below: Option<Threshold>,
    /// How long that must last without interruption.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub hold: Option<Duration>,
}

/// Effect of a firing rule.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
pub enum Severity {
    /// The rule is only reported.
    Warning,
    /// The target is unhealthy, and the escalation begins.
    #[default]
    Critical,
    /// The target is unhealthy, an alert is sent, and it is never restarted.
    Quarantine,
}

/// CEL: `clear.INNER` is on the healthy side of `OUTER`, so that a rule does not fire and clear at the same value.
fn hysteresis(outer: &str, inner: &str, relation: &str) -> String {
    let (edge, back) = (format!("self.{outer}"), format!("self.clear.{inner}"));
    let (edge_is_duration, back_is_duration) = (is_duration(&edge), is_duration(&back));
    // Cutting off the sign of a percentage would exceed the cost limit of Kubernetes 1.33, so the operator compares those.
    let has_percentage = format!("{} || {}", is_percentage(&edge), is_percentage(&back));
    format!(
        "!has({edge}) || !has(self.clear) || !has({back}) || {has_percentage} || ({edge_is_duration} \
         ? {back_is_duration} && duration({back}) {relation} duration({edge}) \
         : !{back_is_duration} && double({back}) {relation} double({edge}))"
    )
}

/// CEL: whether the threshold `field` has a unit of time.
fn is_duration(field: &str) -> String {
    ends_with_one_of(field, "smh")
}

fn is_percentage(field: &str) -> String {
    ends_with_one_of(field, "%")
}
