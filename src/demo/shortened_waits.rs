//! PURE. Says where a policy of the demonstration waits less than its preset.

use mainstay_core::policy::{self, Policy, Trigger};
use mainstay_resources::{DecodeStrictly, Duration, Network, NodeHealthPolicy};
use serde_json::Value;

use super::{DemoError, FLEET, stage::documents};

/// For the policy of this name in [`FLEET`].
pub(super) fn describe(name: &str) -> Result<String, DemoError> {
    let objects: Vec<Value> = documents(FLEET).collect::<Result<_, _>>()?;
    let find = |kind: &str, name: &str| {
        objects.iter().find(|of| of["kind"] == kind && of["metadata"]["name"] == name).cloned().unwrap_or_default()
    };
    let object =
        NodeHealthPolicy::decode_strictly(find("NodeHealthPolicy", name)).map_err(std::io::Error::other)?;
    let network =
        Network::decode_strictly(find("Network", &object.spec.network)).map_err(std::io::Error::other)?.spec;
    let own = policy::validate(&object, &network).map_err(std::io::Error::other)?;
    let base = policy::preset(&network, own.role);
    let rules = base.rules.into_iter().map(|(rule, _)| rule).collect();
    let preset = Policy { rules, escalation: base.escalation, limits: base.limits, ..own.clone() };
    let usual = waits(&preset);
    let shortened = waits(&own).into_iter().filter_map(|(what, wait)| {
        let (_, usual) = usual.iter().find(|(other, usual)| *other == what && wait < *usual)?;
        Some(format!("{what} {} instead of {}", Duration::from_millis(wait), Duration::from_millis(*usual)))
    });
    Ok(format!(
        "The policy {name} waits less than its preset: {}. `mainstay drill` shows the times of the presets.",
        shortened.collect::<Vec<_>>().join(", ")
    ))
}

/// Each with its name, in milliseconds.
fn waits(policy: &Policy) -> Vec<(&str, u64)> {
    let rules = policy.rules.iter().filter_map(|rule| match rule.trigger {
        Trigger::For(wait) => Some((rule.name.trim_start_matches("preset/"), wait)),
        Trigger::Samples { .. } => None,
    });
    let cooldown = policy.escalation.restart.as_ref().map(|restart| ("cooldown", restart.cooldown));
    rules.chain([("warmUp", policy.limits.warm_up)]).chain(cooldown).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Scenario;

    #[test]
    fn every_scenario_names_its_shortened_waits() {
        for scenario in crate::NAMES.map(|name| Scenario::find(name).unwrap()) {
            let text = describe(scenario.policy()).unwrap();
            assert!(text.contains("silent 3s instead of") && text.contains("warmUp 3s instead of"), "{text}");
        }
    }
}
