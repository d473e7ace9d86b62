//! What to show, as in the address of a page.

use mainstay_analysis::incidents::Incident;
use mainstay_resources::NodeHealthPolicy;
use serde::Deserialize;

use super::State;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Filter {
    pub network: String,
    pub namespace: String,
    pub role: String,
    /// The name of a health state.
    pub health: String,
    /// A part of the name of a pod or a policy.
    pub q: String,
    /// The period of the figures about incidents.
    pub days: Option<std::num::NonZeroU8>,
}

impl Filter {
    pub const ROLES: [&str; 6] = ["FullNode", "Sentry", "Validator", "Signer", "Relayer", "Oracle"];
    pub const STATES: [&str; 7] =
        ["Unhealthy", "Suspect", "Unknown", "Warning", "Repairing", "Recovering", "Healthy"];

    /// A misspelt word would look like a fleet without a problem.
    pub fn check(&self) -> Result<(), String> {
        for (name, given, known) in
            [("role", &self.role, &Self::ROLES[..]), ("health", &self.health, &Self::STATES)]
        {
            if !given.is_empty() && !known.iter().any(|word| word.eq_ignore_ascii_case(given)) {
                return Err(format!("In the address, {name} has to be one of {}.", known.join(", ")));
            }
        }
        Ok(())
    }

    /// Whether it leaves out a part of the fleet.
    pub fn is_set(&self) -> bool {
        *self != Self { days: self.days, ..Self::default() }
    }

    pub fn accepts(&self, policy: &NodeHealthPolicy) -> bool {
        self.has_place(&policy.spec.network, policy.metadata.namespace.as_deref().unwrap_or_default())
            && (self.role.is_empty() || self.role.eq_ignore_ascii_case(&format!("{:?}", policy.spec.role)))
    }

    pub fn has_place(&self, network: &str, namespace: &str) -> bool {
        (self.network.is_empty() || self.network == network)
            && (self.namespace.is_empty() || self.namespace == namespace)
    }

    pub fn has_incident(&self, state: &State, incident: &Incident) -> bool {
        let has_role =
            || state.find_policy(&incident.namespace, &incident.policy).is_some_and(|of| self.accepts(of));
        self.has_place(&incident.network, &incident.namespace)
            && (self.finds(&incident.policy) || incident.pods.iter().any(|pod| self.finds(pod)))
            && (self.role.is_empty() || has_role())
    }

    /// Whether a name contains the search text, whatever the letter case.
    pub fn finds(&self, name: &str) -> bool {
        self.q.is_empty() || name.to_lowercase().contains(&self.q.trim().to_lowercase())
    }

    pub fn wants(&self, health: &str) -> bool {
        self.health.is_empty() || self.health.eq_ignore_ascii_case(health)
    }
}
