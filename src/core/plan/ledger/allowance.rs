//! What a step is spared of the limits. Those of the presets protect pods that work, and count only what has not helped.
//!
//! All of it follows from the journal and the health of the pods, which a process may know late. The ledger does not rely on it
//! for the limits that a user wrote.

use std::collections::BTreeSet;

use mainstay_resources::{ActionRecord, policy::Role};

use crate::{
    facts::{Results, StepResult, TargetFacts, Trial, time_of_relapse},
    plan::Step,
    policy::{NetworkPlan, Policy},
    signal::{Now, Server},
};

/// A budget has one more action for an idle pod, and for each so many pods of its policy.
const PODS_PER_ACTION: u32 = 10;

/// The default spares nothing.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is about another limit")]
pub struct Allowance<'a> {
    /// Whether it takes only a lock, and no attempt or budget.
    pub is_free: bool,
    /// When the replica last began to work for long enough to get its restarts back.
    pub long_work_at: Option<Server>,
    pub skips_cooldown: bool,
    /// Whether it restarts a dead process. Of the preset's limits, only restarts after which a pod did not work then count.
    pub is_dead: bool,
    /// Whether a person has requested this restart. Only the cooldown and the budgets that a user wrote then hold.
    pub is_requested: bool,
    pub results: Option<&'a Results>,
    pub is_failover: bool,
    /// Whether its pod does no work.
    pub is_idle: bool,
    /// What the preset's budget has more.
    pub further_actions: u32,
    /// Whether it waits for no other replica and no storm, unless its policy says so: a failover, or a restart after a trial.
    pub goes_ahead: bool,
    /// Whether the Network's `maxConcurrent` holds all the same.
    pub is_bound_by_network: bool,
    /// The remediations (uids) whose lock it does not wait for.
    pub outranks: &'a [String],
    /// The policies (uids) on the network that have written limits. If that is unknown, each may have some.
    pub limited_policies: Option<&'a BTreeSet<String>>,
}

impl<'a> Allowance<'a> {
    /// `pods`: the number of the policy's targets.
    pub fn of(
        step: Step,
        target: &'a TargetFacts,
        (policy, network): (&Policy, &NetworkPlan),
        (results, pods): (&'a Results, u32),
        now: Now,
    ) -> Self {
        let (past, is_restart, is_failover) = (&target.past, step == Step::Restart, step == Step::Failover);
        let (is_idle, has_trial) = (is_restart && past.is_idle, is_restart && past.trial == Trial::Passed);
        let has_worked = past.is_standby || past.work_since_restart >= Some(time_of_relapse(policy.role));
        // A validator's budget is one action, which a restart or the first source would use up. Each source has its own cooldown.
        let resync =
            policy.escalation.resync.as_ref().filter(|_| step == Step::Resync && policy.role == Role::Validator);
        let sources = resync.map_or(0, |resync| u32::try_from(resync.from.len()).unwrap_or(0));
        let long_work_at = past.long_work_at.filter(|_| !policy.written.attempts);
        Self {
            is_free: is_restart && target.only_reconnects,
            long_work_at: long_work_at.map(|at| Server(now.server.0.saturating_sub_unsigned(now.mono.since(at)))),
            skips_cooldown: is_restart && has_worked && !policy.written.cooldown && !policy.written.attempts,
            is_dead: is_restart && past.is_dead,
            is_requested: is_restart && target.by_hand,
            results: Some(results),
            is_failover,
            is_idle,
            further_actions: if has_trial {
                pods
            } else {
                u32::from(is_idle) * (1 + pods / PODS_PER_ACTION) + sources
            },
            goes_ahead: is_failover || has_trial,
            is_bound_by_network: network.has_own_max_concurrent,
            outranks: &target.outranks,
            limited_policies: None,
        }
    }

    /// Whether the step may be taken however often it was.
    pub const fn ignores_attempts(&self, policy: &Policy) -> bool {
        self.is_requested || (self.is_dead && !policy.written.attempts)
    }

    /// Whether an action counts against a limit of the preset. Failovers and restarts do not count against each other.
    pub fn counts(&self, action: &ActionRecord) -> bool {
        match self.results.and_then(|results| results.get(&action.remediation)) {
            None => true,
            Some(StepResult::Helped) => false,
            Some(StepResult::Works) => !self.is_idle && !self.is_failover,
            Some(StepResult::Relapsed) => !self.is_dead && !self.is_failover,
            Some(StepResult::Unproven) => !self.is_failover,
            Some(StepResult::UnprovenFailover) => self.is_failover,
        }
    }
}
