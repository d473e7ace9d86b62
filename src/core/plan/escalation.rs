//! The escalation: which step is next. The order is fixed, the gentlest step first.

use mainstay_resources::{Action, SeatStep, SlotRecord};
use serde::{Deserialize, Serialize};

use super::{
    Facts, Guard, Place, PodFacts,
    guards::{Blocked, checks::held_until, overload},
    ledger::{self, Tries},
};
use crate::{health::HealthState, signal::Server};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Step {
    /// Take the pod out of its Services.
    Reroute,
    Rejoin,
    /// Let the controller of the pod recreate it.
    Restart,
    /// Run a `CronJob` of the user.
    Job,
    Failover,
    Page,
}

impl Step {
    /// Every step, in the order of the escalation.
    pub const ALL: [Self; 6] = [Self::Reroute, Self::Rejoin, Self::Restart, Self::Job, Self::Failover, Self::Page];

    pub const fn of(action: &Action) -> Self {
        let Action { reroute, rejoin, restart, job, failover, page: _ } = action;
        match (restart, job, failover, reroute, rejoin) {
            (Some(_), ..) => Self::Restart,
            (_, Some(_), ..) => Self::Job,
            (_, _, Some(_), ..) => Self::Failover,
            (_, _, _, Some(_), _) => Self::Reroute,
            (.., Some(_)) => Self::Rejoin,
            _ => Self::Page,
        }
    }

    /// For a change of rotation, where the pod is afterwards.
    pub const fn place(self) -> Option<Place> {
        match self {
            Self::Reroute => Some(Place::Out),
            Self::Rejoin => Some(Place::In),
            Self::Restart | Self::Job | Self::Failover | Self::Page => None,
        }
    }

    pub const fn is_a_rotation(self) -> bool {
        matches!(self, Self::Reroute | Self::Rejoin)
    }

    /// Whether it needs approval in mode `Approve`: it changes something about a pod. A return to rotation ends what was
    /// approved.
    pub const fn needs_approval(self) -> bool {
        match self {
            Self::Reroute | Self::Restart | Self::Job | Self::Failover => true,
            Self::Rejoin | Self::Page => false,
        }
    }

    /// What its concurrency lock is taken for; an alert takes none.
    pub const fn lock(self) -> Option<SeatStep> {
        match self {
            Self::Reroute => Some(SeatStep::Reroute),
            Self::Rejoin => Some(SeatStep::Rejoin),
            Self::Restart => Some(SeatStep::Restart),
            Self::Job => Some(SeatStep::Job),
            Self::Failover => Some(SeatStep::Failover),
            Self::Page => None,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Reroute => "reroute",
            Self::Rejoin => "rejoin",
            Self::Restart => "restart",
            Self::Job => "job",
            Self::Failover => "failover",
            Self::Page => "page",
        }
    }
}

/// What was tried on this slot in this incident: a fresh record after long health.
pub fn current_record(facts: &Facts<'_>) -> SlotRecord {
    let record = ledger::record(facts.ledger, &facts.policy.id.uid, &facts.target.slot, facts.simulated());
    let long_health = facts.target.long_health(facts.policy, facts.now);
    ledger::in_this_incident(record, long_health, facts.now.server)
}

/// A dry run changes nothing, but gets the time that the step would have had: otherwise every step would follow at once.
pub(super) fn dry_run_wait(facts: &Facts<'_>) -> Option<Blocked> {
    let record = facts.simulated().then(|| current_record(facts))?;
    let escalation = &facts.policy.escalation;
    let (step, within) = Step::ALL.into_iter().rev().find_map(|step| {
        let (times, within) = match step {
            Step::Reroute => (record.reroutes, escalation.reroute.map(|step| step.within)),
            Step::Restart => (record.restarts, escalation.restart.map(|step| step.within)),
            Step::Job => (record.jobs, escalation.job.as_ref().map(|step| step.within)),
            Step::Failover => (record.failovers, escalation.failover.as_ref().map(|step| step.within)),
            Step::Rejoin | Step::Page => return None,
        };
        (times > 0).then_some((step, within))
    })?;
    held_until(facts, Server(record.last_at).plus(within?), |left| {
        format!("dry run: the {} would have {left} s left to take effect", step.name())
    })
}

