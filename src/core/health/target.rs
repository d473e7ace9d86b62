//! The health of one target, evaluated rule by rule.

use std::cmp::Reverse;

use mainstay_resources::policy::Severity;

use super::{
    Finding, HealthState, TargetHealth,
    hold::Phase,
    over_time::AgingSample,
    rule::{RuleState, Serving},
    work::Work,
};
use crate::{
    chain::NetworkView,
    policy::{Condition, Limit, Policy, Rule},
    signal::{Arrival, LatestValues, Mono, Poll, Progress, Reading, Signal, Unknown},
    work::{Loss, MissingWork, PACKET_WAIT, Proof, RoleWork, ShortWaits},
};

/// The observations and the health of one target: one pod uid under one policy.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TargetState {
    /// The latest observation of every signal.
    pub latest_values: LatestValues,
    /// What it has to do before it can be healthy, although no rule objects.
    pub missing_work: Option<MissingWork>,
    pub work: Work,
    rules: Vec<RuleState>,
    health: TargetHealth,
    /// Up to when health has been evaluated.
    evaluated_at: Mono,
    /// [`NetworkView::has_fresh_head`] at the last evaluation.
    has_fresh_head: bool,
}

impl TargetState {
    pub fn new(policy: &Policy, now: Mono) -> Self {
        let mut state = Self::of_rules(&[], now);
        state.adopt(policy, now);
        state.work.role = RoleWork::new(policy);
        state
    }

    pub fn of_rules(rules: &[Rule], now: Mono) -> Self {
        Self {
            latest_values: LatestValues::default(),
            missing_work: None,
            work: Work::default(),
            rules: rules.iter().map(|rule| RuleState::new(rule, Serving::default(), now)).collect(),
            health: TargetHealth {
                kind: HealthState::Unknown,
                since: now,
                findings: Vec::new(),
                unknown: Unknown::NotYet.to_string(),
            },
            evaluated_at: now,
            has_fresh_head: false,
        }
    }

    /// Applies a changed policy. Unchanged rules keep their history; the others start over.
    pub fn adopt(&mut self, policy: &Policy, now: Mono) {
        self.work.adopt(policy);
        let mut before = std::mem::take(&mut self.rules);
        self.rules = Vec::with_capacity(policy.rules.len());
        for rule in &policy.rules {
            let known = before.iter().position(|state| state.rule_of_policy() == rule);
            let serving = Serving::of(policy, rule);
            let kept = known.map(|index| before.swap_remove(index).with(serving));
            self.rules.push(kept.unwrap_or_else(|| RuleState::new(rule, serving, now)));
        }
        self.evaluated_at = self.evaluated_at.max(now);
        self.set_short_waits(ShortWaits::default());
    }

    pub fn set_short_waits(&mut self, waits: ShortWaits) {
        if std::mem::replace(&mut self.work.short_waits, waits) == waits {
            return;
        }
        for state in &mut self.rules {
            match state.rule().name.as_str() {
                "preset/unsigned" => state.limit_age(waits.attestations),
                "preset/deaf" => state.limit_age(waits.events),
                "preset/undelivered" => state.limit_hold(waits.packets.then_some(PACKET_WAIT)),
                _ => {}
            }
        }
    }

    /// A rule on the age of the last work breaches only so long after that work (milliseconds): up to two epochs for a validator client.
    pub fn time_unnoticed(&self, finding: &Finding) -> u64 {
        let rule = self.rules.iter().map(RuleState::rule).find(|rule| rule.name == finding.rule);
        match rule.map(|rule| (rule.signal, rule.condition)) {
            Some((Signal::LastSignedAge | Signal::RelayEventsAge | Signal::FeedAge, Condition::Above(micros))) => {
                micros.unsigned_abs() / 1_000
            }
            _ => 0,
        }
    }

    /// Stores the result of a poll. Call `evaluate` after each: a window of samples counts only those that were evaluated.
    ///
    /// `rank`: the position of the source in the policy; `stale_after` (milliseconds): for how long its samples are valid.
    pub fn file(&mut self, poll: &Poll, rank: u8, stale_after: u64) {
        self.latest_values.file(poll, rank, stale_after);
    }

    /// Replaces the forecasts that its rules are evaluated with.
    pub fn set_forecasts(&mut self, forecasts: &[(Signal, Limit, Arrival)]) {
        for state in &mut self.rules {
            let wanted = (state.rule().signal, state.rule().condition);
            let found =
                forecasts.iter().find(|(signal, limit, _)| (*signal, Condition::Forecast(*limit)) == wanted);
            state.arrival = found.map(|(.., arrival)| Box::new(*arrival));
        }
    }

