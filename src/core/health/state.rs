//! Health states and the evidence behind them.

use mainstay_resources::policy::Severity;
use serde::{Deserialize, Serialize};

use crate::signal::{Mono, Signal};

/// The rules about a wallet or a light client. The pod still has its other chains to serve.
const OF_ONE_CHAIN: [&str; 3] = ["preset/poor", "preset/empty", "preset/expiring"];

/// The health of a target.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TargetHealth {
    pub kind: HealthState,
    /// Since when `kind` has had its value.
    pub since: Mono,
    /// The rules that breach or fire, most severe first, then by name. Includes warnings, whatever the kind.
    pub findings: Vec<Finding>,
    /// For `Unknown`: the critical rule that cannot be evaluated, and why.
    pub unknown: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum HealthState {
    /// Every critical rule is evaluated and none breaches.
    Healthy,
    /// A critical rule breaches, but does not fire yet.
    Suspect,
    /// A critical rule fires.
    Unhealthy,
    /// A critical rule cannot be evaluated.
    #[default]
    Unknown,
}

/// A rule that breaches or fires.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "recorded decisions have these fields")]
pub struct Finding {
    pub rule: String,
    /// The signal it evaluates; missing in warnings by forecast, and in decisions recorded by older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signal: Option<Signal>,
    pub severity: Severity,
    /// Whether it fires; otherwise it only breaches.
    pub firing: bool,
    /// Whether the newest sample is good, so that the finding lasts only until enough others are.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clearing: bool,
    /// Whether it does not fire yet, but has lasted for `reroute.after`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reroutes: bool,
    /// Whether the pod has worked since the breach began, and not long ago.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub intermittent: bool,
    /// When the first breaching request was sent.
    pub breach_since: Mono,
    /// When the newest sample behind it was observed.
    pub observed_at: Mono,
    /// The message, with its numbers: `it is 31 blocks behind the network (limit 30 blocks)`.
    pub evidence: String,
}

impl HealthState {
    /// All states, in the order in which they are shown.
    pub const ALL: [Self; 4] = [Self::Healthy, Self::Suspect, Self::Unhealthy, Self::Unknown];

    /// Its name in manifests and metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Healthy => "Healthy",
            Self::Suspect => "Suspect",
            Self::Unhealthy => "Unhealthy",
            Self::Unknown => "Unknown",
        }
    }
}

impl TargetHealth {
    /// The findings of severity critical or quarantine.
    pub fn critical(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.severity >= Severity::Critical)
    }

    /// Whether its only fault is that it answers only now and then.
    pub fn is_intermittent(&self) -> bool {
        self.critical().next().is_some()
            && self.critical().all(|finding| finding.intermittent && finding.signal == Some(Signal::Reachable))
    }

    /// The first that fires on this signal, and not only until enough samples are good.
    pub fn find_firing(&self, signal: Signal) -> Option<&Finding> {
        self.firing().find(|finding| finding.signal == Some(signal) && !finding.clearing)
    }

    /// Whether a critical rule on this signal breaches or fires.
    pub fn breaches(&self, signal: Signal) -> bool {
        self.critical().any(|finding| finding.signal == Some(signal))
    }

    /// What a decision can depend on, without the numbers.
    pub(crate) fn outline(&self) -> (HealthState, Vec<(String, [bool; 3])>) {
        let outline = |of: &Finding| {
            (of.rule.clone(), [of.firing, of.reroutes, of.firing && of.intermittent && !of.clearing])
        };
        (self.kind, self.findings.iter().map(outline).collect())
    }

    /// The findings that make the target unhealthy.
    pub fn firing(&self) -> impl Iterator<Item = &Finding> {
        self.critical().filter(|finding| finding.firing)
    }

    /// The findings that call for a step: the firing ones, and those that are enough for re-routing.
    pub fn grounds(&self) -> impl Iterator<Item = &Finding> {
        self.firing().chain(self.findings.iter().filter(|finding| finding.reroutes))
    }

    /// Whether a missing answer is among the grounds for a step: it may be caused by the observer's own network.
    pub fn is_a_silence(&self) -> bool {
        self.grounds().any(|finding| finding.signal == Some(Signal::Reachable))
    }

    /// Whether the target must be kept as it is, because a restart does not repair it.
    pub fn quarantined(&self) -> bool {
        self.firing().any(|finding| finding.severity == Severity::Quarantine && !self.gives_way(finding))
    }

    /// Whether a finding only announces a loss, or is about one chain, so that it must not block the repair of another fault.
    pub fn gives_way(&self, finding: &Finding) -> bool {
        let mut faults = self.firing().filter(|fault| fault.severity == Severity::Critical && !fault.clearing);
        match finding.rule.as_str() {
            // A validator that is close to jail needs that repair all the more.
            "preset/missing" => faults.next().is_some(),
            // They may explain a late packet, but no hang.
            rule if OF_ONE_CHAIN.contains(&rule) => faults.any(|fault| fault.signal == Some(Signal::Reachable)),
            _ => false,
        }
    }

    /// Whether all that is wrong is a wallet or a light client, with the late packets that an empty wallet explains.
    pub fn needs_only_its_owner(&self) -> bool {
        let has_no_funds = self.firing().any(|finding| finding.rule == "preset/empty");
        let is_for_the_owner = |finding: &Finding| {
            OF_ONE_CHAIN.contains(&finding.rule.as_str())
                || (has_no_funds && finding.signal == Some(Signal::RelayBacklogAge))
        };
        matches!(self.kind, HealthState::Suspect | HealthState::Unhealthy)
            && self.critical().next().is_some()
            && self.critical().all(is_for_the_owner)
    }
}
