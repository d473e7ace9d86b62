//! The policies that several suites start from.

use mainstay_core::policy::{BudgetLimit, Policy, validate};
use mainstay_resources::{Family, RemediationRef};
use serde_json::json;

pub const MINUTE: u64 = 60_000;
pub const HOUR: u64 = 60 * MINUTE;
pub const INSTALLATION: &str = "mainstay/mainstay";

/// Full nodes of a `CometBFT` chain with their preset, in mode `Enforce`.
pub fn preset(name: &str, uid: &str) -> Policy {
    let object = json!({
        "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
        "metadata": {"namespace": "cosmos", "name": name, "uid": uid, "generation": 1},
        "spec": {"network": "hub", "role": "FullNode", "mode": "Enforce", "selector": {"matchLabels": {"app": "rpc"}}},
    });
    let object = serde_json::from_value(object).expect("a policy");
    let mut policy = validate(&object, Family::CometBFT).expect("a valid policy");
    // Every pod of a suite is a target.
    policy.selector = serde_json::from_value(json!({"terms": []})).expect("a selector");
    policy.limits.storm = None;
    policy
}

/// The preset with other limits. `budget`: so many actions in so many milliseconds.
pub fn with_limits(uid: &str, max_concurrent: u32, budget: &[(u32, u64)]) -> Policy {
    let mut policy = preset(uid, uid);
    policy.limits.max_concurrent = max_concurrent;
    policy.limits.budget =
        budget.iter().map(|(actions, per)| BudgetLimit { actions: *actions, per: *per }).collect();
    policy
}

pub fn remediation(uid: &str) -> RemediationRef {
    RemediationRef { namespace: "cosmos".into(), name: uid.into(), uid: uid.into() }
}
