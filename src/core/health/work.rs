//! Writes what the polls show into the history of a replica, and words the judge's verdict as findings.
//!
//! Each kind of loss has one rule of the preset. That rule only measures, and gives the judge its wait.

use std::time::Duration;

use mainstay_resources::policy::{Role, Severity};

use super::{
    Finding, HealthState,
    hold::RuleMatch,
    over_time::AgingValue,
    rule::{RuleState, is_syncing},
    span,
};
use crate::{
    chain::NetworkView,
    policy::{Condition, Policy, Rule, Trigger},
    signal::{HeadHistory, LatestValues, Mono, Progress, Signal, Unknown, Value, slow_block},
    work::{
        Fault, History, Limits, Loss, Observed, PAUSE, Proof, RoleWork, Sequencing, ShortWaits, Span, Verdict,
        judge,
    },
};

/// Polls do not begin exactly when they are due.
const JITTER: Duration = Duration::from_secs(3);
/// A commit is read within this time after its block.
const SEEN_WITHIN: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Work {
    pub history: History,
    /// As of the last evaluation.
    pub verdict: Verdict,
    pub role: RoleWork,
    pub sequencing: Sequencing,
    pub short_waits: ShortWaits,
    /// Whether its process has not answered yet.
    pub is_starting: bool,
    /// Since when the time of its newest block has not been recent.
    late_since: Option<Mono>,
    /// When it last did not say that it syncs.
    synced_at: Mono,
    serves_clients: bool,
    is_validator: bool,
    has_own_head_rules: bool,
}

/// The loss that a rule measures, if it is one of the preset's four.
fn find_loss(rule: &Rule) -> Option<Loss> {
    let loss = match (rule.name.as_str(), rule.signal) {
        ("preset/silent", Signal::Reachable) => Loss::Answers,
        ("preset/stalled", Signal::Head) => Loss::Blocks,
        ("preset/behind", Signal::HeadLag) => Loss::Lag,
        ("preset/unsigned", Signal::LastSignedAge) => Loss::Signatures,
        _ => return None,
    };
    (rule.severity == Severity::Critical && matches!(rule.trigger, Trigger::For(_))).then_some(loss)
}

/// Whether the judge decides when a rule fires. One that a user wrote fires as written; the clients of a node suffer
/// from its failed polls whatever its wait is.
pub(super) fn is_judged(policy: &Policy, rule: &Rule) -> bool {
    find_loss(rule).is_some_and(|loss| match loss {
        Loss::Answers => !policy.written.silence_rule || policy.serves_clients(),
        Loss::Blocks | Loss::Lag => !policy.written.head_rules,
        Loss::Signatures | Loss::Other => !policy.written.signature_rule,
    })
}

fn find_rule(rules: &[RuleState], loss: Loss) -> Option<&RuleState> {
    rules.iter().find(|state| state.is_judged() && find_loss(state.rule()) == Some(loss))
}

/// A rule on the age of the last signature is breached only so long after the failure began.
fn time_before_breach(rule: &Rule) -> Duration {
    match (rule.signal, rule.condition) {
        (Signal::LastSignedAge, Condition::Above(age)) => Duration::from_micros(age.unsigned_abs()),
        _ => Duration::ZERO,
    }
}

impl Work {
    pub(super) fn adopt(&mut self, policy: &Policy) {
        (self.serves_clients, self.is_validator) = (policy.serves_clients(), policy.role == Role::Validator);
        self.has_own_head_rules = policy.written.head_rules;
    }

