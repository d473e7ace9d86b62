//! Everything that a decision is based on.

use mainstay_resources::NetworkLedgerSpec;
use serde::{Deserialize, Serialize};

use super::{
    Step,
    ledger::{Allowance, budget::Spending},
};
use crate::{
    facts::{ChainFacts, JoinedFacts, Live, Results, TargetFacts},
    health::Finding,
    policy::{NetworkPlan, Policy},
    signal::{Mono, Now},
};

#[derive(Clone, Debug)]
pub struct Facts<'a> {
    pub policy: &'a Policy,
    pub network: &'a NetworkPlan,
    /// As last read; the concurrency lock itself is taken by compare-and-swap.
    pub ledger: &'a NetworkLedgerSpec,
    /// This installation, as `namespace/name`.
    pub installation: &'a str,
    pub target: &'a TargetFacts,
    pub fleet: FleetFacts,
    pub results: &'a Results,
    pub chain: &'a ChainFacts,
    /// The other networks that the target depends on.
    pub joined: &'a [JoinedFacts],
    /// Read live before an act; from the cache when a step is proposed.
    pub live: &'a Live,
    pub hours: &'a Hours,
    pub own: OwnFacts,
    pub now: Now,
}

/// The targets of the policy, counted. "Others" are all but the target of the decision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FleetFacts {
    pub targets: u32,
    /// Others that are healthy and have no concurrency lock.
    pub healthy_others: u32,
    pub unknown: u32,
    pub unhealthy: u32,
    pub suspect: u32,
    /// Since when another target has been continuously healthy: the longest such time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy_since: Option<Mono>,
    /// Unhealthy targets on the same Kubernetes node, itself among them.
    #[serde(default)]
    pub unhealthy_here: u32,
    #[serde(default)]
    pub well_elsewhere: u32,
    /// Unhealthy targets in the same zone, itself among them; 0 if its zone is unknown.
    #[serde(default)]
    pub unhealthy_in_zone: u32,
    #[serde(default)]
    pub well_in_zone: u32,
    /// How many more targets there are than ten minutes ago; 0 shortly after the policy was first seen.
    #[serde(default)]
    pub new_targets: u32,
    /// Whether every target that was restarted in its current incident has recovered.
    #[serde(default)]
    pub trial_allowed: bool,
    /// Others that left their Services too recently to show whether they recover without load.
    #[serde(default)]
    pub just_left: u32,
    /// Others that recovered after they had left their Services, a short time ago.
    #[serde(default)]
    pub relieved: u32,
    /// Whether the targets share an overload.
    #[serde(rename = "anyRelieved", default, skip_serializing_if = "std::ops::Not::not")]
    pub overloaded: bool,
}

/// Whether the policy's windows allow steps now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Hours {
    /// Why no step may begin now.
    pub closed: Option<String>,
    pub until: Option<Mono>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OwnFacts {
    /// Age of the pod cache (milliseconds).
    pub cache_age: u64,
    /// Whether the CRDs of the cluster are at least as new as this build.
    pub schema_current: bool,
    /// Whether admission control ties every approval to its author.
    #[serde(default)]
    pub approvals_guarded: bool,
}

impl Hours {
    /// Evaluates the windows by the API server's clock, because the clock of this process may be wrong.
    pub fn of(policy: &Policy, now: Now) -> Self {
        let closed = crate::policy::closed(&policy.limits.windows, now.server.0);
        let until = closed
            .as_ref()
            .and_then(|(_, until)| *until)
            .map(|until| now.mono.plus(u64::try_from(until.saturating_sub(now.server.0)).unwrap_or(0)));
        Self { closed: closed.map(|(why, _)| why), until }
    }
}

impl Facts<'_> {
    pub fn allowance(&self, step: Step) -> Allowance<'_> {
        Allowance::of(step, self.target, (self.policy, self.network), (self.results, self.fleet.targets), self.now)
    }

    pub fn spending(&self, step: Step) -> Spending<'_> {
        Spending {
            allowance: self.allowance(step),
            ledger: self.ledger,
            policy: self.policy,
            of_network: &self.network.budget,
            slot: &self.target.slot,
            simulated: self.simulated(),
        }
    }

    /// When the oldest firing breach began, or else the oldest that is enough for re-routing.
    pub fn breach_since(&self) -> Mono {
        let (health, since) = (&self.target.health, |finding: &Finding| finding.breach_since);
        health.firing().map(since).min().or_else(|| health.grounds().map(since).min()).unwrap_or(self.now.mono)
    }

    /// Whether the step is a dry run: it is recorded, but not taken.
    pub fn simulated(&self) -> bool {
        !self.policy.mode.acts() && !self.target.by_hand
    }
}
