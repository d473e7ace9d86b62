//! PURE. What would happen to a failing pod of each policy, with the policies that are alike in one entry.

use std::collections::BTreeMap;

use mainstay_core::{limitations::describe_protection, policy::words::duration, signal::text::line};
use mainstay_resources::policy::{Protection, RestartWait};
use serde::Serialize;

use super::{Filter, State, names};

#[derive(Debug, Serialize)]
pub struct ProtectedPolicies {
    /// As `namespace/name`.
    pub policies: Vec<String>,
    pub steps: Vec<Protection>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<RestartWait>,
}

impl ProtectedPolicies {
    pub fn list(state: &State, filter: &Filter) -> Vec<Self> {
        let mut alike = BTreeMap::new();
        for policy in state.policies.iter().filter(|policy| filter.accepts(policy)) {
            let Some(steps) =
                policy.status.as_ref().map(|status| &status.protection).filter(|steps| !steps.is_empty())
            else {
                continue;
            };
            let key: Vec<_> = steps.iter().map(|step| (step.happens, &step.step, &step.change)).collect();
            let is_restarted = steps.iter().any(|step| step.step == "restart" && step.happens);
            let waits = policy.status.as_ref().filter(|_| is_restarted).map_or(&[][..], |status| &status.waits);
            let (namespace, name) = names(&policy.metadata);
            alike
                .entry((key, waits))
                .or_insert_with(|| Self { policies: Vec::new(), steps: steps.clone(), waits: waits.into() })
                .policies
                .push(format!("{namespace}/{name}"));
        }
        alike.into_values().collect()
    }
}

/// One sentence for each wait, or for those of one pod.
pub fn describe_waits(waits: &[RestartWait], pod: Option<&str>) -> Vec<String> {
    let names_it = |wait: &RestartWait| wait.pods.iter().any(|of| Some(of.as_str()) == pod);
    let applies = |wait: &&RestartWait| {
        let is_named_elsewhere = || waits.iter().any(|other| other.failure == wait.failure && names_it(other));
        pod.is_none() || names_it(wait) || (wait.pods.is_empty() && !is_named_elsewhere())
    };
    let describe = |wait: &RestartWait| {
        let failure = if wait.failure == "NoAttestations" { "without an attestation" } else { "of a hang" };
        let pods = if pod.is_some() || wait.pods.is_empty() {
            String::new()
        } else {
            format!("{}: ", wait.pods.join(", "))
        };
        let time = duration(1_000 * u64::from(wait.seconds.unsigned_abs()));
        line(&format!("{pods}the restart comes after {time} {failure}: {}", wait.reason))
    };
    waits.iter().filter(applies).map(describe).collect()
}

/// What becomes of the open connections of a pod that is re-routed.
pub fn describe_connections(steps: &[Protection]) -> Option<String> {
    let reroute = steps.iter().find(|of| of.step == mainstay_core::policy::Step::Reroute.name() && of.happens)?;
    let sentence = if reroute.has_proxy {
        "its proxy closes open connections; those that bypass the proxy stay"
    } else {
        "open connections stay with it: `mainstay discover --proxy` prints a proxy that closes them"
    };
    Some(sentence.to_owned())
}

/// One sentence for each change, and one for what needs none.
pub fn describe_steps(steps: &[Protection]) -> Vec<String> {
    let mut by_change = BTreeMap::<&str, Vec<String>>::new();
    for step in steps {
        by_change.entry(&step.change).or_default().push(describe_protection(step));
    }
    by_change
        .into_iter()
        .map(|(change, outcomes)| {
            [outcomes.join(", ").as_str(), if change.is_empty() { "" } else { ": " }, change].concat()
        })
        .collect()
}
