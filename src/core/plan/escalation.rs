//! The escalation: which step is next. The order is fixed, the gentlest step first.

use mainstay_resources::SlotRecord;

use super::{
    Facts, Guard, Step,
    guards::{checks::held_until, overload},
    ledger::{self, Tries},
};
use crate::{
    facts::{Blocked, PodFacts, time_of_relapse},
    health::HealthState,
    pod::Place,
    signal::{Server, words::span},
};

/// What was tried on this slot in this incident: a fresh record after long health.
pub fn current_record(facts: &Facts<'_>) -> SlotRecord {
    let record = ledger::record(facts.ledger, &facts.policy.id.uid, &facts.target.slot, facts.simulated());
    let long_health = facts.target.long_health(facts.policy, facts.now);
    let record = ledger::in_this_incident(record, long_health, facts.now.server);
    ledger::give_back_restarts(record, facts.policy, facts.allowance(Step::Restart).long_work_at, facts.now.server)
}

/// A dry run changes nothing, but gets the time that the step would have had: otherwise every step would follow at once.
pub(crate) fn dry_run_wait(facts: &Facts<'_>) -> Option<Blocked> {
    let record = facts.simulated().then(|| current_record(facts))?;
    let escalating = Step::ALL.into_iter().filter(|step| step.spec().is_left.is_some());
    let step = escalating.rev().find(|step| ledger::attempts(&record, *step) > 0)?;
    held_until(facts, Server(record.last_at).plus(step.limits(&facts.policy.escalation)?.within), |left| {
        format!("dry run: the {} would have {left} s left to take effect", step.name())
    })
}

pub(crate) fn restarts_exhausted(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.target.only_reconnects || facts.target.by_hand {
        return None;
    }
    if facts.allowance(Step::Restart).ignores_attempts(facts.policy) {
        return restart_of_sibling_was_in_vain(facts);
    }
    restarts_do_not_last(facts)
}

fn restart_of_sibling_was_in_vain(facts: &Facts<'_>) -> Option<Blocked> {
    facts.policy.escalation.restart.filter(|restart| restart.only_if_helped)?;
    let sibling = facts.target.outage.restarted_in_vain.as_ref()?;
    Blocked::because(format!(
        "the restart of {sibling}, which has the same fault, changed nothing: check what both share"
    ))
}

/// A second restart follows only a first that has helped, unless the policy asks for more.
fn restarts_do_not_last(facts: &Facts<'_>) -> Option<Blocked> {
    let only_if_helped = facts.policy.escalation.restart.is_some_and(|restart| restart.only_if_helped);
    let record = current_record(facts);
    let in_vain = record.restarts > 0 && (facts.target.never_healthy || facts.target.restart_has_failed);
    Tries::of(Step::Restart, &facts.policy.escalation, &record)
        .and_then(|tries| describe_used_up(tries, Step::Restart))
        .or_else(|| failover_was_in_vain(facts))
        .or_else(|| restart_of_sibling_was_in_vain(facts))
        .or_else(|| {
            let has_helped = !facts.target.restart_has_failed && facts.target.past.work_since_restart > Some(0);
            Blocked::because(if has_helped {
                "it has failed again soon after its last restart, and its new pod has not worked yet"
            } else {
                "the last restart changed nothing, and another would only discard what the node has done"
            })
            .filter(|_| only_if_helped && in_vain)
        })
        .or_else(|| has_returned_at_once(facts))
}

fn has_returned_at_once(facts: &Facts<'_>) -> Option<Blocked> {
    let past = &facts.target.past;
    let is_exempt = past.is_standby || facts.policy.written.attempts;
    past.work_since_restart.filter(|work| {
        *work < time_of_relapse(facts.policy.role) && !is_exempt && current_record(facts).restarts > 0
    })?;
    Blocked::because(format!(
        "the fault was back within {} of the last restart",
        span(time_of_relapse(facts.policy.role))
    ))
}

