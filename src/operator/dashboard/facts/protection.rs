//! PURE. What would happen to a failing pod of each policy, with the policies that are alike in one entry.

use std::collections::BTreeMap;

use mainstay_core::limitations::describe_protection;
use mainstay_resources::policy::Protection;
use serde::Serialize;

use super::{Filter, State, names};

#[derive(Debug, Serialize)]
pub struct ProtectedPolicies {
    /// As `namespace/name`.
    pub policies: Vec<String>,
    pub steps: Vec<Protection>,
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
            let (namespace, name) = names(&policy.metadata);
            alike
                .entry(key)
                .or_insert_with(|| Self { policies: Vec::new(), steps: steps.clone() })
                .policies
                .push(format!("{namespace}/{name}"));
        }
        alike.into_values().collect()
    }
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
