//! The transitions of the state machine.

pub use crate::journal::LANDS_WITHIN;
use mainstay_resources::{Phase, reported::RemediationReason};

use super::{
    Doubt, Effect, End, Entry, Event, LockOutcome, Observation, Order, Outcome, Progress, State, state::Reason,
};
use crate::{
    facts::PodFacts,
    plan::{APPROVAL_AT_MOST, Approval, Guard, Step, steps::Verification},
};

/// A remediation that could not begin within this time (milliseconds) is withdrawn, because its evidence is too old.
const PENDING_AT_MOST: i64 = 120_000;
/// After this time (milliseconds) no process takes over an announced action: two processes that keep taking it over from
/// each other would never finish.
const ACTING_AT_MOST: i64 = 2 * PENDING_AT_MOST;
/// How often the pod may change before the action until the attempt is given up.
const MOVES_AT_MOST: u8 = 3;
/// Interval while the next change of a step is not due yet (milliseconds).
const ADVANCE_AGAIN: u64 = 1_000;
/// Interval between two checks while approvals are missing or a guard blocks an interrupted restart (milliseconds).
const ASK_AGAIN: u64 = 5_000;
/// Delay before a failed effect is repeated (milliseconds).
const RETRY: u64 = 2_000;

/// Resumes from the journal, where only the phase is stored.
#[must_use]
pub fn resume(phase: Phase, deadline: Option<i64>, end: &End) -> (State, Effect) {
    match phase {
        Phase::Pending => (State::Looking { asked: false }, Effect::Look),
        Phase::AwaitingApproval => (State::Looking { asked: true }, Effect::Look),
        Phase::Acting => (State::Checking { moved: 0, doubt: Doubt::Inherited }, Effect::Look),
        Phase::Verifying => {
            let deadline = deadline.unwrap_or(0);
            (State::Verifying { deadline }, Effect::Observe { deadline })
        }
        Phase::Succeeded | Phase::Failed | Phase::Superseded | Phase::Withdrawn | Phase::DryRun => {
            (State::Releasing, Effect::Release { acted: end.acted, exhausted: end.exhausted })
        }
    }
}

#[must_use]
pub fn step(order: &Order, state: &State, event: Event) -> (State, Effect) {
    match (state, event) {
        (State::Looking { .. }, Event::Looked { pod, refused: Some((guard, why)), .. }) => {
            let phase = if replaced(order, &pod) { Phase::Superseded } else { Phase::Withdrawn };
            end(phase, guard, why, false)
        }
        (State::Looking { asked }, Event::Looked { refused: None, simulated, approval, now, .. }) => {
            let approval = if simulated { Approval::NotNeeded } else { approval };
            approved(order, *asked, simulated, approval, now)
        }
        (State::Asking, Event::Written) => (State::Looking { asked: true }, Effect::Look),
        (State::Locking { .. }, Event::Locked(LockOutcome::Refused(guard, why))) => {
            end(Phase::Withdrawn, guard, why, false)
        }
        (State::Locking { simulated: true }, Event::Locked(LockOutcome::Taken)) => {
            let message = "mode DryRun: the step would have been taken now".to_owned();
            end(Phase::DryRun, RemediationReason::DryRun, message, true)
        }
        (State::Locking { simulated: false }, Event::Locked(LockOutcome::Taken)) => announce(Doubt::None),
        // Anyone may have written the entry; only the ledger proves that there is a lock.
        (State::Relocking { .. }, Event::Locked(LockOutcome::Taken)) => announce(Doubt::Announced),
        (State::Relocking { now }, Event::Locked(LockOutcome::Refused(guard, why))) => {
            held_back(order, Doubt::Inherited, guard, why, *now)
        }
        (State::Announcing { doubt }, Event::Written) => {
            (State::Checking { moved: 0, doubt: *doubt }, Effect::Look)
        }

        (State::Checking { moved, doubt }, Event::Looked { pod, refused, simulated, approval, now }) => {
            let refused = refused
                .or_else(|| simulated.then(|| (Guard::Mode, "the mode no longer allows the step".to_owned())))
                .or_else(|| unapproved(approval));
            checked(order, *moved, *doubt, &pod, refused, now)
        }
        (State::Acting { moved, doubt }, Event::Acted { outcome, now }) => {
            acted(order, *moved, *doubt, outcome, now)
        }
        (State::Accepted { acted_at }, Event::Written) => {
            after_stage(order, 1, acted_at.saturating_add(within(order)))
        }
        (State::Advancing { stage, deadline }, Event::Advanced { progress, now }) => {
            advanced(order, *stage, *deadline, progress, now)
        }
        (State::Advanced { stage, deadline }, Event::Written) => after_stage(order, *stage, *deadline),
        (State::Verifying { deadline }, Event::Observed { observation, now }) => {
            observed(order, *deadline, observation, now)
        }

        (State::Ending(end), Event::Written) => {
            (State::Releasing, Effect::Release { acted: end.acted, exhausted: end.exhausted })
        }
        (State::Releasing, Event::Released) => (State::LettingGo, Effect::LetGo),
        (State::LettingGo, Event::LetGo) => (State::Over, Effect::Nothing),
        // A failure, or an unexpected event: start again from the journal.
        (_, _) => (state.clone(), Effect::Later(RETRY)),
    }
}

