//! Feeds the meters of a replica with what its rules and its role see, and concludes its health from them.
//!
//! The result for a rule does not depend on how often it is evaluated: each evaluation replays the time since the last one
//! event by event, so that every `for` ends and every sample goes stale exactly when due.

use std::{cmp::Reverse, time::Duration};

use mainstay_resources::policy::Severity;

use super::{Fault, Limits, Loss, Meter, Proof, Replica, Seen, Subject, past::NOISE};
use crate::{
    chain::NetworkView,
    health::{AgingSample, HealthState, PAUSE, RuleMatch, RuleState, WORK_SIGNALS, is_syncing},
    policy::{Condition, Rule},
    signal::{Mono, Progress, Signal},
};

/// A stored failure justifies a step only if it is still seen this long after it was read.
pub const CONFIRMED_AFTER: Duration = Duration::from_secs(15);
/// Polls do not begin exactly when they are due.
const JITTER: Duration = Duration::from_secs(3);
/// A commit is read within this time after its block.
const COMMIT_SEEN_WITHIN: Duration = Duration::from_secs(10);
/// The work that ends a fault which has no rule.
const USUAL_RECOVERY: Duration = Duration::from_secs(10);

/// A fault that matters for health, with its rule if it can lead to a step.
pub(super) type Judged<'a> = (Signal, &'a Fault, Option<&'a RuleState>);

impl Replica {
    /// Evaluates its health up to now. Returns whether the health state, or the set of breaching or firing rules, has changed.
    pub fn evaluate(&mut self, view: &NetworkView, now: Mono) -> bool {
        let before = self.health.outline();
        self.has_fresh_head = view.has_fresh_head;
        self.values.heads.is_irregular = view.is_irregular;
        let head = self.values.last_known(Signal::Head).next();
        if let Some(head) = head {
            self.values.heads.note(head, view.reference.map(|head| head.height), view.block_time, now);
        }
        self.lag = view
            .reference
            .zip(self.current(Signal::Head, now))
            .map(|(network, own)| network.height.saturating_sub(own));
        let mut arrivals: Vec<_> = self.rules.iter().map(|rule| rule.look(&self.values, view, now)).collect();
        while let Some(at) = self.find_next_event(&arrivals).filter(|at| *at <= now) {
            for (index, arrival) in arrivals.iter_mut().enumerate() {
                let arrived = arrival.take_if(|(from, _)| *from <= at).map(|(_, sample)| sample);
                self.rules[index].advance(arrived, at);
                self.measure_rule(index, at);
            }
            self.evaluated_at = at;
            self.conclude(at);
        }
        self.evaluated_at = self.evaluated_at.max(now);
        (0..self.rules.len()).for_each(|index| self.measure_rule(index, self.evaluated_at));
        self.measure_work(view, now);
        self.conclude(now);
        self.word_health(now);
        self.follow_work(before.0, now);
        before != self.health.outline()
    }

    /// The next instant at which time alone changes its health.
    pub fn find_next_deadline(&self) -> Option<Mono> {
        let of_work = self.past.faults().filter_map(|fault| fault.needs_step_at);
        of_work.filter(|at| *at > self.evaluated_at).chain(self.find_next_event(&[])).min()
    }

    /// When a new sample takes effect, or time changes a rule.
    fn find_next_event(&self, arrivals: &[Option<(Mono, AgingSample)>]) -> Option<Mono> {
        let of_rules = self.past.meters.iter().filter(|(of, _)| matches!(of, Subject::Rule(_)));
        let of_meters =
            of_rules.filter_map(|(_, meter)| meter.fault).flat_map(|of| [of.needs_step_at, of.ends_at]);
        let due = self.rules.iter().map(|rule| rule.find_next_turn(self.evaluated_at)).chain(of_meters).flatten();
        let arriving = arrivals.iter().flatten().map(|(from, _)| self.evaluated_at.max(*from));
        arriving.chain(due.filter(|at| *at > self.evaluated_at)).min()
    }

    /// Feeds a meter, which exists only while it remembers a failure.
    fn note(&mut self, subject: Subject, seen: Seen, limits: &Limits, now: Mono) {
        let (meters, pod_since) = (&mut self.past.meters, self.past.pod_since);
        let index = meters.iter().position(|(of, _)| *of == subject).unwrap_or_else(|| {
            meters.push((subject, Meter::default()));
            meters.len() - 1
        });
        meters[index].1.note(seen, limits, pod_since, now);
        if meters[index].1.failures().is_empty() {
            meters.remove(index);
            meters.shrink_to_fit();
        }
    }

