//! The outage of one replica: how long it has lasted across pods and short recoveries, and whether it makes progress.

use std::collections::VecDeque;

use mainstay_resources::policy::Role;

use super::{MINUTE, Urgency, repeats::Repetition};
use crate::{
    cause::{Cause, Diagnosis, Effect},
    incident::{Case, diagnosis::has_not_recovered_from_exit},
    pod::Place,
    signal::Mono,
    snapshot::SyncFacts,
};

/// An outage is over when the replica has worked for this long without interruption.
pub(super) const RECOVERY: u64 = MINUTE;
/// A replica that works now and then is reported once it has failed for this long in all.
const FAILED_IN_ALL: u64 = 3 * MINUTE;
/// After fewer failures, the current one has to be a relapse before it is reported.
const FLAPPING: u32 = 3;
/// A shorter failure is a pause, and does not add to the time without work: a pause of 10 s is `Suspect` for up to 25 s.
pub(super) const RELAPSE: u64 = MINUTE / 2;
/// The lag is noted once a minute, and compared with the oldest of this many.
const LAGS: usize = 6;
/// Without a lag, a sync makes progress if it moved within this time.
const MOVED_WITHIN: u64 = 5 * MINUTE;
/// Kubernetes does not show whether an init container gets on. It counts as progress for this long.
const LONGEST_INITIALISATION: u64 = 6 * 60 * MINUTE;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    pub since: Mono,
    /// What a person is shown as its start: later than `since` if the replica had only started or paused then.
    pub fault_since: Mono,
    /// Its pod. Fixed by the first alert, whose labels must not change.
    pub pod: String,
    /// The diagnosis that explains most; `current` may be that of a replacement that starts.
    pub diagnosis: Diagnosis,
    pub current: Diagnosis,
    pub effect: Effect,
    /// Whether it is a full node to which Services still send the requests of clients.
    pub gets_requests: bool,
    /// What is sent about it.
    pub urgency: Option<Urgency>,
    pub(super) state: State,
    state_since: Mono,
    /// The time without work before `state_since`, and the number of failures.
    failed_before: u64,
    failures: u32,
    lags: VecDeque<(Mono, u64)>,
    /// When an init container was last seen running.
    initialised_at: Option<Mono>,
    /// Whether it starts or catches up.
    pub progresses: bool,
    /// The uid of its pod, if that has outages again and again.
    pub(super) repetition: Option<(String, Repetition)>,
    /// The Kubernetes node of a pod that does not answer.
    pub(super) silent_on: Option<String>,
    pub(super) absent_since: Option<Mono>,
    /// Whether it had no pod during a repair, so that it was not scaled away.
    pub(super) was_repaired: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Working,
    Failing,
    /// It has no pod, and may have been scaled away.
    Absent,
    /// It has no pod, although it should.
    Missing,
}

impl Outage {
    pub(super) fn begin(since: Mono, pod: &str, diagnosis: Diagnosis) -> Self {
        Self {
            since,
            fault_since: since,
            pod: pod.to_owned(),
            current: diagnosis.clone(),
            diagnosis,
            effect: Effect::default(),
            gets_requests: false,
            urgency: None,
            state: State::Failing,
            state_since: since,
            failed_before: 0,
            failures: 1,
            lags: VecDeque::new(),
            initialised_at: None,
            progresses: false,
            repetition: None,
            silent_on: None,
            absent_since: None,
            was_repaired: false,
        }
    }

    pub(super) fn with_urgency(self, urgency: Option<Urgency>) -> Self {
        Self { urgency, ..self }
    }

    /// Whether it has worked in between several times.
    pub const fn flaps(&self) -> bool {
        self.failures >= FLAPPING || matches!(self.repetition, Some((_, Repetition::Failures)))
    }

    pub(super) const fn keeps_crashing(&self) -> bool {
        matches!(self.repetition, Some((_, Repetition::Crashes)))
    }

    /// Whether it fails right now.
    pub const fn fails(&self) -> bool {
        matches!(self.state, State::Failing | State::Missing)
    }

    /// Whether it works again, and has not for long yet.
    pub const fn recovers(&self) -> bool {
        matches!(self.state, State::Working)
    }

    pub(super) fn enter(&mut self, state: State, now: Mono) {
        match (self.state == State::Working, state == State::Working) {
            (true, false) => {
                let was_harmless = self.failed_before == 0 || (self.failures == 1 && self.diagnosis.depth() == 0);
                if was_harmless && !self.flaps() && self.urgency.is_none() {
                    self.fault_since = now;
                }
                (self.failures, self.state_since) = (self.failures.saturating_add(1), now);
            }
            (false, true) => {
                let failed = Some(self.in_state(now)).filter(|failed| *failed >= RELAPSE).unwrap_or(0);
                (self.failed_before, self.state_since) = (self.failed_before + failed, now);
            }
            _ => {}
        }
        (self.state, self.progresses, self.silent_on) = (state, false, None);
        if matches!(state, State::Working | State::Failing) {
            (self.absent_since, self.was_repaired) = (None, false);
        }
    }

