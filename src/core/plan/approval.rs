//! Mode `Approve`: whether a step has the approvals that it needs. Missing ones are no guard of the proposal: they can only
//! be given to an existing remediation, which waits for them.

use std::collections::BTreeSet;

use mainstay_resources::policy::Mode;

use super::{Facts, Guard, Step};
use crate::{facts::Plan, health::HealthState, signal::Server};

/// After this time (milliseconds) an approval, and the request for it, expire.
pub const APPROVAL_AT_MOST: u64 = 900_000;
/// A new process has seen a target for the `for` of the presets' rules by then (milliseconds).
const OBSERVED_WITHIN: u64 = 240_000;

/// What was submitted for approval: part of the remediation, and never changed.
#[derive(Clone, Copy, Debug)]
pub struct Asked<'a> {
    pub step: Step,
    /// The generation of the policy that the decision was based on.
    pub generation: i64,
    /// Names of the rules that fired; empty for a manual request.
    pub rules: &'a [String],
    pub requested_by: &'a str,
}

/// One approval or rejection. Admission control guarantees that `approver` is its author.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ApprovalRecord {
    pub approver: String,
    /// By the API server's clock.
    pub at: Server,
    pub yes: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Approval {
    NotNeeded,
    Given,
    /// Approvals are missing; says how many and whose were given.
    Wanted(String),
    /// Says who rejected the step.
    Rejected(String),
    /// The approvals are for something else than what would be done now.
    Void(String),
}

fn is_approved_in_advance(facts: &Facts<'_>) -> bool {
    let Some(Plan::Ready(action)) = facts.target.plan_of(Step::Upgrade) else { return false };
    let found = facts.policy.escalation.upgrade.as_ref().zip(action.upgrade.as_ref());
    found.is_some_and(|(step, action)| step.approved.contains(&action.to))
}

impl Approval {
    /// Whether a request for approval stays open although a guard blocks its step for the moment: a new process has yet to
    /// observe the fault, or a container is between two crashes. A new request would have another name than its page.
    pub fn outlasts(facts: &Facts<'_>, step: Step, guard: Guard) -> bool {
        use Guard::{Evidence, MinHealthy, NetworkStalled, StaleCache, TelemetryLost, Unconfirmed};
        let target = facts.target;
        let works = target.health.kind == HealthState::Healthy && !target.never_healthy;
        let is_unobserved = facts.now.mono.since(target.first_seen) < OBSERVED_WITHIN && !works;
        step.spec().is_planned
            && matches!(guard, Evidence | MinHealthy | NetworkStalled | StaleCache | TelemetryLost | Unconfirmed)
            && (is_unobserved || target.plan_of(step).is_some())
    }
}

/// Evaluates the answers against the current facts.
pub fn approval(facts: &Facts<'_>, asked: &Asked<'_>, given: &[ApprovalRecord]) -> Approval {
    let policy = facts.policy;
    if policy.mode != Mode::Approve || !asked.step.needs_approval() {
        return Approval::NotNeeded;
    }
    if policy.generation != asked.generation {
        return Approval::Void("the policy was changed after the approval was requested".into());
    }
    if asked.step == Step::Upgrade && is_approved_in_advance(facts) {
        return Approval::Given;
    }
    let then: BTreeSet<&str> = asked.rules.iter().map(String::as_str).collect();
    let now: BTreeSet<&str> = facts.target.health.firing().map(|finding| finding.rule.as_str()).collect();
    // More rules fire the longer a fault lasts. What was approved of a planned step is its changes, which `unlawful` compares.
    if !facts.target.by_hand && !asked.step.spec().is_planned && !then.is_subset(&now) {
        return Approval::Void("other rules fire than when the approval was requested".into());
    }
    let fresh = |given: &&ApprovalRecord| facts.now.server.since(given.at) < APPROVAL_AT_MOST;
    if let Some(no) = given.iter().find(|given| !given.yes) {
        return Approval::Rejected(format!("rejected by {}", no.approver));
    }
    let others = |given: &&ApprovalRecord| given.approver != asked.requested_by;
    let who: BTreeSet<&str> =
        given.iter().filter(fresh).filter(others).map(|given| given.approver.as_str()).collect();
    let required = policy.limits.approvals.max(1);
    if u32::try_from(who.len()).is_ok_and(|count| count >= required) {
        return Approval::Given;
    }
    let so_far =
        if who.is_empty() { String::new() } else { format!(", by {}", Vec::from_iter(who.clone()).join(", ")) };
    Approval::Wanted(format!("{} of {required} approvals given{so_far}", who.len()))
}