/// What follows once this many changes of the step are made.
pub(super) const fn after_stage(order: &Order, stage: u8, deadline: i64) -> (State, Effect) {
    if stage < order.step.spec().stages {
        (State::Advancing { stage, deadline }, Effect::Advance { stage })
    } else {
        (State::Verifying { deadline }, Effect::Observe { deadline })
    }
}

fn advanced(order: &Order, stage: u8, deadline: i64, progress: Progress, now: i64) -> (State, Effect) {
    match progress {
        Progress::Done | Progress::Finished => {
            let (all, is_finished) = (order.step.spec().stages, progress == Progress::Finished);
            let stage = if is_finished { all } else { stage + 1 };
            let made = if is_finished { "all".to_owned() } else { format!("{stage} of {all}") };
            let message = format!("{made} changes are made; waiting for their effect");
            let entry =
                Entry { message, stage: Some(stage), ..Entry::of(Phase::Verifying, RemediationReason::Accepted) };
            (State::Advanced { stage, deadline }, Effect::Write(entry))
        }
        Progress::Failed(why) => end(Phase::Failed, RemediationReason::Refused, why, true),
        Progress::Waits(why) if now >= deadline => end(Phase::Failed, RemediationReason::NotInTime, why, true),
        Progress::Waits(_) => (State::Advancing { stage, deadline }, Effect::Later(ADVANCE_AGAIN)),
    }
}

/// Begins if no approval is needed or enough are given; otherwise requests approval once, and waits.
fn approved(order: &Order, asked: bool, simulated: bool, approval: Approval, now: i64) -> (State, Effect) {
    let waited = now.saturating_sub(order.created_at);
    let (at_most, why) = if asked {
        (milliseconds(APPROVAL_AT_MOST), "the step was not approved in time")
    } else {
        (PENDING_AT_MOST, "the step could not begin in time")
    };
    if waited > at_most {
        return end(Phase::Withdrawn, RemediationReason::Expired, why.into(), false);
    }
    match approval {
        Approval::NotNeeded | Approval::Given => (State::Locking { simulated }, Effect::TakeLock { simulated }),
        Approval::Void(why) => end(Phase::Withdrawn, Guard::Approval, why, false),
        Approval::Rejected(why) => end(Phase::Withdrawn, RemediationReason::Rejected, why, false),
        Approval::Wanted(_) if asked => (State::Looking { asked }, Effect::Later(ASK_AGAIN)),
        Approval::Wanted(so_far) => {
            let entry = Entry {
                message: format!("waiting for approval: {so_far}"),
                deadline: Some(order.created_at.saturating_add(milliseconds(APPROVAL_AT_MOST))),
                ..Entry::of(Phase::AwaitingApproval, Guard::Approval)
            };
            (State::Asking, Effect::Write(entry))
        }
    }
}