    /// Evaluates health up to now. Returns whether the health state or the set of breaching or firing rules changed.
    pub fn evaluate(&mut self, view: &NetworkView, now: Mono) -> bool {
        let before = self.outline();
        self.has_fresh_head = view.has_fresh_head;
        self.latest_values.heads.is_irregular = view.is_irregular;
        let head = self.latest_values.last_known(Signal::Head).next();
        if let Some(head) = head {
            self.latest_values.heads.note(head, view.reference.map(|head| head.height), view.block_time, now);
        }
        let mut arrivals: Vec<_> =
            self.rules.iter().map(|rule| rule.look(&self.latest_values, view, now)).collect();
        while let Some(at) = self.next_event(&arrivals).filter(|at| *at <= now) {
            for (rule, arrival) in self.rules.iter_mut().zip(&mut arrivals) {
                let arrived = arrival.take_if(|(from, _)| *from <= at).map(|(_, course)| course);
                rule.advance(arrived, at);
            }
            self.evaluated_at = at;
            // What a judged rule has measured counts only with the verdict.
            if self.work.verdict.faults.iter().all(|fault| fault.loss == Loss::Other)
                && !self.rules.iter().any(|rule| rule.is_judged() && rule.is_breached())
            {
                self.conclude(at);
            }
        }
        self.evaluated_at = self.evaluated_at.max(now);
        self.work.evaluate(&self.rules, &self.latest_values, self.find_other_loss(), view, now);
        self.conclude(now);
        self.report(now);
        before != self.outline()
    }

    /// The health as of the last evaluation.
    pub fn health(&self) -> &TargetHealth {
        &self.health
    }

    /// The next instant at which another evaluation can change something without a new result. Not before `now`; `now`
    /// itself if there is a result that was not evaluated yet.
    pub fn next(&self, view: &NetworkView, now: Mono) -> Option<Mono> {
        let look = |rule: &RuleState| rule.look(&self.latest_values, view, now);
        let arrivals: Vec<_> = self.rules.iter().map(look).collect();
        self.next_event(&arrivals).map(|at| at.max(now))
    }

    /// The next instant at which time alone changes something, after an evaluation.
    pub fn next_deadline(&self) -> Option<Mono> {
        let judged = self.work.verdict.faults.iter().filter_map(|fault| fault.needs_step_at);
        judged.filter(|at| *at > self.evaluated_at).chain(self.next_event(&[])).min()
    }

    /// The rules that are breached, each with the start and the observed milliseconds of its breach.
    pub fn list_breaches(&self, now: Mono) -> impl Iterator<Item = (&Rule, (Mono, u64))> {
        self.rules.iter().filter_map(move |state| Some((state.rule(), state.find_breach(now)?)))
    }

    /// Continues one of them in the next process, if the first reading there breaches the rule too.
    pub fn resume_breach(&mut self, rule: &str, since: Mono, lasted: u64) {
        if let Some(state) = self.rules.iter_mut().find(|state| state.rule().name == rule) {
            state.resume_breach(since, lasted);
        }
    }

    /// Since when the target has been continuously healthy; `None` while it is not.
    pub fn healthy_since(&self) -> Option<Mono> {
        (self.health.kind == HealthState::Healthy).then_some(self.health.since)
    }

    /// Since when it has been healthy, or has answered with nothing to repair but what only its owner can.
    pub fn sound_since(&self) -> Option<Mono> {
        self.healthy_since().or_else(|| {
            let silence = self.work.history.list(crate::work::Loss::Answers).next_back();
            let since = silence.map_or(Mono(0), |span| span.until).max(self.work.history.pod_since);
            let answers = self.latest_values.last_known(Signal::Reachable).any(|last| last.micros > 0);
            (answers && self.health.needs_only_its_owner()).then_some(since.max(self.health.since))
        })
    }

    /// Since when it does its work with a wallet that runs low. No step can end that, so none waits for it.
    pub fn works_with_low_funds_since(&self) -> Option<Mono> {
        let works = self.health.kind != HealthState::Healthy
            && self.health.critical().all(|finding| finding.rule == "preset/poor")
            && self.latest_values.last_known(Signal::WalletRunway).all(|last| last.micros > 0)
            && self.find_blind_rule().is_none()
            && self.missing_work.is_none();
        self.sound_since().filter(|_| works)
    }

    /// The current reading of a signal. Derived signals are computed, and an unconfirmed missing answer is unknown.
    pub fn read(&self, signal: Signal, view: &NetworkView, now: Mono) -> Reading {
        super::rule::read(signal, &self.latest_values, view, now)
    }

    /// When the next event is due: a new result takes effect, or time changes something.
    fn next_event(&self, arrivals: &[Option<(Mono, AgingSample)>]) -> Option<Mono> {
        let reported = arrivals.iter().flatten().map(|(from, _)| *from);
        let due = self.rules.iter().filter_map(|rule| rule.next(self.evaluated_at));
        reported.chain(due).min().map(|at| at.max(self.evaluated_at))
    }

