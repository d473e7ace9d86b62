//! The policies that several suites start from.

use mainstay_core::{
    plan::Step,
    policy::{BudgetLimit, Escalation, Policy, validate},
};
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
    (policy.written.budget, policy.written.max_concurrent) = (true, true);
    policy
}

/// Adds every step to a policy. No role has them all, but the ledger and the executor know no roles.
pub fn with_every_step(mut policy: Policy) -> Policy {
    let others = json!({
        "switchUpstream": {"prefer": [], "stay": HOUR},
        "reroute": {"within": MINUTE, "attempts": 1, "stay": MINUTE, "quarantineTheLast": false},
        "dialPeers": {"from": "sentries", "port": 26656},
        "clearPackets": {"port": 3000},
        "job": {"cronJob": "resync", "within": MINUTE, "attempts": 1, "cooldown": HOUR, "backoffFactor": 1, "backoffMax": HOUR},
        "failover": {"group": "hub", "within": MINUTE, "attempts": 1, "cooldown": HOUR},
        "standby": {"primary": "hermes", "secondary": "spare"},
        "grow": {"max": "1Ti", "above": "80%", "fullWithin": "24h", "by": "25%", "within": "1m", "cooldown": "1h", "anyClaim": false},
        "memory": {"max": "64Gi", "by": "25%"},
        "upgrade": {"holdBack": true, "within": "1m"},
        "rollout": {"soak": "1m", "within": "1m", "rollbackTo": ["gaia:*"]},
        "move": {"after": "1m", "within": "1m"},
        "resync": {"from": [{"prepare": "reset"}], "causes": [], "withoutSibling": false, "keepOld": "1h", "within": "1m", "cooldown": "1h"},
        "page": true,
    });
    let others = serde_json::from_value(others).expect("an escalation");
    policy.escalation = Escalation { restart: policy.escalation.restart, ..others };
    // The return to rotation is a part of `reroute`.
    for step in Step::ALL.into_iter().filter(|step| *step != Step::Rejoin) {
        assert!(step.limits(&policy.escalation).is_some(), "add the settings of {} here", step.name());
    }
    policy
}

pub fn remediation(uid: &str) -> RemediationRef {
    RemediationRef { namespace: "cosmos".into(), name: uid.into(), uid: uid.into() }
}