fn unapproved(approval: Approval) -> Option<(Guard, String)> {
    match approval {
        Approval::NotNeeded | Approval::Given => None,
        Approval::Wanted(so_far) => Some((Guard::Approval, format!("the approval is no longer valid: {so_far}"))),
        Approval::Void(why) | Approval::Rejected(why) => Some((Guard::Approval, why)),
    }
}

fn announce(doubt: Doubt) -> (State, Effect) {
    let (reason, message) = match doubt {
        Doubt::None => (RemediationReason::Seated, "this step has the concurrency lock; a last check precedes it"),
        Doubt::Announced | Doubt::Inherited => {
            (RemediationReason::Resumed, "taken over from a process that had announced the step")
        }
    };
    let entry = Entry { message: message.to_owned(), ..Entry::of(Phase::Acting, reason) };
    (State::Announcing { doubt }, Effect::Write(entry))
}

/// The last check before the action.
fn checked(
    order: &Order,
    moved: u8,
    doubt: Doubt,
    pod: &PodFacts,
    refused: Option<(Guard, String)>,
    now: i64,
) -> (State, Effect) {
    let version = match (order.step, pod) {
        (Step::Page, _) => String::new(),
        (step, PodFacts::Present(found))
            if step.place() == Some(found.rotation.place) && found.uid == order.uid =>
        {
            // Done before an answer was lost or a process died, or by someone else with the same result.
            return accepted(order, now, order.step.spec().words.accepted);
        }
        // Where another pod takes over, the guards decide whether a terminating one blocks the step.
        (step, PodFacts::Present(found))
            if found.uid == order.uid && (!found.terminating || step.spec().moves_the_work) =>
        {
            found.resource_version.clone()
        }
        (step, _) if doubt == Doubt::None || !step.is_irreversible() => {
            let why = "the pod was gone before this attempt changed anything".into();
            return end(Phase::Superseded, Guard::Moved, why, false);
        }
        // The target is gone or terminating, as the journal announces: this process did it before it died, or another one
        // that works on the same entry. Either way the slot was disrupted and must be verified.
        (Step::Restart, _) => return accepted(order, now, order.step.spec().words.accepted),
        (step, _) => {
            return accepted(
                order,
                now,
                &format!("the pod is gone; the {} may have begun", step.spec().words.noun),
            );
        }
    };
    let expired = now.saturating_sub(order.created_at) > ACTING_AT_MOST;
    if let Some((guard, why)) = refused {
        // The pod is still there, so no removal has arrived. A replica that has just started, or lost the API server, is
        // blocked until it has observed the targets again: giving up would spend the attempt without a restart.
        let needs_observations = order.step == Step::Restart
            || (order.step.spec().is_planned && !matches!(guard, Guard::Precondition | Guard::SigningKey));
        if needs_observations && doubt != Doubt::None && !expired && !is_set_by_users(guard) {
            return (State::Checking { moved, doubt }, Effect::Later(ASK_AGAIN));
        }
        return held_back(order, doubt, guard, why, now);
    }
    if doubt == Doubt::Inherited && order.step != Step::Page {
        if expired {
            return held_back(
                order,
                doubt,
                RemediationReason::Expired,
                "the step could not be taken in time".into(),
                now,
            );
        }
        return (State::Relocking { now }, Effect::TakeLock { simulated: false });
    }
    (State::Acting { moved, doubt }, Effect::Act { resource_version: version })
}

const fn is_set_by_users(guard: Guard) -> bool {
    matches!(
        guard,
        Guard::EmergencyStop
            | Guard::Mode
            | Guard::Approval
            | Guard::Paused
            | Guard::NeverTouched
            | Guard::Request
    )
}

