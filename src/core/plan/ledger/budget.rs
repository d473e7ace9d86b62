//! Rate limits: budgets over sliding windows, for a policy, a target and a network; and storms.

use std::{collections::BTreeSet, sync::Arc};

use mainstay_resources::{ActionRecord, NetworkLedgerSpec, NodeRemediation, PolicyRef};

use super::{Allowance, HOUR, span};
use crate::{
    policy::{BudgetLimit, Policy},
    signal::Server,
};

/// Without a budget of its own, a policy takes no more actions than these, however well they help. They spare dead processes.
pub const CEILING_OF_REPLICA: BudgetLimit = BudgetLimit { actions: 24, per: 24 * HOUR };
pub const CEILING_OF_POLICY: BudgetLimit = BudgetLimit { actions: 100, per: 24 * HOUR };

/// The actions that count, and the limits on them.
#[derive(Clone, Copy, Debug)]
pub struct Spending<'a> {
    pub ledger: &'a NetworkLedgerSpec,
    pub policy: &'a Policy,
    pub of_network: &'a [BudgetLimit],
    pub slot: &'a str,
    /// Whether the step is a dry run; dry runs have budgets of their own.
    pub simulated: bool,
    pub allowance: Allowance<'a>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reached {
    pub why: String,
    /// `None` if no action is allowed at all.
    pub until: Option<Server>,
}

/// Identifies a slot in the record of an action: 64-bit FNV-1a with the published constants. On a collision two slots share
/// their limits, which only makes those tighter.
pub(in crate::plan) fn stands_for(slot: &str) -> String {
    let hash = slot.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    format!("{hash:016x}")
}

/// Counts the actions of deleted policies of the same name against `policy`, so that applying it again does not refill its
/// budgets. The ledger has only their uids; the journal, which is kept for as long as any budget, has their names.
pub fn inherit_actions(
    mut ledger: NetworkLedgerSpec,
    policy: &PolicyRef,
    journal: &[Arc<NodeRemediation>],
) -> NetworkLedgerSpec {
    let namesakes = journal.iter().filter(|entry| {
        entry.metadata.namespace.as_ref() == Some(&policy.namespace) && entry.spec.policy.name == policy.name
    });
    // By the remediation: users write these too, and must not be able to claim the actions of another policy.
    let remediations: BTreeSet<_> = namesakes.filter_map(|entry| entry.metadata.uid.as_ref()).collect();
    for action in ledger.actions.iter_mut().filter(|action| remediations.contains(&action.remediation)) {
        action.policy.clone_from(&policy.uid);
    }
    ledger
}

impl Spending<'_> {
    /// The first budget that is used up, and when its oldest action leaves the window.
    pub fn used_up(&self, now: Server) -> Option<Reached> {
        // A policy without budgets allows no action.
        let nothing = [BudgetLimit { actions: 0, per: HOUR }];
        let limits = &self.policy.limits;
        let own = if limits.budget.is_empty() { &nothing[..] } else { &limits.budget };
        let of_policy = |action: &&ActionRecord| action.policy == self.policy.id.uid;
        let slot = stands_for(self.slot);
        let of_slot = |action: &&ActionRecord| of_policy(action) && action.slot == slot;
        let by_policy = if self.policy.written.budget {
            own.iter().find_map(|limit| self.reached(*limit, now, of_policy, "budget of the policy"))
        } else if self.allowance.is_requested {
            None
        } else {
            let further = |limit: &BudgetLimit| limit.actions.min(1) * self.allowance.further_actions;
            let grown = own
                .iter()
                .map(|limit| BudgetLimit { actions: limit.actions.saturating_add(further(limit)), ..*limit });
            let counts = |action: &&ActionRecord| of_policy(action) && self.allowance.counts(action);
            let of_preset =
                grown.into_iter().find_map(|limit| self.reached(limit, now, counts, "budget of the policy"));
            of_preset
                .map(|reached| Reached {
                    why: format!("{}, without those that have helped", reached.why),
                    ..reached
                })
                .or_else(|| {
                    self.reached(CEILING_OF_REPLICA, now, of_slot, "ceiling for this target")
                        .or_else(|| self.reached(CEILING_OF_POLICY, now, of_policy, "ceiling for the policy"))
                        .filter(|_| !self.allowance.is_dead)
                })
        };
        by_policy
            .or_else(|| {
                let mut of_target = limits.budget_per_target.iter();
                of_target.find_map(|limit| self.reached(*limit, now, of_slot, "budget of this target"))
            })
            .or_else(|| {
                self.of_network
                    .iter()
                    .find_map(|limit| self.reached(*limit, now, |_| true, "budget of the network"))
            })
    }

    fn reached(
        &self,
        limit: BudgetLimit,
        now: Server,
        counts: impl Fn(&&ActionRecord) -> bool,
        name: &str,
    ) -> Option<Reached> {
        let most = usize::try_from(limit.actions).unwrap_or(usize::MAX);
        let mut recent: Vec<i64> =
            self.recent(limit.per, now).filter(|action| counts(action)).map(|action| action.at).collect();
        if recent.len() < most {
            return None;
        }
        recent.sort_unstable();
        // When enough actions have left the window for one more to fit.
        let leaves = if most == 0 { None } else { recent.get(recent.len() - most) };
        let actions = if most == 1 { "action" } else { "actions" };
        Some(Reached {
            why: format!("the {name} is used up: {} {actions} in {}", limit.actions, span(limit.per)),
            until: leaves.map(|at| Server(*at).plus(limit.per)),
        })
    }

    /// Whether so many targets were acted on in so short a time that the next one must wait. Derived from the recorded
    /// actions, so that it survives a crash.
    pub fn storm(&self, now: Server) -> Option<Reached> {
        let is_written = self.policy.written.storm;
        let storm = self.policy.limits.storm.filter(|_| is_written || !self.allowance.goes_ahead)?;
        let most = usize::try_from(storm.targets).unwrap_or(usize::MAX);
        let mut actions: Vec<(i64, &str)> = self
            .recent(storm.per.saturating_add(storm.cooldown), now)
            .filter(|action| action.policy == self.policy.id.uid && (is_written || self.allowance.counts(action)))
            .map(|action| (action.at, action.slot.as_str()))
            .collect();
        actions.sort_unstable();
        let broke = actions.iter().rev().find(|(at, _)| {
            let within =
                actions.iter().filter(|(other, _)| other <= at && Server(*at).since(Server(*other)) < storm.per);
            let mut slots: Vec<&str> = within.map(|(_, slot)| *slot).collect();
            slots.sort_unstable();
            slots.dedup();
            slots.len() >= most
        });
        let end = Server(broke?.0).plus(storm.cooldown);
        (end > now).then(|| Reached {
            why: format!(
                "{} targets were acted on within {}: look for a common cause",
                storm.targets,
                span(storm.per)
            ),
            until: Some(end),
        })
    }

    /// The actions in a window. One that holds a concurrency lock always counts: it may be in progress, however old the lock
    /// is.
    fn recent(&self, per: u64, now: Server) -> impl Iterator<Item = &ActionRecord> {
        let (ledger, simulated) = (self.ledger, self.simulated);
        ledger.actions.iter().filter(move |action| {
            let locked = || ledger.seats.iter().any(|lock| lock.remediation.uid == action.remediation);
            action.simulated == simulated && (now.since(Server(action.at)) < per || locked())
        })
    }
}
