//! The attempts on a slot since its incident began, and how many are left.

use mainstay_resources::SlotRecord;

use super::LONGEST;
use crate::{
    plan::Step,
    policy::{Escalation, RerouteStep},
    signal::Server,
};

/// Begins a new incident, in which every step may be tried again. Attempt numbers keep rising.
pub fn begin_incident(record: &mut SlotRecord) {
    record.restarts = 0;
    record.reroutes = 0;
    record.jobs = 0;
    record.failovers = 0;
    record.paged = false;
    record.exhausted = false;
}

/// The record as it counts now. A new incident begins after long health since the last step, or when the last step is so old
/// that it limits nothing any more.
pub fn in_this_incident(mut record: SlotRecord, long_health: Option<Server>, now: Server) -> SlotRecord {
    let last = Server(record.last_at);
    if long_health.is_some_and(|since| since > last) || now.since(last) >= LONGEST {
        begin_incident(&mut record);
    }
    record
}

/// How often a disruptive step was tried on a slot in one incident, and how often it may be.
#[derive(Clone, Copy, Debug)]
pub struct Tries {
    pub done: i32,
    pub attempts: u32,
    /// No step of any kind is left in this incident.
    pub exhausted: bool,
    last_at: Server,
    cooldown: u64,
    backoff_factor: u32,
    backoff_max: u64,
}

impl Tries {
    /// Of a restart, a job or a failover, if the escalation has that step.
    pub fn of(step: Step, escalation: &Escalation, record: &SlotRecord) -> Option<Self> {
        let (done, attempts, cooldown, backoff_factor, backoff_max) = match step {
            Step::Restart => {
                let step = escalation.restart?;
                (record.restarts, step.attempts, step.cooldown, step.backoff_factor, step.backoff_max)
            }
            Step::Job => {
                let step = escalation.job.as_ref()?;
                (record.jobs, step.attempts, step.cooldown, step.backoff_factor, step.backoff_max)
            }
            Step::Failover => {
                let step = escalation.failover.as_ref()?;
                (record.failovers, step.attempts, step.cooldown, 1, step.cooldown)
            }
            Step::Reroute | Step::Rejoin | Step::Page => return None,
        };
        let (exhausted, last_at) = (record.exhausted, Server(record.last_at));
        Some(Self { done, attempts, exhausted, last_at, cooldown, backoff_factor, backoff_max })
    }

    pub fn used_up(&self) -> bool {
        self.exhausted || u32::try_from(self.done).is_ok_and(|done| done >= self.attempts)
    }

    /// The end of the cooldown after the last attempt: cooldown · factor^(attempts − 1), limited by the longest backoff and
    /// by how long a record counts.
    pub fn rests_until(&self) -> Option<Server> {
        let done = u32::try_from(self.done).ok().filter(|done| *done > 0)?;
        let factor = u64::from(self.backoff_factor).saturating_pow(done - 1);
        let longest = self.backoff_max.max(self.cooldown);
        Some(self.last_at.plus(self.cooldown.saturating_mul(factor).min(longest).min(LONGEST)))
    }
}

/// Whether no re-routing is left in this incident.
pub fn rerouted_enough(record: &SlotRecord, step: &RerouteStep) -> bool {
    u32::try_from(record.reroutes).is_ok_and(|reroutes| reroutes >= step.attempts)
}
