//! The policy that several suites start from: full nodes of a `CometBFT` chain with their preset, in mode `Enforce`.

use mainstay_core::policy::{Policy, validate};
use mainstay_resources::Family;
use serde_json::json;

pub fn policy(name: &str, uid: &str) -> Policy {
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