    fn find_meter(&self, state: &RuleState) -> Option<&Meter> {
        let is_own = |of: &Subject| match of {
            Subject::Work(signal) => state.measures_work() && state.rule().signal == *signal,
            Subject::Rule(name) => !state.measures_work() && state.rule().name == *name,
            Subject::Rest => false,
        };
        self.past.meters.iter().find(|(of, _)| is_own(of)).map(|(_, meter)| meter)
    }

    /// Feeds the meter of a rule that is not about the work of the role. Only its own breach counts for it.
    fn measure_rule(&mut self, index: usize, now: Mono) {
        let (state, meter) = (&self.rules[index], self.find_meter(&self.rules[index]));
        if state.measures_work() || (meter.is_none() && state.last_match() != RuleMatch::Breach) {
            return;
        }
        let (rule, fires) =
            (state.rule(), meter.and_then(|meter| meter.fault).is_some_and(|fault| fault.needs_step));
        let is_stored = meter.is_some_and(|meter| meter.failures().iter().any(|of| of.from < self.resumed_at));
        let breach =
            |from| Seen::Loss(Loss { from, observed_at: state.observed_at(), ..Loss::at(Proof::Symptom, now) });
        let is_awaited = is_stored && !state.has_had_value();
        let (seen, is_forgotten) = match state.match_while(fires) {
            RuleMatch::Breach => {
                (breach(state.breached_since().filter(|_| meter.is_none()).unwrap_or(now)), false)
            }
            RuleMatch::Between if fires => (breach(now), false),
            RuleMatch::Between | RuleMatch::Clear => (Seen::Work, false),
            RuleMatch::Unknown if is_awaited || !state.is_blind_for_long(now) => (Seen::Nothing, false),
            RuleMatch::Unknown => (Seen::Work, true),
        };
        let wait = state.find_wait(fires);
        let confirmed_after = wait.filter(|_| rule.severity > Severity::Warning).unwrap_or_default();
        let limits = Limits {
            wait,
            short_wait: state.short_wait(),
            recovery: Duration::from_millis(if is_forgotten { 0 } else { rule.clear_for }),
            counts_only_breach: true,
            confirmed_at: if is_stored {
                self.resumed_at.after(confirmed_after.min(CONFIRMED_AFTER))
            } else {
                Mono(0)
            },
            ..Limits::default()
        };
        self.note(Subject::Rule(rule.name.clone()), seen, &limits, now);
        let fault = self.find_meter(&self.rules[index]).and_then(|meter| meter.fault);
        if !fires && fault.is_some_and(|fault| fault.needs_step) {
            self.rules[index].word_breach(now);
        } else if fires && fault.is_none() {
            // A single sample that did not count while the rule fired may begin the next breach.
            self.measure_rule(index, now);
        }
    }

    /// Feeds the meters of its work with what its role has lost, and with the symptoms that the preset's rules show.
    fn measure_work(&mut self, view: &NetworkView, now: Mono) {
        let lost = self.find_lost_work(view, now);
        for signal in WORK_SIGNALS {
            let (subject, lost) =
                (Subject::Work(signal), lost.filter(|(of, _)| *of == signal).map(|(_, loss)| loss));
            let (state, meter) = (self.find_rule_of_work(signal), self.past.meter(&subject));
            let seen = match (lost, state.map_or(Seen::Work, |state| self.read_symptom(state, meter, now))) {
                (Some(lost), Seen::Loss(symptom)) => Seen::Loss(Loss {
                    proof: lost.proof.max(symptom.proof),
                    from: lost.from.min(symptom.from),
                    until: lost.until.max(symptom.until),
                    ..lost
                }),
                (lost, symptom) => lost.map_or(symptom, Seen::Loss),
            };
            if meter.is_some() || seen != Seen::Work {
                let limits = self.find_limits(signal, state, view.block_time);
                self.note(subject, seen, &limits, now);
            }
        }
        let rest = self.find_other_loss().map(|proof| Seen::Loss(Loss::at(proof, now)));
        if rest.is_some() || self.past.meter(&Subject::Rest).is_some() {
            let limits = Limits { adds_up: true, recovery: USUAL_RECOVERY, noise: NOISE, ..Limits::default() };
            self.note(Subject::Rest, rest.unwrap_or(Seen::Work), &limits, now);
        }
    }

