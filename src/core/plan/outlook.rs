//! What is left of the escalation for a target. For display only.

use super::{Facts, Guard, Step, all, current_record, ledger, next_steps};
use crate::{facts::Blocked, plan::Decision, signal::Mono, snapshot::Target};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outlook {
    /// The steps that may still follow, in their order.
    pub steps: Vec<Step>,
    /// The repairs of the policy that a guard blocks now, each with its reason.
    pub blocked: Vec<(Step, String)>,
    /// Those of `steps` that the owner has forbidden for now.
    pub forbidden: Vec<(Step, Blocked)>,
}

impl Guard {
    /// Whether it blocks by the owner's order, whatever becomes of the target.
    pub const fn is_an_order(self) -> bool {
        matches!(self, Self::EmergencyStop | Self::Paused | Self::NeverTouched | Self::Window)
    }
}

impl Outlook {
    pub fn of(facts: &Facts<'_>) -> Self {
        let (record, escalation) = (current_record(facts), &facts.policy.escalation);
        let can_help = |step: &Step| {
            let results = all(facts, *step);
            !results.iter().any(|of| {
                of.held.is_some() && matches!(of.guard, Guard::Exhausted | Guard::Cause | Guard::EphemeralData)
            })
        };
        let mut steps: Vec<_> = facts.target.triggers.iter().map(|trigger| trigger.step).collect();
        let mut escalating: Vec<_> = next_steps(facts).into_iter().filter(|step| !steps.contains(step)).collect();
        escalating.retain(|step| can_help(step) && (*step != Step::Page || !facts.target.outage.alerted));
        escalating.sort_by_key(|step| !(*step == Step::Failover && escalation.fails_over_first()));
        steps.extend(escalating);
        // That a failover cannot be repeated would read as if it had failed.
        let is_done = |step: &Step| *step == Step::Failover && ledger::attempts(&record, *step) > 0;
        let find_reason = |step| Some((step, all(facts, step).into_iter().find_map(|result| result.held)?.why));
        let find_order = |step: &Step| {
            let orders = all(facts, *step).into_iter().filter(|result| result.guard.is_an_order());
            Some((
                *step,
                orders.filter_map(|result| result.held).max_by_key(|held| held.until.unwrap_or(Mono(u64::MAX)))?,
            ))
        };
        Self {
            forbidden: steps.iter().filter_map(find_order).collect(),
            steps,
            blocked: escalation.repairs().filter(|step| !is_done(step)).filter_map(find_reason).collect(),
        }
    }
}

/// One target and the decision about it.
#[derive(Debug)]
pub struct Decided<'a> {
    pub target: &'a Target,
    pub decision: Decision,
    /// For a target that does not work.
    pub outlook: Option<Outlook>,
}

impl<'a> Decided<'a> {
    /// While a step is under way, nothing is said of what blocks the next.
    pub fn new(target: &'a Target, decision: Decision, outlook: Option<Outlook>) -> Self {
        let is_early = target.under_way.holds_replica && matches!(decision, Decision::Refused(_));
        Self { target, decision: if is_early { Decision::Nothing } else { decision }, outlook }
    }

    /// Whether a step is under way for its replica, or has just been decided.
    pub const fn is_acting(&self) -> bool {
        self.target.under_way.has_any || matches!(self.decision, Decision::Proposed(_))
    }
}