fn acted(order: &Order, moved: u8, doubt: Doubt, outcome: Outcome, now: i64) -> (State, Effect) {
    match (order.step, outcome) {
        (Step::Page, Outcome::Done) => {
            end(Phase::Succeeded, RemediationReason::Paged, "an alert was delivered".into(), true)
        }
        (step, Outcome::Done) => accepted(order, now, step.spec().words.accepted),
        // The alert did not arrive, so that it must be repeated; withdrawn attempts are, in growing intervals.
        (Step::Page, Outcome::Refused(why)) => end(Phase::Withdrawn, RemediationReason::NotDelivered, why, false),
        (_, Outcome::Moved(why)) if moved + 1 >= MOVES_AT_MOST => {
            held_back(order, doubt, Guard::Moved, format!("the pod kept changing: {why}"), now)
        }
        (_, Outcome::Moved(_)) => (State::Checking { moved: moved + 1, doubt }, Effect::Look),
        (_, Outcome::Blocked(why)) => held_back(order, doubt, Guard::DisruptionBudget, why, now),
        (_, Outcome::Refused(why)) => held_back(order, doubt, RemediationReason::Refused, why, now),
        // The next check finds out whether it happened, but not in a busy loop.
        (_, Outcome::Unknown(_)) if moved + 1 >= MOVES_AT_MOST => {
            (State::Checking { moved: 0, doubt: Doubt::Announced }, Effect::Later(RETRY))
        }
        (_, Outcome::Unknown(_)) => (State::Checking { moved: moved + 1, doubt: Doubt::Announced }, Effect::Look),
    }
}

/// Something blocks the action. If nothing was done, the remediation ends. If that is unknown, `Withdrawn` could be wrong
/// and would release lock and budget although a removal still arrives: the target is watched instead, as if the removal had
/// been accepted. An alert has nothing to watch, and one too many does no harm; a late change of rotation is visible to the
/// next decision, which is based on the pod itself.
fn held_back(order: &Order, doubt: Doubt, reason: impl Reason, why: String, now: i64) -> (State, Effect) {
    if doubt == Doubt::None || !order.step.is_irreversible() {
        return end(Phase::Withdrawn, reason, why, false);
    }
    // The latest possible time, because a budget window that began now could end too early.
    let latest = now.saturating_add(LANDS_WITHIN);
    let (what, reason) = (order.step.spec().words.noun, reason.name());
    accepted(order, latest, &format!("outcome unknown: the {what} may be in progress ({reason}: {why})"))
}

fn accepted(order: &Order, now: i64, message: &str) -> (State, Effect) {
    let deadline = now.saturating_add(within(order));
    let entry = Entry {
        message: message.to_owned(),
        deadline: Some(deadline),
        acted_at: Some(now),
        ..Entry::of(Phase::Verifying, RemediationReason::Accepted)
    };
    (State::Accepted { acted_at: now }, Effect::Write(entry))
}