/// If the standby of a relayer fails like its primary, neither the way back nor another restart helps.
pub(crate) fn failover_was_in_vain(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because("the failover to this workload changed nothing: check what both share")
        .filter(|_| facts.target.follows_failed_standby && facts.target.never_healthy && !facts.target.by_hand)
}

/// Whether no attempt of a step is left in this incident.
pub(super) fn exhausted(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    describe_used_up(count_tries(facts, &current_record(facts), step)?, step)
}

fn count_tries(facts: &Facts<'_>, record: &SlotRecord, step: Step) -> Option<Tries> {
    Some(Tries::of(step, &facts.policy.escalation, record)?.relax(facts.policy, &facts.allowance(step)))
}

fn describe_used_up(tries: Tries, step: Step) -> Option<Blocked> {
    let (tries, name) = (Some(tries).filter(Tries::used_up)?, step.name());
    let what = if step == Step::Restart { name } else { "step" };
    Blocked::because(if tries.exhausted {
        format!("the result of the last {what} could not be verified: check the node yourself")
    } else {
        format!("{} of {} attempts of the step {name} are used up in this incident", tries.done, tries.attempts)
    })
}

/// Whether the slot is in the cooldown after the last step of this kind.
pub(crate) fn cooldown(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    let tries = count_tries(facts, &current_record(facts), step)?;
    if let Some(held) = dry_run_wait(facts) {
        return Some(held);
    }
    held_until(facts, tries.rests_until()?, |left| {
        let most = if step.disrupts() && tries.attempts < u32::MAX {
            format!(" of {}", tries.attempts)
        } else {
            String::new()
        };
        format!("cooldown after {} {}{most}: {left} s left", step.name(), tries.done)
    })
}

/// For a step without a cooldown: a dry run changes nothing, so that it would be due again at once.
pub(crate) fn cooldown_of_dry_run(facts: &Facts<'_>, step: Step, cooldown: u64) -> Option<Blocked> {
    let last = facts.simulated().then(|| current_record(facts))?.steps.get(step.name())?.last_at;
    held_until(facts, Server(last).plus(cooldown), |left| format!("dry run: recorded again in {left} s"))
}

/// The steps that are left in this incident, in the order of [`Step::ALL`]. The first is next, unless it cannot help at all.
pub fn next_steps(facts: &Facts<'_>) -> Vec<Step> {
    let record = current_record(facts);
    Step::ALL
        .into_iter()
        .filter(|step| step.spec().is_left.is_some_and(|is_left| is_left(facts, &record)))
        .collect()
}

/// For a disruptive step. A node that follows another chain may be the one that is right: an operator decides.
pub(crate) fn has_attempt_left(facts: &Facts<'_>, record: &SlotRecord, step: Step) -> bool {
    !facts.target.health.quarantined() && count_tries(facts, record, step).is_some_and(|tries| !tries.used_up())
}

/// Whether only its death lets the target be restarted once more. A later step may repair it for longer.
pub(super) fn keeps_dying(facts: &Facts<'_>) -> bool {
    facts.target.past.is_dead && restarts_exhausted(facts).is_none() && restarts_do_not_last(facts).is_some()
}

/// Whether another pod may take over while a restart stays due: the pod cannot be restarted now because its node is lost, it
/// does not terminate or start, a rollout is in progress or all unhealthy targets are in one place.
pub(crate) fn is_a_detour(step: Step, guard: Guard) -> bool {
    step == Step::Restart
        && matches!(guard, Guard::Moved | Guard::Rollout | Guard::NodeUnfit | Guard::Correlated | Guard::Starting)
}

/// Whether this policy took the target out of rotation, and it is healthy again or was only overloaded.
pub fn is_to_rejoin(facts: &Facts<'_>) -> bool {
    let PodFacts::Present(pod) = &facts.live.pod else { return false };
    let ours = pod.rotation.place == Place::Out && pod.rotation.by == facts.policy.id.uid;
    ours && facts.policy.escalation.reroute.is_some()
        && !facts.simulated()
        && (facts.target.health.kind == HealthState::Healthy || overload::is_relieved(facts))
}
