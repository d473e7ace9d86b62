//! What goes on when the pod of a replica is replaced, and when Mainstay restarts. Both are a gap in its observations.

use std::{sync::Arc, time::Duration};

use super::{Answers, Failure, Past, PolicyAnswers, Replica, Subject, length, list_downtimes};
use crate::{health::RECOVERY, pod::PodView, policy::Policy, signal::Mono};

/// A pod may have recovered and failed anew in a longer time without observations, so no failure goes on across it.
pub const LONGEST_GAP: Duration = Duration::from_secs(120);
/// A shorter time without work is noise.
const WORTH_REMEMBERING: Duration = Duration::from_secs(15);
/// Failures that have not added up to a step after this time never will.
const ADD_UP_WITHIN: Duration = Duration::from_mins(15);

impl Replica {
    /// A copy of `self`, which is new, for a pod. `is_new`: the pod was created while its policy was watched.
    #[must_use]
    pub fn with_pod(&self, pod: &Arc<PodView>, is_new: bool) -> Self {
        let (name, uid) = (pod.replica_name().into_owned(), pod.uid.clone());
        Self { name, uid, pod: Arc::clone(pod), answers: Answers::new(is_new), ..self.clone() }
    }

    /// The replica as its next pod or the next process continues it.
    #[must_use]
    pub fn interrupt(&self, policy: &Policy, now: Mono) -> Self {
        let mut next = self.clone();
        next.past.meters.iter_mut().for_each(|(_, meter)| meter.interrupt(now));
        next.note_own_release(policy, now);
        next.ages = self.ages.update(&self.values);
        next.earlier_refusal = self.find_refusal(policy);
        next
    }

    /// Takes over the past of the pod before, which was last seen at `ended_at`.
    pub fn follow(&mut self, mut past: Past, policy: &Policy, ended_at: Mono) {
        // After an unreliable pod, a few good answers prove nothing. A restart that has little time cannot wait for more.
        let has_time = policy.escalation.restart.is_none_or(|restart| restart.within >= 3 * RECOVERY);
        let stays_unreliable = past.is_unreliable() && has_time;
        past.meters.retain(|(subject, _)| !matches!(subject, Subject::Rule(_)));
        for (_, meter) in &mut past.meters {
            meter.begin_pod();
            if !stays_unreliable {
                meter.forgive();
            }
        }
        past.releases.begin_pod(policy, &self.pod, ended_at, self.first_seen);
        self.past = Past { pod_since: self.first_seen, ..past };
    }

    /// Takes over what an earlier process has stored of the same pod, `gap` ago.
    pub fn resume(
        &mut self,
        stored: Self,
        policy: &Policy,
        of_policy: &mut PolicyAnswers,
        gap: Duration,
        now: Mono,
    ) {
        let crashes = self.restarts.saturating_sub(stored.restarts);
        let kills = std::mem::replace(&mut self.past, stored.past).memory_kills;
        let known = self.past.memory_kills.last().copied();
        self.past.memory_kills.extend(kills.into_iter().filter(|kill| Some(*kill) > known));
        (self.known_since, self.healthy_at, self.resumed_at) = (stored.known_since, stored.healthy_at, now);
        (self.has_worked_before, self.start, self.crashes) =
            (stored.has_worked_before, stored.start, stored.crashes);
        self.note_crashes(crashes.min(policy.count_exits(&self.pod)), now);
        self.sequencing.is_active =
            self.sequencing.is_active.or(stored.sequencing.is_active.filter(|active| !active));
        self.answers.resume(if crashes == 0 { &stored.answers } else { &const { Answers::new(true) } }, of_policy);
        if crashes == 0 {
            (self.had_recent_block, self.earlier_refusal) = (stored.had_recent_block, stored.earlier_refusal);
            (self.values.heads, self.ages) = (stored.values.heads.resume(now), stored.ages.resume(gap));
            // The time in which no process has watched counts as work: a restart too many costs less than a pod that stays down.
            if let Some(work) = self.past.work.as_mut().filter(|_| stored.is_work_unbroken) {
                (work.until, self.healthy_at, self.is_work_unbroken) = (now, now, true);
            }
        }
        self.note_missing_work(policy, now);
    }

    pub fn without_pod(name: &str, past: &Past) -> Self {
        Self { name: name.into(), past: past.clone(), ..Self::default() }
    }

    /// The record of a pod that has simply worked from `since` until `until`.
    pub fn of_settled_work(pod: &PodView, since: Mono, until: Mono) -> Self {
        let mut replica =
            Self { uid: pod.uid.clone(), restarts: pod.restarts, known_since: since, ..Self::default() };
        replica.past.note_work(since, false, until);
        replica.answers.last = Some(until);
        Self { had_recent_block: true, has_worked_before: true, is_work_unbroken: true, ..replica }
    }

    /// Whether the next process needs to know more than that it has worked for `settled_after`.
    pub fn has_unsettled_past(&self, policy: &Policy, settled_after: Duration, now: Mono) -> bool {
        let lost = list_downtimes(self.past.of_all(), |failure| failure.lost, Mono(0), now);
        !self.is_calm()
            || self
                .past
                .work
                .is_some_and(|work| work.former.is_some() && now.time_since(work.since) < settled_after)
            || lost.iter().map(length).sum::<Duration>() >= WORTH_REMEMBERING
            || !self.crashes.is_empty()
            || !self.past.memory_kills.is_empty()
            || self.find_good_image(policy, now).is_some()
            || self.describe_last_change(policy, now).is_some()
    }

    /// Whether it waits for a step since before this process. Mainstay may end again soon, and the wait must get on all the same.
    pub fn has_resumed_wait(&self) -> bool {
        self.past.faults().any(|fault| fault.since < self.resumed_at && fault.needs_step_at.is_some())
    }

    /// Whether its failures add up, and do not call for a step yet. The next process would lack each that is not stored.
    pub fn has_failures_that_add_up(&self, now: Mono) -> bool {
        let since = now.before(Duration::from_millis(RECOVERY));
        let mut faults = self.past.of_all().filter_map(|meter| meter.fault);
        list_downtimes(self.past.of_all(), |failure: &Failure| failure.proven, since, now).len() > 1
            && self.past.sum_downtime(since, now) >= WORTH_REMEMBERING
            && faults.all(|fault| !fault.needs_step && now.time_since(fault.since) < ADD_UP_WITHIN)
    }
}
