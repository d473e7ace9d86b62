//! The outage of one replica: how long it has lasted across pods and short recoveries, and whether it makes progress.

use mainstay_resources::policy::Role;

use super::{Handling, MINUTE, Page};
use crate::{
    cause::{Cause, Diagnosis, Effect},
    diagnosis::{Case, find_crash_loop, has_not_recovered_from_exit},
    facts::{Start, SyncFacts},
    health::PAUSE,
    pod::Place,
    signal::{HeadHistory, Mono, Progress, Server},
};

/// An outage stays open for this long after the replica has recovered, so that a relapse gets no second page.
pub(super) const STAYS_OPEN_FOR: u64 = MINUTE;
/// The same for a pod with repeated outages, so that its alert does not end and begin again with each.
const STAYS_OPEN_AFTER_REPEATS: u64 = 30 * MINUTE;
/// A repair that can end a crash loop is due by the seventh crash.
const REPAIR_DUE_WITHIN: u64 = 6 * MINUTE;
/// Kubernetes does not show whether an init container gets on. It counts as progress for this long.
const LONGEST_INITIALISATION: u64 = 6 * 60 * MINUTE;

/// It is stored as it is, without what the next review finds again, and without the words of a log.
#[serde_with::skip_serializing_none]
#[serde_with::apply(bool => #[serde(default, skip_serializing_if = "std::ops::Not::not")])]
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Outage {
    /// The id of its incident.
    pub incident: String,
    /// Its first lost work. A start or a pause from which the replica has recovered is no part of it.
    pub since: Mono,
    /// Its pod. Fixed by the first alert, whose labels must not change.
    pub pod: String,
    /// The diagnosis that explains most; `current` may be that of a replacement that starts.
    pub diagnosis: Diagnosis,
    pub current: Diagnosis,
    #[serde(default)]
    pub effect: Effect,
    /// From the log of its pod, or of the one before.
    #[serde(skip)]
    pub quote: Option<crate::signal::log::Quote>,
    /// Whether it is a full node to which Services still send the requests of clients.
    pub gets_requests: bool,
    pub page: Page,
    /// As of the last review.
    #[serde(skip)]
    pub handling: Handling,
    /// Whether many nodes of other policies fail like it.
    #[serde_with(skip_apply)]
    #[serde(skip)]
    pub(super) is_one_of_many: bool,
    /// When an alert of its network, or of another policy on its pod, last covered it.
    pub(super) covered_at: Option<Mono>,
    pub(super) state: State,
    /// When it last began or ceased to work.
    pub(super) state_since: Mono,
    /// Since when `current` has had its cause.
    pub(super) current_since: Mono,
    /// Whether it loses work now, and has lost enough for a page once its time is up.
    pub(super) has_lost_enough: bool,
    pub(super) is_unreliable: bool,
    /// Whether it crashes again and again, and no step of its policy can end that.
    pub(super) crashes_in_vain: bool,
    /// Whether it starts or catches up.
    pub progresses: bool,
    /// The uid of its pod, if that has outages again and again.
    pub(super) repetition: Option<(String, Repetition)>,
    /// The Kubernetes node of a pod that does not answer.
    #[serde(skip)]
    pub(super) silent_on: Option<String>,
    /// Whether it had no pod during a repair, so that it was not scaled away.
    pub(super) was_repaired: bool,
    /// Whether the wait for its step has stood still for a time in which no leader watched it.
    pub(super) has_gap: bool,
    /// The uid and the restarts of its pod before a long time in which no leader may have watched it.
    #[serde(skip)]
    pub(super) last_seen_run: Option<(String, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) enum State {
    Working,
    Failing,
    /// It has no pod, and may have been scaled away.
    Absent,
    /// It has no pod, although it should.
    Missing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) enum Repetition {
    Crashes,
    /// The outages of one pod add up to more than a single one may last.
    Failures,
}

impl Outage {
    pub(super) fn begin(since: Mono, pod: &str, diagnosis: Diagnosis) -> Self {
        Self {
            incident: String::new(),
            since,
            page: Page::NotDue,
            handling: Handling::Nothing,
            is_one_of_many: false,
            covered_at: None,
            pod: pod.to_owned(),
            current: diagnosis.clone(),
            diagnosis,
            effect: Effect::default(),
            quote: None,
            gets_requests: false,

            state: State::Failing,
            state_since: since,
            current_since: since,
            has_lost_enough: true,
            is_unreliable: false,
            crashes_in_vain: false,
            progresses: false,
            repetition: None,
            silent_on: None,
            was_repaired: false,
            has_gap: false,
            last_seen_run: None,
        }
    }

    /// Whether it has worked in between several times.
    pub const fn flaps(&self) -> bool {
        self.is_unreliable || matches!(self.repetition, Some((_, Repetition::Failures)))
    }

    pub(super) const fn keeps_crashing(&self) -> bool {
        matches!(self.repetition, Some((_, Repetition::Crashes)))
    }

    /// Whether a person has a page about it from its own policy.
    pub const fn is_paged(&self) -> bool {
        !matches!(self.page, Page::NotDue | Page::Notice)
    }

    pub(super) fn is_over(&self, now: Mono) -> bool {
        self.ends_at().is_some_and(|end| now >= end)
    }

    /// When it is over if the replica goes on working.
    pub(super) fn ends_at(&self) -> Option<Mono> {
        let recovery = match self.repetition {
            Some(_) => STAYS_OPEN_AFTER_REPEATS,
            None if self.is_unreliable => crate::health::RECOVERY,
            None => STAYS_OPEN_FOR,
        };
        self.recovers().then(|| self.state_since.plus(recovery))
    }

    /// A new leader has seen the recovery before it led. Health that is older than the last failure says nothing about its end.
    pub(super) fn note_work(&mut self, healthy_since: Mono, last_observed_at: Mono, now: Mono) {
        let has_seen_recovery = healthy_since > self.state_since.max(last_observed_at);
        self.enter(State::Working, if has_seen_recovery { healthy_since } else { now });
    }

    /// Whether it fails right now.
    pub const fn fails(&self) -> bool {
        matches!(self.state, State::Failing | State::Missing)
    }

    /// Whether it works again, and has not for long yet.
    pub const fn recovers(&self) -> bool {
        matches!(self.state, State::Working)
    }

    /// Whether it has no pod.
    pub(super) const fn is_absent(&self) -> bool {
        matches!(self.state, State::Absent | State::Missing)
    }

    pub(super) fn enter(&mut self, state: State, now: Mono) {
        if self.recovers() != (state == State::Working) {
            let was_no_fault = self.state_since.since(self.since) < PAUSE || self.diagnosis.depth() == 0;
            if self.recovers() && was_no_fault && !self.flaps() && self.page == Page::NotDue {
                self.since = now;
            }
            self.state_since = now;
        }
        (self.has_lost_enough, self.crashes_in_vain) = (true, false);
        (self.state, self.progresses, self.silent_on) = (state, false, None);
        self.was_repaired &= self.is_absent();
    }

    /// For how long it has worked, or not worked, without interruption.
    pub(super) const fn in_state(&self, now: Mono) -> u64 {
        now.since(self.state_since)
    }

    pub(super) fn is_overdue(&self, patience: u64, now: Mono) -> bool {
        self.fails()
            && now.since(self.since) >= patience
            && self.has_lost_enough
            && (self.flaps() || self.in_state(now) >= PAUSE)
    }

    /// Whether another process of its pod fails for another cause, with a long time in between that no leader has seen.
    pub(super) fn has_ended_unseen(&mut self, case: &Case<'_>, diagnosis: &Diagnosis) -> bool {
        let pod = &case.target.pod;
        self.last_seen_run.take_if(|(uid, restarts)| (&*uid, *restarts) == (&pod.uid, pod.restarts));
        let is_explained = diagnosis.depth() > 0 && diagnosis.cause != Cause::Unknown && !diagnosis.is_guess;
        self.last_seen_run.take_if(|_| is_explained).is_some() && diagnosis.cause != self.diagnosis.cause
    }

    pub(super) fn note_failure(&mut self, case: &Case<'_>, diagnosis: Diagnosis) {
        let pod = &case.target.pod;
        self.enter(State::Failing, case.now.mono);
        // A poll may fail before the kubelet reports the exit that explains it.
        if self.diagnosis.cause == Cause::Hung && !self.is_paged() && has_not_recovered_from_exit(case) {
            self.diagnosis = diagnosis.clone();
        }
        self.quote = case
            .target
            .inspection
            .as_ref()
            .filter(|of| of.read_at > case.target.healthy_at)
            .and_then(|of| of.quote.clone())
            .or(self.quote.take());
        self.note_lost_work(case, &diagnosis);
        // What a process shows between its crashes, such as a lack of peers, is their consequence.
        let explains_exit = |found: &Diagnosis| {
            found.lasting
                || matches!(
                    found.cause,
                    Cause::OutOfMemory | Cause::MachineLost | Cause::Partner | Cause::UpgradeNeeded
                )
        };
        let is_in_a_loop = find_crash_loop(case).is_some();
        let diagnosis = if self.keeps_crashing() && !is_in_a_loop && !explains_exit(&diagnosis) {
            Diagnosis { may_sign: diagnosis.may_sign, ..Diagnosis::of_repeated_crashes(pod) }
        } else {
            diagnosis
        };
        // The stall of the pod before it says more than crashes without a known cause.
        let keeps_stall =
            self.diagnosis.cause == Cause::Stalled && (self.is_paged() || !case.target.has_answered());
        if is_in_a_loop
            && !pod.terminating
            && !explains_exit(&self.diagnosis)
            && !keeps_stall
            && (!self.is_paged() || self.diagnosis.depth() < 2)
        {
            self.diagnosis = diagnosis.clone();
        }
        // Catching up is the end of the fault that was paged, and a later partition does not explain a stall.
        let is_no_new_cause = match diagnosis.cause {
            Cause::Behind => matches!(case.target.values.heads.trend(), Progress::Gains | Progress::Unknown),
            Cause::Configuration => case.shared_fault.is_some() && self.diagnosis.cause == Cause::Stalled,
            _ => false,
        };
        if self.is_paged() && is_no_new_cause {
            self.current_since = case.now.mono;
        }
        // A start looks like a stall until its log has been read.
        let starts = matches!(case.target.facts.start, Start::Progresses(_) | Start::Unseen(_));
        if starts && (self.diagnosis.depth() == 1 || self.diagnosis.cause == Cause::Upstream) && !self.is_paged() {
            self.diagnosis = diagnosis.clone();
        }
        self.note_diagnosis(diagnosis, case.now.mono);
        self.progresses = !self.keeps_crashing() && self.makes_progress(case);
        let is_in_services = pod.ready && !pod.terminating && case.target.live.pod.place() != Place::Out;
        self.gets_requests = case.policy.role == Role::FullNode && is_in_services;
        let is_silent = case.silent_since().is_some() || pod.terminating || !pod.ready;
        self.silent_on = pod.node.clone().filter(|_| is_silent);
        if !matches!(self.page, Page::Notice | Page::Own) {
            self.pod.clone_from(&pod.name);
        }
    }

    /// The start of yet another pod says less than what has been wrong all along.
    pub(super) fn note_effect(&mut self, effect: Effect) {
        let is_repeated_start =
            effect.kind == crate::cause::EffectKind::Starting && self.diagnosis.depth() > 0 && !self.progresses;
        if !is_repeated_start {
            self.effect = effect;
        }
    }

    fn note_lost_work(&mut self, case: &Case<'_>, diagnosis: &Diagnosis) {
        let (verdict, policy, facts, now) = (&case.target.past, case.policy, &case.target.facts, case.now.mono);
        self.is_unreliable = verdict.is_unreliable() || (self.is_unreliable && self.is_paged());
        // The meters know its start: a stall may show only after a minute, and several pauses add up to one fault.
        if let Some(lost_since) = verdict.find_loss_since().filter(|_| !self.is_paged()) {
            self.since = self.since.min(lost_since);
        }
        self.has_lost_enough = case.target.pod.terminating || verdict.is_worth_a_page(now);
        // The minute lets the log be read, which may name the cause.
        if let Some(first) = find_crash_loop(case)
            .filter(|first| now.since(*first) >= MINUTE || (diagnosis.lasting && self.quote.is_some()))
        {
            let is_ruled_out = (diagnosis.lasting
                && diagnosis.cause == Cause::Configuration
                && !(case.target.upgrade.is_untried && policy.escalation.rollout.is_some()))
                || now.since(first) >= REPAIR_DUE_WITHIN;
            self.crashes_in_vain = facts.dependency.is_none()
                && !policy.escalation.may_end_crashes(!is_ruled_out || !facts.triggers.is_empty());
            if first.after(case.target.past.sum_downtime(first, now)).plus(PAUSE) < now {
                self.repetition = Some((facts.uid.clone(), Repetition::Crashes));
            }
        } else if self.repetition.is_none() && verdict.keeps_relapsing(now) {
            self.repetition = Some((facts.uid.clone(), Repetition::Failures));
        }
    }

    /// The cause of a page changes only for one that explains more, because each change is sent.
    pub(super) fn note_diagnosis(&mut self, current: Diagnosis, now: Mono) {
        if current.cause != self.current.cause {
            self.current_since = now;
        }
        let (known, has_lasted) = (&self.diagnosis, now.since(self.current_since) >= PAUSE);
        let is_better = if self.is_paged() {
            // A halt does not explain a hang that had its page before.
            current.depth() > known.depth()
                && (has_lasted || current.lasting)
                && (known.cause, current.cause) != (Cause::Hung, Cause::ChainHalted)
        } else {
            let has_passed =
                known.cause == Cause::ChainHalted || (known.cause == Cause::UpgradeNeeded && !known.lasting);
            current.depth() >= known.depth() || (current.depth() > 0 && has_lasted) || has_passed
        };
        if is_better || current.cause == known.cause {
            self.diagnosis = current.clone();
        }
        self.current = current;
    }

    fn makes_progress(&self, case: &Case<'_>) -> bool {
        let (facts, now) = (&case.target.facts, case.now.mono);
        let rises = HeadHistory::is_moving(facts.head_risen_at, now) && facts.sync != SyncFacts::Nothing;
        let catches_up = match case.target.values.heads.trend() {
            Progress::Gains => !self.current.lasting && (facts.syncing || self.current.cause == Cause::Behind),
            Progress::Unknown => facts.syncing,
            Progress::InStep => facts.syncing && now.since(facts.head_risen_at) < PAUSE,
            Progress::Loses { .. } | Progress::Stands { .. } => false,
        };
        // In some stages of a sync the head stands still, and another number moves.
        let works_on_a_stage = facts.syncing
            && !rises
            && matches!(facts.sync, SyncFacts::MovedAt(at) if HeadHistory::is_moving(at, now));
        (self.current.cause == Cause::Starting && self.start_is_in_time(case))
            || works_on_a_stage
            || (rises && catches_up)
    }

    /// A node has `warmUp` from the start of the outage, so that no crash and no new pod renews it. The time of a download does not
    /// count: after long init containers, it runs from their end.
    fn start_is_in_time(&self, case: &Case<'_>) -> bool {
        let (pod, now) = (&case.target.pod, case.now);
        if pod.initialises() && pod.restarts == 0 {
            return now.mono.since(self.since) < LONGEST_INITIALISATION;
        }
        let took_long = |at: &Server| pod.restarts == 0 && pod.started.is_some_and(|of| at.since(of) >= PAUSE);
        let begun = pod.running_since.filter(took_long).map_or(self.since, |at| now.mono_at(at).max(self.since));
        pod.phase == "Running" && !pod.terminating && now.mono.since(begun) < case.policy.limits.warm_up
    }
}
