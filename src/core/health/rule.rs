//! One rule applied to one target: its input, the result, and its history.

use std::{sync::Arc, time::Duration};

use mainstay_resources::policy::{Mode, Severity};

use super::{
    absent,
    hold::{Hold, Phase, RuleMatch},
    over_time::{AgingSample, AgingValue},
    stalled::Mark,
    state::Finding,
    threshold,
};
use crate::{
    chain::NetworkView,
    policy::{Condition, FAILED_FOR, Policy, Rule, Trigger, words},
    signal::{Arrival, HeadHistory, LatestValues, Mono, Signal, Unknown, Value},
    work::CONFIRMED_AFTER,
};

/// Milliseconds.
const ONE_POLL: u64 = 5_000;

/// How a rule of the preset treats a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Serving {
    /// A node that syncs has to come as close to the head as one whose rule has fired.
    waits_for_sync: bool,
    /// A breach that has lasted longer (milliseconds) takes the node out of its Services before the rule fires.
    reroute_after: Option<u64>,
    /// Whether the judge decides when it fires.
    is_judged: bool,
}

impl Serving {
    pub fn of(policy: &Policy, rule: &Rule) -> Self {
        let is_critical = rule.is_of_the_preset() && rule.severity == Severity::Critical;
        let applies = is_critical && policy.serves_clients();
        let affects_clients = matches!(rule.signal, Signal::Reachable | Signal::Head | Signal::HeadLag);
        // No operator should be asked for an approval because of a pause of some seconds.
        let escalation = (policy.mode != Mode::Approve).then_some(&policy.escalation);
        let after = escalation.and_then(|of| {
            of.reroute.map_or_else(|| of.switch_upstream.as_ref().map(|_| FAILED_FOR), |step| step.after)
        });
        Self {
            waits_for_sync: is_critical && rule.signal == Signal::HeadLag,
            reroute_after: after.filter(|_| applies && affects_clients),
            is_judged: super::work::is_judged(policy, rule),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RuleState {
    /// As its policy has it, and as it applies to this pod.
    of_policy: Arc<Rule>,
    rule: Arc<Rule>,
    course: AgingSample,
    /// For `stalled`: the position of the head. Boxed, because the other rules of each target have none.
    mark: Option<Box<Mark>>,
    /// For `forecast`.
    pub arrival: Option<Box<Arrival>>,
    hold: Hold,
    serving: Serving,
    /// The evidence message, with the numbers of the newest sample that breached the rule.
    evidence: Box<str>,
    /// When the newest sample behind the breach was observed.
    evidence_at: Mono,
}

// Each target has about ten, so what is rarely set is boxed.
const _: () = assert!(size_of::<RuleState>() <= 224);

impl RuleState {
    pub fn new(rule: &Rule, serving: Serving, now: Mono) -> Self {
        let rule = Arc::new(rule.clone());
        let mut state = Self {
            of_policy: Arc::clone(&rule),
            rule,
            course: AgingSample::not_yet(now),
            mark: None,
            arrival: None,
            hold: Hold::new(now),
            serving,
            evidence: Box::default(),
            evidence_at: now,
        };
        state.advance(None, now);
        state.with(serving)
    }

    pub fn rule(&self) -> &Rule {
        &self.rule
    }

    pub fn rule_of_policy(&self) -> &Rule {
        &self.of_policy
    }

    /// For a rule on the age of the last work: lowers the age that breaches it, or gives it back that of its policy.
    pub fn limit_age(&mut self, limit: Option<Duration>) {
        let limit = limit.and_then(|limit| i64::try_from(limit.as_micros()).ok());
        self.rule = match (limit, self.of_policy.condition, self.of_policy.trigger) {
            (Some(limit), Condition::Above(usual), Trigger::For(hold)) if limit < usual => Arc::new(Rule {
                condition: Condition::Above(limit),
                trigger: Trigger::For(hold.min(ONE_POLL)),
                clear_at: self.of_policy.clear_at.map(|at| at.min(limit)),
                ..Rule::clone(&self.of_policy)
            }),
            _ => Arc::clone(&self.of_policy),
        };
    }

    /// Lets it fire after this time, if that is sooner.
    pub fn limit_hold(&mut self, limit: Option<Duration>) {
        let limit = limit.and_then(|limit| u64::try_from(limit.as_millis()).ok());
        self.rule = match (limit, self.of_policy.trigger) {
            (Some(limit), Trigger::For(hold)) if limit < hold => {
                Arc::new(Rule { trigger: Trigger::For(limit), ..Rule::clone(&self.of_policy) })
            }
            _ => Arc::clone(&self.of_policy),
        };
    }

    /// Its history stays.
    pub fn with(mut self, serving: Serving) -> Self {
        (self.serving, self.hold.only_measures) = (serving, serving.is_judged);
        self
    }

    pub const fn is_judged(&self) -> bool {
        self.serving.is_judged
    }

    pub fn last_match(&self) -> RuleMatch {
        self.hold.rule_match()
    }

    /// The message about the newest sample that breached it, and when that was observed.
    pub fn evidence(&self) -> (&str, Mono) {
        (&self.evidence, self.evidence_at)
    }

    /// Since when every reading has breached it. A stall begins with the first block that the node lacks.
    pub fn run_since(&self, heads: &HeadHistory) -> Option<Mono> {
        self.hold.run_since().map(|run| self.mark.as_ref().and(heads.overtaken_at()).unwrap_or(run))
    }

    /// For the next process, unless the history has it.
    pub fn find_breach(&self, now: Mono) -> Option<(Mono, u64)> {
        self.hold.find_breach(now).filter(|_| !self.is_judged())
    }

    /// It fires only after new observations, however long it has lasted before.
    pub fn resume_breach(&mut self, since: Mono, lasted: u64) {
        if let (Trigger::For(hold), false) = (self.rule.trigger, self.is_judged()) {
            let confirmed_after =
                if self.rule.severity == Severity::Warning { Duration::ZERO } else { CONFIRMED_AFTER };
            self.hold.resumed = Some(Box::new((since, lasted.min(Mono(hold).before(confirmed_after).0))));
        }
    }

    pub const fn reroute_after(&self) -> Option<u64> {
        self.serving.reroute_after
    }

    pub const fn sample(&self) -> &AgingSample {
        &self.course
    }

    /// Whether it breaches or fires, and not only until enough samples are good.
    pub fn is_breached(&self) -> bool {
        self.hold.phase() != Phase::Calm && self.hold.rule_match() != RuleMatch::Clear
    }

    pub fn phase(&self) -> Phase {
        self.hold.phase()
    }

    /// Whether the rule cannot be evaluated although it should be. A preset rule on a signal that the node's software does
    /// not offer does not apply, and a node that has a fresh head needs no other to be compared with. A rule written by a
    /// user always applies.
    pub fn blind(&self, has_fresh_head: bool) -> bool {
        let excused = match self.course.shows {
            // Every source offers `reachable`, unless other software has the port.
            Err(Unknown::Unsupported) => self.rule.signal != Signal::Reachable,
            Err(Unknown::NoReference) => has_fresh_head,
            _ => false,
        };
        self.hold.rule_match() == RuleMatch::Unknown && !(excused && self.rule.is_of_the_preset())
    }

    /// Whether it is blind for lack of a value. A wallet that spends nothing has no runway, which is no fault.
    pub fn lacks_value(&self, has_fresh_head: bool) -> bool {
        let is_idle = (self.rule.signal, &self.course.shows) == (Signal::WalletRunway, &Err(Unknown::NotYet));
        self.course.shows.is_err() && self.blind(has_fresh_head) && !is_idle
    }

    /// Whether this node or another is on a fork, and nothing shows which.
    pub fn may_be_forked(&self) -> bool {
        self.course.shows == Err(Unknown::Split)
    }

    pub fn blindness(&self) -> String {
        if (self.rule.signal, self.course.unknown()) == (Signal::Reachable, Unknown::Unsupported) {
            return "its port does not offer the API of the policy's source: check the family and the port".into();
        }
        if self.rule.condition == Condition::Stalled && self.course.unknown() == Unknown::NoReference {
            return "it has no recent block, and no reference shows whether the chain has halted".into();
        }
        absent::sentence(self.rule.signal, &self.course.unknown())
    }

    /// The current input, if it differs from that of the last evaluation, and since when it applies.
    pub fn look(&self, seen: &LatestValues, view: &NetworkView, now: Mono) -> Option<(Mono, AgingSample)> {
        let course = match self.rule.condition {
            Condition::Stalled => AgingSample::of_heads(seen, view),
            Condition::Diverged => AgingSample::of_blocks(self.rule.signal, seen, view)
                .map(|sample| self.keep_difference(sample, seen)),
            Condition::Forecast(_) => AgingSample::of(self.rule.signal, seen, view).map(|sample| AgingSample {
                shows: sample.shows.map(|_| AgingValue::Forecast(self.arrival.as_deref().copied())),
                ..sample
            }),
            Condition::Above(_) if self.serving.waits_for_sync && is_syncing(seen) => {
                AgingSample::of(self.rule.signal, seen, view).map(|sample| AgingSample {
                    shows: sample.shows.map(|lag| AgingValue::LagOfSync(lag.value(now))),
                    ..sample
                })
            }
            Condition::Above(_) | Condition::Below(_) | Condition::Absent => {
                AgingSample::of(self.rule.signal, seen, view)
            }
        };
        let course = course.filter(|course| *course != self.course)?;
        let new_sample = course.observed_at != self.course.observed_at;
        Some((if new_sample { course.observed_at } else { now }, course))
    }

    /// The others forget old blocks as the chain moves on. A node that differed still does while its head stands.
    fn keep_difference(&self, sample: AgingSample, seen: &LatestValues) -> AgingSample {
        let differed = matches!(self.course.shows, Ok(AgingValue::Compared(comparison)) if comparison.differs());
        let stands = || seen.peak(Signal::Head).is_some_and(|(_, since)| since <= self.course.observed_at);
        if differed && matches!(sample.shows, Err(Unknown::NoReference | Unknown::Split)) && stands() {
            return AgingSample { shows: self.course.shows.clone(), ..sample };
        }
        sample
    }

    /// The next instant after `after` at which something changes without new input.
    pub fn next(&self, after: Mono) -> Option<Mono> {
        let shows = self.course.shows.as_ref().ok();
        let stale = shows.map(|_| self.course.stale_at());
        let since = shows.and_then(|shows| match shows {
            AgingValue::AgeOf(since) => Some(*since),
            AgingValue::Value(_)
            | AgingValue::Unusable(_)
            | AgingValue::LagOfSync(_)
            | AgingValue::Heads { .. }
            | AgingValue::Compared(_)
            | AgingValue::Forecast(_) => None,
        });
        let passes = since.into_iter().flat_map(|since| threshold::passes(&self.rule, since));
        let turns = passes.chain(stale).filter(|at| *at > after);
        turns.chain(self.hold.next(&self.rule, self.course.stale_after)).min()
    }

    /// Advances to an instant, possibly with new input.
    pub fn advance(&mut self, arrival: Option<AgingSample>, now: Mono) {
        // A breach shown by a sample began with its request; one caused by the passing of time begins now.
        let mut began = arrival.as_ref().map_or(now, |course| course.asked_at);
        let is_new = arrival.is_some();
        if let Some(course) = arrival {
            self.course = course;
            began = self.follow_heads(now).unwrap_or(began);
        }
        let reading = self.rule_match(now);
        if let (Trigger::Samples { of, .. }, true) = (self.rule.trigger, reading != RuleMatch::Unknown) {
            self.hold.count(self.course.observed_at, reading == RuleMatch::Breach, of);
        }
        let has_advanced = self.hold.step(&self.rule, reading, began, self.course.stale_after, now);
        if matches!(self.hold.rule_match(), RuleMatch::Breach | RuleMatch::Between) {
            self.evidence_at = self.course.observed_at;
        }
        match self.hold.phase() {
            Phase::Calm if self.is_judged() => {}
            Phase::Calm => self.evidence = Box::default(),
            Phase::Breaching { .. } | Phase::Firing { .. } => {
                if has_advanced || (is_new && matches!(reading, RuleMatch::Breach | RuleMatch::Between)) {
                    self.evidence = self.sentence(now).into();
                }
            }
        }
    }

    /// The finding, if the rule breaches or fires. `ready_since`: since when the kubelet lets the pod serve.
    pub fn finding(&self, ready_since: Option<Mono>, heads: &HeadHistory) -> Option<Finding> {
        let (breach_since, firing) = match self.hold.phase() {
            Phase::Calm => return None,
            _ if self.is_judged() => return None,
            Phase::Breaching { since, .. } => (since, false),
            Phase::Firing { since } => (since, true),
        };
        // A disk that is full tomorrow is no reason to block a restart today.
        let only_warns_ahead =
            matches!(self.rule.condition, Condition::Forecast(_)) && self.rule.severity == Severity::Warning;
        Some(Finding {
            rule: self.rule.name.clone(),
            signal: (!only_warns_ahead).then_some(self.rule.signal),
            severity: self.rule.severity,
            firing,
            clearing: self.hold.rule_match() == RuleMatch::Clear,
            reroutes: !firing && ready_since.is_some_and(|ready| self.has_failed_clients(ready, heads)),
            intermittent: false,
            breach_since,
            observed_at: self.evidence_at,
            evidence: self.evidence.to_string(),
        })
    }

    /// Whether the samples prove that the node has failed its clients for `reroute.after`.
    fn has_failed_clients(&self, ready_since: Mono, heads: &HeadHistory) -> bool {
        let Some(after) = self.serving.reroute_after else { return false };
        // The closed port of a start has failed no client, and is open once the pod is ready. A lag is still there.
        let counts_from = if self.rule.signal == Signal::Reachable { ready_since } else { Mono(0) };
        let lasted = |since: Mono| self.evidence_at.since(since.max(counts_from));
        self.run_since(heads).is_some_and(|since| lasted(since) >= after)
    }

    /// Returns when a stall that begins now has begun.
    fn follow_heads(&mut self, now: Mono) -> Option<Mono> {
        let Ok(AgingValue::Heads { own, network }) = self.course.shows else {
            return None;
        };
        // A rule that waits for less than a few polls would fire later.
        let confirms = matches!(self.rule.trigger, Trigger::For(hold) if hold >= self.course.stale_after);
        let mark = self.mark.get_or_insert_with(|| Box::new(Mark::new(own, network, self.course.observed_at)));
        Some(mark.follow(own, network, &self.course, confirms, now))
    }

    fn rule_match(&self, now: Mono) -> RuleMatch {
        let shows = self.course.at(now);
        match (self.rule.condition, shows) {
            (Condition::Absent, shows) => absent::rule_match(shows.is_some()),
            (Condition::Stalled, Some(_)) => self.mark.as_deref().map_or(RuleMatch::Unknown, Mark::rule_match),
            (Condition::Diverged, Some(AgingValue::Compared(comparison))) => {
                if comparison.differs() {
                    RuleMatch::Breach
                } else {
                    RuleMatch::Clear
                }
            }
            (Condition::Forecast(limit), Some(AgingValue::Forecast(arrival))) => match arrival {
                Some(arrival) if arrival.expected <= limit.within => RuleMatch::Breach,
                Some(arrival) if arrival.expected <= limit.clears_beyond() => RuleMatch::Between,
                _ => RuleMatch::Clear,
            },
            (Condition::Diverged | Condition::Forecast(_), Some(_)) | (_, None) => RuleMatch::Unknown,
            (Condition::Above(_), Some(AgingValue::LagOfSync(lag))) => {
                match threshold::rule_match(&self.rule, lag) {
                    RuleMatch::Between => RuleMatch::Breach,
                    other => other,
                }
            }
            (Condition::Above(_) | Condition::Below(_), Some(shows)) => {
                threshold::rule_match(&self.rule, &shows.value(now))
            }
        }
    }

    fn sentence(&self, now: Mono) -> String {
        let signal = self.rule.signal;
        match (self.rule.condition, &self.course.shows, &self.mark) {
            (_, Ok(AgingValue::LagOfSync(lag)), _) => format!("it syncs, and is {} behind", signal.format(lag)),
            (Condition::Below(_), Ok(AgingValue::Unusable(why)), _) => {
                format!("its answers are unusable, while those of other pods are not: {why}")
            }
            (Condition::Above(_) | Condition::Below(_), Ok(shows), _) => {
                threshold::sentence(&self.rule, &shows.value(now), self.hold.breaches())
            }
            (Condition::Stalled, _, Some(mark)) => mark.sentence(),
            (Condition::Diverged, Ok(AgingValue::Compared(comparison)), _) => {
                comparison.sentence(&format!("its {}", signal.heading().to_lowercase()))
            }
            (Condition::Forecast(limit), Ok(AgingValue::Forecast(Some(arrival))), _) => {
                format!("{} {arrival}", words::describe_event(signal, limit))
            }
            _ => absent::sentence(signal, &self.course.unknown()),
        }
    }
}

pub(super) fn is_syncing(seen: &LatestValues) -> bool {
    seen.latest(Signal::Syncing).is_some_and(|syncing| *syncing.value == Ok(Value::Whole(1)))
}

/// The reading of any signal of a target. Derived signals are computed, and an unconfirmed missing answer is unknown.
pub fn read(signal: Signal, seen: &LatestValues, view: &NetworkView, now: Mono) -> crate::signal::Reading {
    let course = AgingSample::of(signal, seen, view);
    course.unwrap_or_else(|| AgingSample::not_yet(now)).reading(now)
}