    /// `other`: what the rules show that the judge does not decide.
    pub(super) fn evaluate(
        &mut self,
        rules: &[RuleState],
        values: &LatestValues,
        other: Option<Proof>,
        view: &NetworkView,
        now: Mono,
    ) {
        let syncs =
            values.last_known(Signal::Syncing).any(|of| of.micros != 0) && values.heads.trend() == Progress::Gains;
        let lost = self.find_lost_work(rules, values, view, now).filter(|_| !self.is_starting && !syncs);
        for loss in Loss::ALL {
            let of_rule = match loss {
                Loss::Other => other.map(|proof| Span::at(loss, proof, now)),
                _ => self.find_symptom(find_rule(rules, loss), loss, values, now),
            };
            let span = match (lost.filter(|span| span.loss == loss), of_rule) {
                (Some(lost), Some(symptom)) if symptom.proof == Proof::Symptom => Some(Span {
                    proof: lost.proof.max(symptom.proof),
                    from: lost.from.min(symptom.from),
                    until: lost.until.max(symptom.until),
                    ..lost
                }),
                (lost, of_rule) => lost.or(of_rule),
            };
            match span {
                Some(span) => self.history.note(span),
                None => self.history.note_work(loss, now),
            }
        }
        self.verdict = if self.history.spans().is_empty() && self.history.crashes.is_empty() {
            Verdict::default()
        } else {
            judge(&self.history, |loss| self.find_limits(rules, loss, view.block_time), now)
        };
    }

    fn find_limits(&self, rules: &[RuleState], loss: Loss, block_time: u64) -> Limits {
        let state = find_rule(rules, loss);
        let wait = state.map(RuleState::rule).and_then(|rule| match rule.trigger {
            Trigger::For(hold) => Some(Duration::from_millis(hold).saturating_add(time_before_breach(rule))),
            Trigger::Samples { .. } => None,
        });
        let interval = match loss {
            Loss::Signatures => block_time,
            // A sample is valid for three intervals.
            _ => state.map_or(0, |state| state.sample().stale_after / 3),
        };
        // A missed signature is dated back to its block, but the next one is seen as late as the first miss was.
        let breached_at = state.and_then(|state| {
            Some(state.run_since(&HeadHistory::default())?.before(time_before_breach(state.rule())))
        });
        let seen_late = match breached_at.zip(self.verdict.of(loss).and_then(|fault| fault.fails_since)) {
            _ if loss != Loss::Signatures => Duration::ZERO,
            Some((breached_at, began)) => breached_at.time_since(began).min(SEEN_WITHIN),
            None => SEEN_WITHIN,
        };
        Limits {
            wait: wait.map(|wait| wait.saturating_add(seen_late)),
            short_wait: self.short_waits.hang.filter(|_| loss == Loss::Answers && wait.is_some()),
            // A validator that answers only now and then may sign all the same.
            adds_up: !(self.is_validator && loss == Loss::Answers),
            recovery: state
                .map_or(Limits::WITHOUT_RULE.recovery, |state| Duration::from_millis(state.rule().clear_for)),
            noise: (Duration::from_millis(interval) + JITTER).max(Limits::WITHOUT_RULE.noise),
        }
    }

    /// What the role of the pod shows it to lose.
    fn find_lost_work(
        &mut self,
        rules: &[RuleState],
        values: &LatestValues,
        view: &NetworkView,
        now: Mono,
    ) -> Option<Span> {
        let silent = rules.iter().find(|state| find_loss(state.rule()) == Some(Loss::Answers));
        let (block_time, block_age) = (view.block_time, values.last_known(Signal::BlockTimeSkew).next());
        let is_late = block_age.is_some_and(|age| age.micros / 1000 > slow_block(block_time).into());
        self.late_since = is_late.then(|| self.late_since.unwrap_or(now));
        self.synced_at = if is_syncing(values) { self.synced_at } else { now };
        // Agave says that it syncs once it has stood for long enough.
        let was_synced = values.last_known(Signal::Head).next().is_some_and(|head| head.since <= self.synced_at);
        let is_unconfirmed =
            view.reference.is_none() && was_synced && !self.has_own_head_rules && !view.has_fresh_head;
        self.role.find_lost_work(&Observed {
            values,
            failed_poll: silent.and_then(|rule| find_failed_poll(rule, now)),
            judges_head: !self.has_own_head_rules && !is_syncing(values),
            unconfirmed_since: is_unconfirmed.then(|| self.late_since.unwrap_or(now)),
            sequencing: self.sequencing,
            block_time,
            now,
        })
    }

