//! A policy for the tests, and reproducible random choices.

use mainstay_core::policy::{BudgetLimit, Policy};
use mainstay_resources::RemediationRef;

use crate::{dice::Dice, preset_policy};

pub const MINUTE: u64 = 60_000;
pub const HOUR: u64 = 60 * MINUTE;
pub const US: &str = "mainstay/mainstay";

pub fn policy(uid: &str, max_concurrent: u32, budget: &[(u32, u64)]) -> Policy {
    let mut policy = preset_policy::policy(uid, uid);
    policy.limits.max_concurrent = max_concurrent;
    policy.limits.budget =
        budget.iter().map(|(actions, per)| BudgetLimit { actions: *actions, per: *per }).collect();
    policy
}

pub fn remediation(uid: &str) -> RemediationRef {
    RemediationRef { namespace: "cosmos".into(), name: uid.into(), uid: uid.into() }
}

impl Dice {
    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.index(from.len())]
    }
}
