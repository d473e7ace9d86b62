//! The periods in which a replica has worked, and the past that goes from one of its pods to the next.

use std::time::Duration;

use mainstay_resources::policy::Role;

use super::{PolicyEntry, TargetEntry};
use crate::{
    policy::Policy,
    signal::Mono,
    snapshot::time_of_relapse,
    work::{History, Limits, Loss, RECOVERY, judge},
};

/// For how long the past of a replica without a pod is kept.
pub(super) const KEPT_WITHOUT_POD: Duration = Duration::from_secs(600);

/// The last uninterrupted period of health.
#[derive(Clone, Copy, Debug)]
pub(super) struct WorkPeriods {
    pub since: Mono,
    pub until: Mono,
    /// The last period before it that was longer than a relapse, so that a short failure does not undo what a restart achieved.
    pub former: Option<(Mono, Mono)>,
}

#[derive(Clone, Debug)]
pub(super) struct ReplicaPast {
    pub history: History,
    pub work: Option<WorkPeriods>,
    pub until: Mono,
}

impl WorkPeriods {
    pub fn find_lasting(self) -> Option<(Mono, Mono)> {
        let is_lasting = self.until.since(self.since) >= time_of_relapse(Role::Validator);
        is_lasting.then_some((self.since, self.until)).or(self.former)
    }
}

impl ReplicaPast {
    pub fn is_unreliable(&self, now: Mono) -> bool {
        judge(&self.history, |_| Limits::WITHOUT_RULE, now).is_unreliable()
    }

    /// After an unreliable pod, a few good answers prove nothing. A restart that has little time cannot wait for more.
    pub fn end_pod(&mut self, policy: &Policy, was_unreliable: bool) {
        if !was_unreliable || policy.escalation.restart.is_some_and(|restart| restart.within < 3 * RECOVERY) {
            self.history.note_new_process();
        }
    }

    /// `own`: what is known of the new pod already.
    pub fn begin_pod(self, since: Mono, own: &History) -> History {
        let mut history = self.history;
        for loss in Loss::ALL {
            if history.find_open(loss).is_some() {
                history.note_gap(loss, since);
            }
        }
        (history.pod_since, history.resumed_at) = (since, Mono(0));
        history.crashes.clone_from(&own.crashes);
        history
    }
}

impl PolicyEntry {
    pub(super) fn find_past(&self, target: &TargetEntry, now: Mono) -> ReplicaPast {
        ReplicaPast {
            history: target.state.work.interrupt_history(now),
            work: self.history.health[target.slot],
            until: now,
        }
    }

    /// The past with which the next pod of its replica begins.
    pub(super) fn find_past_for_next_pod(&self, target: &TargetEntry, now: Mono) -> ReplicaPast {
        let mut past = self.find_past(target, now);
        past.end_pod(&self.policy, target.state.work.verdict.is_unreliable());
        past
    }
}