/// Whether no attempt of a disruptive step is left in this incident.
pub(super) fn exhausted(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    let tries = Tries::of(step, &facts.policy.escalation, &current_record(facts))?;
    if !tries.used_up() {
        let only_if_helped = facts.policy.escalation.restart.is_some_and(|restart| restart.only_if_helped);
        let in_vain =
            step == Step::Restart && tries.done > 0 && facts.target.never_healthy && !facts.target.by_hand;
        return Blocked::because(
            "the last restart changed nothing, and another would only discard what the node has done",
        )
        .filter(|_| only_if_helped && in_vain);
    }
    let name = step.name();
    let what = if step == Step::Restart { name } else { "step" };
    Blocked::because(if tries.exhausted {
        format!("the result of the last {what} could not be verified: check the node yourself")
    } else {
        format!("{} of {} attempts of the step {name} are used up in this incident", tries.done, tries.attempts)
    })
}

/// Whether the slot is in the cooldown after the last disruptive step of this kind.
pub(super) fn cooldown(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    let tries = Tries::of(step, &facts.policy.escalation, &current_record(facts))?;
    if let Some(held) = dry_run_wait(facts) {
        return Some(held);
    }
    held_until(facts, tries.rests_until()?, |left| {
        format!("cooldown after {} {} of {}: {left} s left", step.name(), tries.done, tries.attempts)
    })
}

/// The steps that are left in this incident, in the order of [`Step::ALL`]. The first is next, unless it cannot help at all.
pub fn next_steps(facts: &Facts<'_>) -> Vec<Step> {
    let (record, escalation) = (current_record(facts), &facts.policy.escalation);
    let is_left = |step: &Step| match step {
        Step::Reroute => {
            escalation.reroute.is_some_and(|of| serves(facts, &record) && !ledger::rerouted_enough(&record, &of))
        }
        // A node that follows another chain may be the one that is right: an operator decides.
        Step::Restart | Step::Job | Step::Failover => {
            let tries = Tries::of(*step, escalation, &record);
            !facts.target.health.quarantined() && tries.is_some_and(|tries| !tries.used_up())
        }
        Step::Page => escalation.page && !record.paged,
        // Not part of the escalation: see `is_to_rejoin`.
        Step::Rejoin => false,
    };
    Step::ALL.into_iter().filter(is_left).collect()
}

/// Whether a step that this guard blocks is skipped for the next one: it could not help, now or later.
pub(super) fn gives_way(step: Step, guard: Guard, next: Step) -> bool {
    match step {
        // With no healthy pod to take its clients, a restart may still be tried.
        Step::Reroute if matches!(guard, Guard::TelemetryLost | Guard::NetworkStalled) => next == Step::Restart,
        Step::Reroute => matches!(guard, Guard::Rotation | Guard::Exhausted),
        // A job or another signer may repair what a restart cannot.
        Step::Restart if next == Step::Failover && is_a_detour(step, guard) => true,
        Step::Restart if guard == Guard::Exhausted => true,
        Step::Restart => matches!(guard, Guard::Cause | Guard::CrashLoop) && next != Step::Page,
        Step::Job => guard == Guard::CronJob,
        Step::Failover => matches!(guard, Guard::Failover | Guard::Cause),
        Step::Rejoin | Step::Page => false,
    }
}

/// Whether a failover may be tried while a restart stays due: the pod cannot be restarted now because its node is lost, it
/// does not terminate or start, a rollout is in progress or all unhealthy targets are in one place.
pub(super) fn is_a_detour(step: Step, guard: Guard) -> bool {
    step == Step::Restart
        && matches!(guard, Guard::Moved | Guard::Rollout | Guard::NodeUnfit | Guard::Correlated | Guard::Starting)
}

/// Whether the pod still serves. After a dry run only the record says that it would not.
fn serves(facts: &Facts<'_>, record: &SlotRecord) -> bool {
    facts.live.pod.place() == Place::In && !(facts.simulated() && record.reroutes > 0)
}

/// Whether this policy took the target out of rotation, and it is healthy again or was only overloaded.
pub fn is_to_rejoin(facts: &Facts<'_>) -> bool {
    let PodFacts::Present(pod) = &facts.live.pod else { return false };
    let ours = pod.rotation.place == Place::Out && pod.rotation.by == facts.policy.id.uid;
    ours && facts.policy.escalation.reroute.is_some()
        && !facts.simulated()
        && (facts.target.health.kind == HealthState::Healthy || overload::is_relieved(facts))
}
