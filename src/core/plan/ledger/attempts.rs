//! The attempts on a slot since its incident began, and how many are left.

use mainstay_resources::SlotRecord;

use super::{Allowance, LONGEST};
use crate::{
    plan::{
        Step,
        steps::{Class, StepLimits},
    },
    policy::{Escalation, FailoverStep, Policy, RerouteStep},
    signal::Server,
};

/// The least time between two restarts of a dead process (milliseconds): the first, and the longest to which it doubles. They are
/// the kubelet's for a container (Kubernetes 1.34, `containerBackOffPeriod` and `MaxCrashLoopBackOff`).
pub const PAUSES_OF_DEAD_PROCESS: (u64, u64) = (10_000, 300_000);

/// Begins a new incident, in which every step may be tried again. Attempt numbers keep rising.
pub fn begin_incident(record: &mut SlotRecord) {
    record.restarts = 0;
    record.reroutes = 0;
    record.jobs = 0;
    record.failovers = 0;
    record.steps.clear();
    record.paged = false;
    record.exhausted = false;
}

/// The record as it counts now. A new incident begins after long health since the last step, or when the last step is so old
/// that it limits nothing any more.
pub fn in_this_incident(mut record: SlotRecord, long_health: Option<Server>, now: Server) -> SlotRecord {
    let last = last_step_at(&record);
    if long_health.is_some_and(|since| since > last) || now.since(last) >= LONGEST {
        begin_incident(&mut record);
    }
    record
}

/// The record without its restarts, if the replica has worked for long since its last step. A cooldown that the policy has
/// written must be over first.
pub fn give_back_restarts(
    mut record: SlotRecord,
    policy: &Policy,
    long_work_at: Option<Server>,
    now: Server,
) -> SlotRecord {
    let rests_until = || Tries::of(Step::Restart, &policy.escalation, &record)?.rests_until();
    let rests = policy.written.cooldown && rests_until() > Some(now);
    if long_work_at > Some(last_step_at(&record)) && record.restarts > 0 && !rests {
        (record.restarts, record.paged, record.exhausted) = (0, false, false);
    }
    record
}

pub(super) fn last_step_at(record: &SlotRecord) -> Server {
    Server(record.steps.values().map(|step| step.last_at).fold(record.last_at, i64::max))
}

/// How often a step was taken in the incident of this record.
pub fn attempts(record: &SlotRecord, step: Step) -> i32 {
    match step {
        Step::Reroute => record.reroutes,
        Step::Restart => record.restarts,
        Step::Job => record.jobs,
        Step::Failover => record.failovers,
        _ => record.steps.get(step.name()).map_or(0, |step| step.attempts),
    }
}

/// The time from which the cooldown of a step counts. Only a step that touches the pod delays the others.
pub(super) fn last_at(record: &SlotRecord, step: Step) -> i64 {
    if has_own_time(step) { record.steps.get(step.name()).map_or(0, |step| step.last_at) } else { record.last_at }
}

fn has_own_time(step: Step) -> bool {
    step.spec().lock.is_none() && step.class() != Class::Alert && !step.spends_budget()
}

/// Adds attempts, or takes them back, and sets the time of the last. The return to rotation ends an earlier step, and is
/// not counted.
pub(super) fn count(record: &mut SlotRecord, step: Step, change: i32, at: i64) {
    let attempts = match step {
        Step::Rejoin | Step::Page => return,
        Step::Reroute => &mut record.reroutes,
        Step::Restart => &mut record.restarts,
        Step::Job => &mut record.jobs,
        Step::Failover => &mut record.failovers,
        _ => {
            let own = record.steps.entry(step.name().to_owned()).or_default();
            own.last_at = at;
            &mut own.attempts
        }
    };
    *attempts = attempts.saturating_add(change).max(0);
    record.steps.retain(|_, step| step.attempts > 0);
    if !has_own_time(step) {
        record.last_at = at;
    }
}

/// How often a step was tried on a slot in one incident, and how often it may be.
#[derive(Clone, Copy, Debug)]
pub struct Tries {
    pub done: i32,
    pub attempts: u32,
    /// No disruptive step is left in this incident.
    pub exhausted: bool,
    last_at: Server,
    cooldown: u64,
    backoff_factor: u32,
    backoff_max: u64,
}

impl Tries {
    /// `None` if the escalation does not have the step.
    pub fn of(step: Step, escalation: &Escalation, record: &SlotRecord) -> Option<Self> {
        let StepLimits { attempts: most, cooldown, backoff_factor, backoff_max, .. } = step.limits(escalation)?;
        let (done, attempts) = (attempts(record, step), most);
        // The result of a failover is in the signing record, whatever became of the step before.
        let is_unlimited = step == Step::Failover && most == FailoverStep::UNLIMITED;
        let exhausted = record.exhausted && step.spends_budget() && !is_unlimited;
        let last_at = Server(last_at(record, step));
        Some(Self { done, attempts, exhausted, last_at, cooldown, backoff_factor, backoff_max })
    }

    /// Without the limits that a step is spared.
    #[must_use]
    pub const fn relax(mut self, policy: &Policy, allowance: &Allowance<'_>) -> Self {
        if allowance.ignores_attempts(policy) {
            (self.attempts, self.exhausted) = (u32::MAX, false);
        }
        if policy.written.cooldown {
            return self;
        }
        if allowance.is_dead && !policy.written.attempts && !allowance.is_requested {
            ((self.cooldown, self.backoff_max), self.backoff_factor) = (PAUSES_OF_DEAD_PROCESS, 2);
        } else if allowance.is_requested || allowance.skips_cooldown {
            self.cooldown = 0;
        }
        self
    }

    pub fn used_up(&self) -> bool {
        self.exhausted || u32::try_from(self.done).is_ok_and(|done| done >= self.attempts)
    }

    /// The end of the cooldown after the last attempt: cooldown · factor^(attempts − 1), limited by the longest backoff and
    /// by how long a record counts.
    pub fn rests_until(&self) -> Option<Server> {
        let done = u32::try_from(self.done).ok().filter(|done| *done > 0 && self.cooldown > 0)?;
        let factor = u64::from(self.backoff_factor).saturating_pow(done - 1);
        let longest = self.backoff_max.max(self.cooldown);
        Some(self.last_at.plus(self.cooldown.saturating_mul(factor).min(longest).min(LONGEST)))
    }
}

/// Whether no re-routing is left in this incident.
pub fn rerouted_enough(record: &SlotRecord, step: &RerouteStep) -> bool {
    u32::try_from(record.reroutes).is_ok_and(|reroutes| reroutes >= step.attempts)
}