fn observed(order: &Order, deadline: i64, observation: Observation, now: i64) -> (State, Effect) {
    let over = now >= deadline;
    let settled = order.is_settled_by(&observation);
    let failure = match order.step.spec().verification {
        Verification::Work { failure } => failure,
        Verification::Delivery => {
            return end(Phase::Succeeded, RemediationReason::Paged, "an alert was delivered".into(), true);
        }
        Verification::Effect { success, message } => {
            return confirmed(success, message, deadline, observation, over);
        }
        Verification::Handover => return handed_over(deadline, observation, over),
    };
    match observation {
        Observation::Healthy { pod, .. } if settled => {
            let last = End {
                phase: Phase::Succeeded,
                reason: RemediationReason::Healthy.name().into(),
                message: format!("{pod} is healthy and works again"),
                acted: true,
                exhausted: false,
            };
            let entry = Entry {
                message: last.message.clone(),
                replacement: pod,
                ..Entry::of(Phase::Succeeded, RemediationReason::Healthy)
            };
            (State::Ending(last), Effect::Write(entry))
        }
        Observation::Failed(why) => end(Phase::Failed, failure, why, true),
        Observation::Relapsed(pod) => {
            end(Phase::Failed, RemediationReason::Relapsed, format!("{pod} has worked, and hangs again"), true)
        }
        Observation::NotYet(why) if over => end(Phase::Failed, RemediationReason::StillUnhealthy, why, true),
        Observation::Answers(pod) => {
            let message = format!("{pod} answers again, and still needs funds or an update of its light client");
            end(Phase::Succeeded, RemediationReason::Answering, message, true)
        }
        // Healthy too late, or unknown: it is not proven that the step helped.
        Observation::Healthy { .. } if over => end(
            Phase::Failed,
            RemediationReason::Unverified,
            "the target recovered too late to verify it".into(),
            true,
        ),
        Observation::Unknown(why) if over => end(Phase::Failed, RemediationReason::Unverified, why, true),
        Observation::Healthy { .. } | Observation::NotYet(_) | Observation::Unknown(_) => {
            (State::Verifying { deadline }, Effect::Observe { deadline })
        }
    }
}

/// Whether a change shows its effect. If it does not, the change stays, and the next decision is based on it.
fn confirmed(
    success: RemediationReason,
    message: fn(&str) -> String,
    deadline: i64,
    observation: Observation,
    over: bool,
) -> (State, Effect) {
    match observation {
        Observation::Healthy { pod, .. } | Observation::Answers(pod) => {
            end(Phase::Succeeded, success, message(&pod), true)
        }
        Observation::Failed(why) | Observation::Relapsed(why) => {
            end(Phase::Failed, RemediationReason::NotConfirmed, why, true)
        }
        Observation::NotYet(why) | Observation::Unknown(why) if over => {
            end(Phase::Failed, RemediationReason::NotConfirmed, why, true)
        }
        Observation::NotYet(_) | Observation::Unknown(_) => {
            (State::Verifying { deadline }, Effect::Observe { deadline })
        }
    }
}

/// The result of a failover. The health of the target does not matter, because it no longer signs.
fn handed_over(deadline: i64, observation: Observation, over: bool) -> (State, Effect) {
    match observation {
        Observation::Healthy { pod, .. } | Observation::Answers(pod) => {
            end(Phase::Succeeded, RemediationReason::HandedOver, format!("{pod} is the active signer"), true)
        }
        Observation::Failed(why) | Observation::Relapsed(why) => {
            end(Phase::Failed, RemediationReason::OrderRefused, why, true)
        }
        Observation::NotYet(why) if over => end(Phase::Failed, RemediationReason::NotInTime, why, true),
        Observation::Unknown(why) if over => end(Phase::Failed, RemediationReason::Unverified, why, true),
        Observation::NotYet(_) | Observation::Unknown(_) => {
            (State::Verifying { deadline }, Effect::Observe { deadline })
        }
    }
}

/// Ends with one journal entry. After `Unverified` no attempt is left: an operator must check the target.
fn end(phase: Phase, reason: impl Reason, message: String, acted: bool) -> (State, Effect) {
    let last = End {
        phase,
        reason: reason.name().to_owned(),
        message: message.clone(),
        acted,
        exhausted: reason.name() == RemediationReason::Unverified.name(),
    };
    let entry = Entry { message, ..Entry::of(phase, reason) };
    (State::Ending(last), Effect::Write(entry))
}

fn replaced(order: &Order, pod: &PodFacts) -> bool {
    match pod {
        PodFacts::Gone => true,
        PodFacts::Present(pod) => pod.uid != order.uid,
    }
}

fn within(order: &Order) -> i64 {
    milliseconds(order.within)
}

fn milliseconds(span: u64) -> i64 {
    i64::try_from(span).unwrap_or(i64::MAX)
}