    /// What the rule of a loss shows. A failure outlasts a few missing samples.
    fn find_symptom(
        &self,
        state: Option<&RuleState>,
        loss: Loss,
        values: &LatestValues,
        now: Mono,
    ) -> Option<Span> {
        let (state, open) = (state?, self.history.find_open(loss));
        let symptom = Span { observed_at: state.evidence().1, ..Span::at(loss, Proof::Symptom, now) };
        match state.last_match() {
            RuleMatch::Breach if open.is_some_and(|open| open.proof != Proof::Unobserved) => Some(symptom),
            RuleMatch::Breach => {
                let began = state.run_since(&values.heads)?.before(time_before_breach(state.rule()));
                Some(Span { from: began, ..symptom })
            }
            RuleMatch::Between => self.verdict.of(loss).is_some_and(|fault| fault.needs_step).then_some(symptom),
            // A new process sees a stall only after several polls, and its end with the next block.
            RuleMatch::Clear => {
                let awaits_block = loss == Loss::Blocks
                    && open.is_some_and(|open| open.proof == Proof::Unobserved)
                    && now.since(self.history.resumed_at) < 2 * PAUSE
                    && values.last_rise(Signal::Head).is_none();
                awaits_block.then_some(Span::at(loss, Proof::Unobserved, now))
            }
            RuleMatch::Unknown => {
                let unknown_since =
                    open.map(|open| if open.proof == Proof::Unobserved { open.from } else { now })?;
                let is_short = now.since(unknown_since) < state.sample().stale_after
                    || now.since(self.history.resumed_at.max(self.history.pod_since)) < PAUSE;
                (is_short || self.is_starting).then_some(Span::at(loss, Proof::Unobserved, now))
            }
        }
    }

    /// The history as the next pod or the next process continues it: no fault ends while nothing is seen.
    pub fn interrupt_history(&self, now: Mono) -> History {
        let mut history = self.history.clone();
        for loss in Loss::ALL {
            if self.verdict.of(loss).is_some() || self.history.find_open(loss).is_some() {
                history.note_gap(loss, now);
            }
        }
        history
    }