    fn find_rule_of_work(&self, signal: Signal) -> Option<&RuleState> {
        self.rules.iter().find(|state| state.measures_work() && state.rule().signal == signal)
    }

    /// What a rule of the preset shows. A failure outlasts a few missing samples.
    fn read_symptom(&self, state: &RuleState, meter: Option<&Meter>, now: Mono) -> Seen {
        let symptom = Loss { observed_at: state.observed_at(), ..Loss::at(Proof::Symptom, now) };
        let (fails, gap_since) = (meter.is_some_and(Meter::sees_loss), meter.and_then(Meter::gap_since));
        let is_unseen = match state.last_match() {
            RuleMatch::Breach => {
                let began = state.find_start_of_loss(&self.values.heads).filter(|_| !fails);
                return Seen::Loss(Loss { from: began.unwrap_or(now), ..symptom });
            }
            RuleMatch::Between if meter.and_then(|meter| meter.fault).is_some_and(|fault| fault.needs_step) => {
                return Seen::Loss(symptom);
            }
            RuleMatch::Between => false,
            // A new process sees a stall only after several polls, and its end with the next block.
            RuleMatch::Clear => {
                state.rule().signal == Signal::Head
                    && gap_since.is_some()
                    && now.since(self.resumed_at) < 2 * PAUSE
                    && self.values.last_rise(Signal::Head).is_none()
            }
            RuleMatch::Unknown => gap_since.or(fails.then_some(now)).is_some_and(|since| {
                now.since(since) < state.sample().stale_after
                    || now.since(self.resumed_at.max(self.past.pod_since)) < PAUSE
                    || self.is_starting()
            }),
        };
        if is_unseen { Seen::Nothing } else { Seen::Work }
    }

    fn find_limits(&self, signal: Signal, state: Option<&RuleState>, block_time: u64) -> Limits {
        // A missed signature is dated back to its block, but the next one is seen as late as the first miss was.
        let began = self.past.fault(signal).and_then(|fault| fault.fails_since);
        let (interval, seen_late) =
            match state.and_then(|state| state.find_start_of_loss(&self.values.heads)).zip(began) {
                // A sample is valid for three intervals.
                _ if signal != Signal::LastSignedAge => {
                    (state.map_or(0, |of| of.sample().stale_after / 3), Duration::ZERO)
                }
                Some((breached_at, began)) => (block_time, breached_at.time_since(began).min(COMMIT_SEEN_WITHIN)),
                None => (block_time, COMMIT_SEEN_WITHIN),
            };
        Limits {
            wait: state.and_then(|state| Some(state.find_wait(false)? + state.time_before_breach() + seen_late)),
            short_wait: state.and_then(RuleState::short_wait),
            adds_up: self.role.loses_work_by(signal),
            recovery: state.map_or(USUAL_RECOVERY, |state| Duration::from_millis(state.rule().clear_for)),
            noise: (Duration::from_millis(interval) + JITTER).max(NOISE),
            counts_only_breach: false,
            confirmed_at: if self.resumed_at > Mono(0) { self.resumed_at.after(CONFIRMED_AFTER) } else { Mono(0) },
        }
    }