    /// What shows that it does not work, beside the rules that the judge decides.
    fn find_other_loss(&self) -> Option<Proof> {
        let counts = |state: &RuleState| state.rule().severity >= Severity::Critical && !state.is_judged();
        if self.rules.iter().any(|state| counts(state) && state.is_breached()) {
            let catches_up = super::rule::is_syncing(&self.latest_values)
                || self.latest_values.heads.progress() == Progress::Gains;
            return Some(if catches_up || self.work.is_starting { Proof::Symptom } else { Proof::Proven });
        }
        (self.missing_work.is_some() || self.find_blind_rule().is_some()).then_some(Proof::Symptom)
    }

    /// Updates the health state.
    fn conclude(&mut self, at: Mono) {
        let critical =
            || self.rules.iter().filter(|state| state.rule().severity >= Severity::Critical && !state.is_judged());
        let by_work = self.work.health(&self.rules);
        let kind = if by_work == HealthState::Unhealthy
            || critical().any(|state| matches!(state.phase(), Phase::Firing { .. }))
        {
            HealthState::Unhealthy
        } else if by_work == HealthState::Suspect
            || critical().any(|state| matches!(state.phase(), Phase::Breaching { .. }))
        {
            HealthState::Suspect
        } else if self.find_blind_rule().is_some() || self.missing_work.is_some() {
            HealthState::Unknown
        } else {
            by_work
        };
        if kind != self.health.kind {
            self.health.kind = kind;
            self.health.since = at;
        }
    }

    /// The rules that cannot be evaluated although the health is known: those that quarantine, and the user's warnings.
    pub fn list_unevaluated_rules(&self) -> impl Iterator<Item = &Rule> {
        let matters = |rule: &Rule| {
            matches!(rule.condition, Condition::Above(_) | Condition::Below(_))
                && (rule.severity == Severity::Quarantine || !rule.is_of_the_preset())
        };
        let blind =
            self.rules.iter().filter(move |state| matters(state.rule()) && state.lacks_value(self.has_fresh_head));
        blind.filter(|_| self.health.kind == HealthState::Healthy).map(RuleState::rule)
    }

    /// Quarantine rules count only if there is a fork: having no block to compare is no reason to doubt the rest.
    fn find_blind_rule(&self) -> Option<&RuleState> {
        self.rules.iter().find(|state| match state.rule().severity {
            Severity::Warning => false,
            Severity::Critical => state.blind(self.has_fresh_head),
            Severity::Quarantine => state.may_be_forked(),
        })
    }

    /// Updates the findings, and the reason for `Unknown`.
    fn report(&mut self, now: Mono) {
        let ready_since = (self.health.kind != HealthState::Healthy).then(|| self.ready_since()).flatten();
        let mut findings: Vec<Finding> =
            self.rules.iter().filter_map(|rule| rule.finding(ready_since, &self.latest_values.heads)).collect();
        findings.extend(self.work.list_findings(&self.rules, ready_since, now));
        findings.sort_by(|a, b| (Reverse(a.severity), &a.rule).cmp(&(Reverse(b.severity), &b.rule)));
        // What is lowest now need not be what runs out first.
        let is_forecast = |name: &str| {
            self.rules
                .iter()
                .any(|of| of.rule().name == name && matches!(of.rule().condition, Condition::Forecast(_)))
        };
        for finding in findings.iter_mut().filter(|finding| !finding.clearing && !is_forecast(&finding.rule)) {
            if let Some(subject) = finding.signal.and_then(|signal| self.latest_values.subject(signal)) {
                finding.evidence.extend([" on ", subject]);
            }
        }
        self.health.findings = findings;
        self.health.unknown.clear();
        if self.health.kind == HealthState::Unknown
            && let Some(state) = self.find_blind_rule()
        {
            let rule = state.rule();
            self.health.unknown = if rule.is_of_the_preset() {
                state.blindness()
            } else {
                format!("rule {} cannot be evaluated: {}", rule.name, state.blindness())
            };
        } else if self.health.kind == HealthState::Unknown {
            self.health.unknown = self
                .missing_work
                .map_or_else(|| self.work.explain_doubt(&self.rules, now), |missing| missing.what.into());
        }
    }

    fn ready_since(&self) -> Option<Mono> {
        self.latest_values
            .last_known(Signal::Ready)
            .next()
            .filter(|ready| ready.micros != 0)
            .map(|ready| ready.since)
    }

    fn outline(&self) -> (HealthState, Vec<(String, [bool; 3])>) {
        let findings = self.health.findings.iter();
        (
            self.health.kind,
            findings
                .map(|finding| {
                    (
                        finding.rule.clone(),
                        [
                            finding.firing,
                            finding.reroutes,
                            finding.firing && finding.intermittent && !finding.clearing,
                        ],
                    )
                })
                .collect(),
        )
    }
}