    /// The faults that matter for health, each with its rule if it leads to a step. A single failed poll matters only to
    /// clients, and a single missed block to no one.
    fn list_faults<'a>(
        &'a self,
        rules: &'a [RuleState],
    ) -> impl Iterator<Item = (&'a Fault, Option<&'a RuleState>)> {
        self.verdict.faults.iter().filter_map(|fault| {
            let state = find_rule(rules, fault.loss);
            let is_new = fault.observed_at > self.history.resumed_at || !fault.is_proven;
            let matters = match fault.loss {
                Loss::Other => false,
                _ if fault.needs_step || fault.is_unreliable || state.is_some_and(RuleState::is_breached) => true,
                Loss::Answers => self.serves_clients && !fault.lost.is_zero() && is_new,
                Loss::Blocks | Loss::Lag => fault.fails_since.is_some() && !fault.lost.is_zero() && is_new,
                Loss::Signatures => false,
            };
            matters.then_some((fault, state.filter(|_| fault.is_proven)))
        })
    }

    pub(super) fn health(&self, rules: &[RuleState]) -> HealthState {
        let any = |test: fn(&Fault) -> bool| self.list_faults(rules).any(|(of, rule)| rule.is_some() && test(of));
        if any(|fault| fault.needs_step) {
            HealthState::Unhealthy
        } else if any(|_| true) {
            HealthState::Suspect
        } else if self.list_faults(rules).next().is_some() {
            HealthState::Unknown
        } else {
            HealthState::Healthy
        }
    }

    /// `ready_since`: since when the kubelet lets the pod serve.
    pub(super) fn list_findings<'a>(
        &'a self,
        rules: &'a [RuleState],
        ready_since: Option<Mono>,
        now: Mono,
    ) -> impl Iterator<Item = Finding> {
        self.list_faults(rules).filter_map(move |(fault, state)| {
            let (state, rule) = state.map(|state| (state, state.rule()))?;
            let has_failed_clients = |(after, ready_since): (u64, Mono)| {
                // The closed port of a start has failed no client, and is open once the pod is ready. A lag is still there.
                let counts_from = if fault.loss == Loss::Answers { ready_since } else { Mono(0) };
                fault.is_unreliable
                    || fault
                        .fails_since
                        .is_some_and(|since| fault.observed_at.since(since.max(counts_from)) >= after)
            };
            let is_one_failure_enough = state.is_breached() && fault.needs_step_at.is_none_or(|at| at <= now);
            let (measured, measured_at) = state.evidence();
            let is_measured = !measured.is_empty() && measured_at >= fault.since;
            Some(Finding {
                rule: rule.name.clone(),
                signal: Some(rule.signal),
                severity: rule.severity,
                firing: fault.needs_step,
                clearing: fault.is_clearing,
                reroutes: !fault.needs_step
                    && state.reroute_after().zip(ready_since).is_some_and(has_failed_clients),
                intermittent: fault.is_intermittent,
                breach_since: match fault.fails_since.filter(|_| is_one_failure_enough) {
                    None if fault.is_unreliable => fault.since,
                    of_one_failure => {
                        let since = of_one_failure.unwrap_or(fault.since);
                        since.after(time_before_breach(rule)).min(fault.observed_at).max(since)
                    }
                },
                observed_at: fault.observed_at,
                evidence: if is_measured
                    && !(fault.is_intermittent
                        && (fault.is_unreliable || !(fault.needs_step || state.is_breached())))
                {
                    measured.to_owned()
                } else {
                    self.describe(fault, now)
                },
            })
        })
    }

    /// Why a fault leaves its health unknown.
    pub(super) fn explain_doubt(&self, rules: &[RuleState], now: Mono) -> String {
        self.list_faults(rules).next().map_or_default(|(fault, _)| self.describe(fault, now))
    }

    fn describe(&self, fault: &Fault, now: Mono) -> String {
        let (once, repeatedly) = match fault.loss {
            Loss::Blocks if self.role == RoleWork::Sequencer || self.sequencing.is_sequencer() => {
                ("it makes no blocks", "it stops again and again")
            }
            Loss::Blocks => ("its head stands behind the network's", "its head stands again and again"),
            Loss::Lag => ("its blocks are old, and it does not catch up", "it falls behind again and again"),
            Loss::Signatures => ("it misses blocks", "it signs only now and then"),
            _ => ("it answers, but polls have failed a short time ago", "it answers only now and then"),
        };
        let since = fault.since.max(now.before(Duration::from_secs(600)));
        if !fault.is_unreliable {
            once.into()
        } else if fault.lost.is_zero() {
            "the pod before it failed now and then, so it has to work for two minutes".into()
        } else if now.since(since) < 2 * PAUSE {
            repeatedly.into()
        } else {
            let percent = 100 * self.history.sum_downtime(since, now).as_millis() / u128::from(now.since(since));
            format!("{repeatedly}: {percent}% of the last {} were lost", span(now.since(since)))
        }
    }
}

fn find_failed_poll(silent: &RuleState, now: Mono) -> Option<Span> {
    let sample = Some(silent.sample()).filter(|sample| now < sample.stale_at())?;
    let proof = match sample.shows {
        Ok(AgingValue::Value(Value::Whole(0)) | AgingValue::Unusable(_)) => Proof::Proven,
        Err(Unknown::Invalid(_) | Unknown::NoWitness) => Proof::Unproven,
        _ => return None,
    };
    // A sample is valid for three intervals.
    let until = now.max(sample.asked_at.plus(sample.stale_after / 3));
    Some(Span { loss: Loss::Answers, proof, from: sample.asked_at, until, observed_at: sample.observed_at })
}