    /// What shows that it does not work, beside the work of its role.
    fn find_other_loss(&self) -> Option<Proof> {
        let is_breached = |(_, fault, state): Judged<'_>| {
            !fault.is_clearing
                && state.is_some_and(|of| !of.measures_work() && of.rule().severity >= Severity::Critical)
        };
        if self.list_faults().any(is_breached) {
            let catches_up = is_syncing(&self.values) || self.values.heads.progress() == Progress::Gains;
            return Some(if catches_up || self.is_starting() { Proof::Symptom } else { Proof::Proven });
        }
        (self.missing_work.is_some() || self.find_blind_rule().is_some()).then_some(Proof::Symptom)
    }

    /// A single failed poll matters only to clients, and a single missed block to no one.
    pub(super) fn list_faults(&self) -> impl Iterator<Item = Judged<'_>> {
        self.past.meters.iter().filter_map(|(subject, meter)| {
            let fault = meter.fault.as_ref()?;
            let signal = match subject {
                Subject::Work(signal) => *signal,
                Subject::Rule(name) => {
                    let state = self.rules.iter().find(|of| !of.measures_work() && of.rule().name == *name)?;
                    return state.has_had_value().then_some((state.rule().signal, fault, Some(state)));
                }
                Subject::Rest => return None,
            };
            let state = self.find_rule_of_work(signal);
            let has_lost = !fault.lost.is_zero() && (fault.observed_at > self.resumed_at || !fault.is_proven);
            let matters = match signal {
                _ if fault.needs_step || fault.is_unreliable || state.is_some_and(RuleState::is_breached) => true,
                Signal::Reachable => self.role.is_node() && has_lost,
                Signal::LastSignedAge => false,
                _ => fault.fails_since.is_some() && has_lost,
            };
            matters.then_some((signal, fault, state.filter(|_| fault.is_proven)))
        })
    }

    fn conclude(&mut self, at: Mono) {
        let is_critical =
            |(.., state): &Judged<'_>| state.is_none_or(|of| of.rule().severity >= Severity::Critical);
        let worst =
            self.list_faults().filter(is_critical).map(|(_, fault, state)| state.map(|_| fault.needs_step)).max();
        let kind = match worst {
            Some(Some(true)) => HealthState::Unhealthy,
            Some(Some(false)) => HealthState::Suspect,
            None if self.find_blind_rule().is_none() && self.missing_work.is_none() => HealthState::Healthy,
            _ => HealthState::Unknown,
        };
        if kind != self.health.kind {
            (self.health.kind, self.health.since) = (kind, at);
        }
    }

    /// Keeps its periods of work. One goes on across pods if there was no gap, and across single timeouts: otherwise the incident
    /// of a node on a lossy network would never end.
    fn follow_work(&mut self, before: HealthState, now: Mono) {
        let after = self.health.kind;
        let is_first_health = (before, after) == (HealthState::Unknown, HealthState::Healthy);
        if before != after && !(is_first_health && self.past.changes.is_empty()) {
            self.past.note_change(after, now);
        }
        if self
            .past
            .changes
            .back()
            .is_some_and(|(at, _)| self.is_healthy() && now.time_since(*at) > super::REMEMBERED_FOR)
        {
            self.past.changes = [].into();
        }
        if let Some(since) = self.sound_since() {
            self.healthy_at = now;
            self.past.note_work(since, self.is_work_unbroken, now);
        }
        self.is_work_unbroken = match after {
            HealthState::Healthy => true,
            HealthState::Suspect => self.is_work_unbroken && self.health.grounds().next().is_none(),
            // A new process has yet to poll it.
            HealthState::Unknown => self.is_work_unbroken && now.since(self.resumed_at) < PAUSE,
            HealthState::Unhealthy => false,
        };
    }

    /// The rules that cannot be evaluated although the health is known: those that quarantine, and the user's warnings.
    pub fn list_unevaluated_rules(&self) -> impl Iterator<Item = &Rule> {
        let matters = |rule: &Rule| {
            matches!(rule.condition, Condition::Above(_) | Condition::Below(_))
                && (rule.severity == Severity::Quarantine || !rule.is_of_the_preset())
        };
        let blind = self.rules.iter().filter(move |of| matters(of.rule()) && of.lacks_value(self.has_fresh_head));
        blind.filter(|_| self.is_healthy()).map(RuleState::rule)
    }

    /// Quarantine rules count only if there is a fork: having no block to compare is no reason to doubt the rest.
    pub(super) fn find_blind_rule(&self) -> Option<&RuleState> {
        self.rules.iter().find(|state| match state.rule().severity {
            Severity::Warning => false,
            Severity::Critical => state.blind(self.has_fresh_head),
            Severity::Quarantine => state.may_be_forked(),
        })
    }

    /// Updates the findings, and the reason for `Unknown`.
    fn word_health(&mut self, now: Mono) {
        let faults = self.list_faults().filter_map(|(_, fault, state)| Some(self.word_fault(fault, state?, now)));
        let mut findings: Vec<_> = faults.collect();
        findings.sort_by(|a, b| (Reverse(a.severity), &a.rule).cmp(&(Reverse(b.severity), &b.rule)));
        self.health.findings = findings;
        self.health.unknown =
            if self.health.kind == HealthState::Unknown { self.word_doubt(now) } else { String::new() };
    }
}