    /// For how long it has worked, or not worked, without interruption.
    pub(super) const fn in_state(&self, now: Mono) -> u64 {
        now.since(self.state_since)
    }

    /// While it fails.
    pub(super) const fn time_without_work(&self, now: Mono) -> u64 {
        self.failed_before + self.in_state(now)
    }

    pub(super) fn is_overdue(&self, patience: u64, now: Mono) -> bool {
        self.fails()
            && now.since(self.since) >= patience
            && self.time_without_work(now) >= patience.min(FAILED_IN_ALL)
            && (self.flaps() || self.in_state(now) >= RELAPSE)
    }

    /// `noise`: the blocks by which the lags of two polls differ by chance.
    pub(super) fn note_failure(&mut self, case: &Case<'_>, diagnosis: Diagnosis, noise: u64) {
        let pod = &case.symptoms.pod;
        self.enter(State::Failing, case.now.mono);
        // A poll may fail before the kubelet reports the exit that explains it.
        if self.diagnosis.cause == Cause::Hung && self.urgency.is_none() && has_not_recovered_from_exit(case) {
            self.diagnosis = diagnosis.clone();
        }
        self.note_diagnosis(diagnosis);
        self.note_progress(case, noise);
        let is_in_services = pod.ready && !pod.terminating && case.target.live.pod.place() != Place::Out;
        self.gets_requests = case.policy.role == Role::FullNode && is_in_services;
        let is_silent = case.symptoms.silent_since.is_some() || pod.terminating || !pod.ready;
        self.silent_on = pod.node.clone().filter(|_| is_silent);
        if self.urgency.is_none() {
            self.pod.clone_from(&pod.name);
        }
    }

    /// The cause of a page changes only for one that explains more, because each change is sent.
    pub(super) fn note_diagnosis(&mut self, current: Diagnosis) {
        let known = &self.diagnosis;
        let is_better = if self.urgency == Some(Urgency::Page) {
            // A halt does not explain a hang that had its page before.
            current.depth() > known.depth() && (known.cause, current.cause) != (Cause::Hung, Cause::ChainHalted)
        } else {
            let has_passed =
                known.cause == Cause::ChainHalted || (known.cause == Cause::UpgradeNeeded && !known.lasting);
            current.depth() > 0 || known.depth() == 0 || has_passed
        };
        if is_better || current.cause == known.cause {
            self.diagnosis = current.clone();
        }
        self.current = current;
    }

    fn note_progress(&mut self, case: &Case<'_>, noise: u64) {
        let (symptoms, facts, now) = (case.symptoms, &case.target.facts, case.now.mono);
        if let Some(lag) = symptoms.lag.filter(|_| self.lags.back().is_none_or(|(at, _)| now.since(*at) >= MINUTE))
        {
            self.lags.push_back((now, lag));
            if self.lags.len() > LAGS {
                self.lags.pop_front();
            }
        }
        let is_recent = |at: Mono| now.since(at) <= MOVED_WITHIN;
        let rises = is_recent(facts.head_risen_at) && facts.sync != SyncFacts::Nothing;
        // A node that is busy with its sync misses polls, so the last lag that it reported counts.
        let lag = symptoms.lag.or_else(|| self.lags.back().map(|(_, lag)| *lag));
        let catches_up = match (lag, self.lags.front()) {
            (Some(lag), Some((at, before))) => {
                (lag + noise < *before || now.since(*at) < 2 * MINUTE) && self.diagnosis_is_a_lag(facts.syncing)
            }
            _ => facts.syncing,
        };
        // In some stages of a sync the head stands still, and another number moves.
        let works_on_a_stage =
            facts.syncing && !rises && matches!(facts.sync, SyncFacts::MovedAt(at) if is_recent(at));
        let starts = self.current.cause == Cause::Starting && self.start_is_in_time(case);
        self.progresses = !self.keeps_crashing() && (starts || works_on_a_stage || (rises && catches_up));
    }

    fn diagnosis_is_a_lag(&self, syncing: bool) -> bool {
        !self.current.lasting && (syncing || self.current.cause == Cause::Behind)
    }

    /// A node has `warmUp` from the end of its init containers, but not anew with each crash or each pod that fails.
    fn start_is_in_time(&mut self, case: &Case<'_>) -> bool {
        let (pod, now) = (&case.symptoms.pod, case.now.mono);
        if pod.initialises() && pod.restarts == 0 && case.lasted < LONGEST_INITIALISATION {
            self.initialised_at = Some(now);
            return true;
        }
        let runs = pod.phase == "Running" && !pod.terminating;
        runs && now.since(self.initialised_at.unwrap_or(self.since)) < case.policy.limits.warm_up
    }
}
