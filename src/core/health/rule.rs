//! One rule applied to one target: its input, and whether that breaches it.

use std::{sync::Arc, time::Duration};

use mainstay_resources::policy::{Mode, Severity};

use super::{AgingSample, AgingValue, absent, stalled::Mark, threshold};
use crate::{
    chain::NetworkView,
    policy::{Condition, FAILED_FOR, Policy, Rule, Trigger, words},
    signal::{Arrival, HeadHistory, LatestValues, Mono, Signal, Unknown, Value},
};

/// Milliseconds.
const ONE_POLL: u64 = 5_000;

/// The signals by which a role shows its work. Each has one rule of the preset.
pub const WORK_SIGNALS: [Signal; 4] = [Signal::Reachable, Signal::Head, Signal::HeadLag, Signal::LastSignedAge];

/// What a reading means to a rule at one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RuleMatch {
    Breach,
    /// Not a breach, but not good enough to clear a rule that fires.
    Between,
    Clear,
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleState {
    /// As its policy has it, and as it applies to this pod.
    of_policy: Arc<Rule>,
    rule: Arc<Rule>,
    /// What a single failure waits instead of the `for` of the rule (milliseconds).
    short_wait: Option<u32>,
    measures_work: bool,
    /// A breach that has lasted longer (milliseconds) takes the node out of its Services before the rule fires.
    reroute_after: Option<u64>,
    sample: AgingSample,
    /// For `stalled`: the position of the head. Boxed, because the other rules of each target have none.
    mark: Option<Box<Mark>>,
    /// For `forecast`.
    pub arrival: Option<Box<Arrival>>,
    last_match: RuleMatch,
    /// Since when that has had its value.
    turned_at: Mono,
    has_had_value: bool,
    /// The start of its breach, which outlasts a few missing samples.
    breached_since: Option<Mono>,
    /// The last known samples, one bit each, newest lowest; set if the sample breached.
    window: u64,
    counted_at: Option<Mono>,
    /// The message with the numbers of the newest sample that breached the rule, and when that was observed.
    evidence: Box<str>,
    observed_at: Mono,
}

// Each target has about ten, so what is rarely set is boxed.
const _: () = assert!(size_of::<RuleState>() <= 224);

impl RuleState {
    pub fn new(rule: &Rule, now: Mono) -> Self {
        let rule = Arc::new(rule.clone());
        let mut state = Self {
            of_policy: Arc::clone(&rule),
            rule,
            short_wait: None,
            measures_work: false,
            reroute_after: None,
            sample: AgingSample::not_yet(now),
            mark: None,
            arrival: None,
            last_match: RuleMatch::Unknown,
            turned_at: now,
            has_had_value: false,
            breached_since: None,
            window: 0,
            counted_at: None,
            evidence: Box::default(),
            observed_at: now,
        };
        state.advance(None, now);
        state
    }

    /// Learns how its policy uses it. A rule that a user wrote fires as written, but the clients of a node suffer from its
    /// failed polls whatever their wait is.
    #[must_use]
    pub fn under(self, policy: &Policy) -> Self {
        let (rule, written) = (&self.of_policy, &policy.written);
        let is_critical = rule.is_of_the_preset() && rule.severity == Severity::Critical;
        let measures_work = match (rule.name.as_str(), rule.signal) {
            ("preset/silent", Signal::Reachable) => !written.silence_rule || policy.serves_clients(),
            ("preset/stalled", Signal::Head) | ("preset/behind", Signal::HeadLag) => !written.head_rules,
            ("preset/unsigned", Signal::LastSignedAge) => !written.signature_rule,
            _ => false,
        };
        let affects_clients = matches!(rule.signal, Signal::Reachable | Signal::Head | Signal::HeadLag);
        // No person should be asked for an approval because of a pause of some seconds.
        let steps = (policy.mode != Mode::Approve && policy.serves_clients()).then_some(&policy.escalation);
        let reroute_after = steps.filter(|_| is_critical && affects_clients).and_then(|of| {
            of.reroute.map_or_else(|| of.switch_upstream.as_ref().map(|_| FAILED_FOR), |step| step.after)
        });
        Self {
            measures_work: measures_work && is_critical && matches!(rule.trigger, Trigger::For(_)),
            reroute_after,
            ..self
        }
    }

    pub fn rule(&self) -> &Rule {
        &self.rule
    }

    pub fn rule_of_policy(&self) -> &Rule {
        &self.of_policy
    }

    /// Whether it shares its meter with what the role has lost.
    pub const fn measures_work(&self) -> bool {
        self.measures_work
    }

    /// Lets it fire after this time without work, or as its policy says. A rule on the age of the last work is breached sooner.
    pub fn set_wait(&mut self, wait: Option<Duration>) {
        let usual = &self.of_policy;
        let is_on_age = matches!(usual.signal, Signal::LastSignedAge | Signal::RelayEventsAge);
        self.short_wait = wait.filter(|_| !is_on_age).and_then(|wait| wait.as_millis().try_into().ok());
        let limit = wait.filter(|_| is_on_age).and_then(|wait| i64::try_from(wait.as_micros()).ok());
        self.rule = match (limit, usual.condition, usual.trigger) {
            (Some(limit), Condition::Above(age), Trigger::For(hold)) if limit < age => Arc::new(Rule {
                condition: Condition::Above(limit),
                trigger: Trigger::For(hold.min(ONE_POLL)),
                clear_at: usual.clear_at.map(|at| at.min(limit)),
                ..Rule::clone(usual)
            }),
            _ => Arc::clone(usual),
        };
    }

    /// For how long it has to be breached; `None` while too few of its samples are. `fires`: whether it does already.
    pub fn find_wait(&self, fires: bool) -> Option<Duration> {
        match self.rule.trigger {
            Trigger::For(hold) => Some(Duration::from_millis(hold)),
            Trigger::Samples { samples, .. } => {
                (fires || self.window.count_ones() >= samples).then_some(Duration::ZERO)
            }
        }
    }

    pub fn short_wait(&self) -> Option<Duration> {
        self.short_wait.map(|millis| Duration::from_millis(millis.into()))
    }

    /// The preset's rule on the age of the last signature is breached only so long after the work has stopped.
    pub fn time_before_breach(&self) -> Duration {
        match (self.rule.signal, self.rule.condition) {
            (Signal::LastSignedAge, Condition::Above(age)) if self.measures_work => {
                Duration::from_micros(age.unsigned_abs())
            }
            _ => Duration::ZERO,
        }
    }

    pub const fn last_match(&self) -> RuleMatch {
        self.last_match
    }

    /// The same, but a rule that fires because n of m samples breached is breached while n of them are.
    pub fn match_while(&self, fires: bool) -> RuleMatch {
        match self.rule.trigger {
            Trigger::Samples { .. } if fires && self.last_match != RuleMatch::Unknown => {
                match self.find_wait(false) {
                    Some(_) => RuleMatch::Breach,
                    None => self.rule.clear_at.map_or(RuleMatch::Clear, |_| self.last_match),
                }
            }
            _ => self.last_match,
        }
    }

    pub const fn has_had_value(&self) -> bool {
        self.has_had_value
    }

    /// Whether it has had no value for as long as a sample is valid. That ends a breach.
    pub fn is_blind_for_long(&self, now: Mono) -> bool {
        self.last_match == RuleMatch::Unknown && now >= self.turned_at.plus(self.sample.stale_after)
    }

    pub const fn breached_since(&self) -> Option<Mono> {
        self.breached_since
    }

    pub const fn is_breached(&self) -> bool {
        self.breached_since.is_some()
    }

    /// While its newest reading breaches it: when the work stopped. A stall begins with the first block that the node lacks.
    pub fn find_start_of_loss(&self, heads: &HeadHistory) -> Option<Mono> {
        let since = self.breached_since.filter(|_| self.last_match == RuleMatch::Breach)?;
        Some(self.mark.as_ref().and(heads.overtaken_at()).unwrap_or(since).before(self.time_before_breach()))
    }

    pub fn evidence(&self) -> &str {
        &self.evidence
    }

    pub const fn observed_at(&self) -> Mono {
        self.observed_at
    }

    pub const fn reroute_after(&self) -> Option<u64> {
        self.reroute_after
    }

    pub const fn sample(&self) -> &AgingSample {
        &self.sample
    }

    /// A node that syncs has to come as close to the head as one whose rule has fired.
    fn waits_for_sync(&self) -> bool {
        self.rule.is_of_the_preset()
            && (self.rule.severity, self.rule.signal) == (Severity::Critical, Signal::HeadLag)
    }

    /// The next instant after `after` at which its match changes without new input.
    pub fn find_next_turn(&self, after: Mono) -> Option<Mono> {
        let shows = self.sample.shows.as_ref().ok();
        let age = if let Some(AgingValue::AgeOf(since)) = shows { Some(*since) } else { None };
        let passes = age.into_iter().flat_map(|since| threshold::passes(&self.rule, since));
        let forgets =
            (self.last_match == RuleMatch::Unknown).then(|| self.turned_at.plus(self.sample.stale_after));
        passes.chain(shows.map(|_| self.sample.stale_at())).chain(forgets).filter(|at| *at > after).min()
    }

    /// Advances to an instant, possibly with new input.
    pub fn advance(&mut self, arrival: Option<AgingSample>, now: Mono) {
        // A breach shown by a sample began with its request; one caused by the passing of time begins now.
        let (is_new, mut began) = (arrival.is_some(), arrival.as_ref().map_or(now, |sample| sample.asked_at));
        if let Some(sample) = arrival {
            self.sample = sample;
            began = self.follow_heads(now).unwrap_or(began);
        }
        let reading = self.rule_match(now);
        let has_turned = std::mem::replace(&mut self.last_match, reading) != reading;
        self.turned_at = if has_turned { now } else { self.turned_at };
        if reading == RuleMatch::Unknown {
            if self.is_blind_for_long(now) {
                (self.window, self.breached_since) = (0, None);
            }
            return;
        }
        self.has_had_value = true;
        self.breached_since = (reading == RuleMatch::Breach).then(|| self.breached_since.unwrap_or(began));
        if let Trigger::Samples { of, .. } = self.rule.trigger
            && self.counted_at.replace(self.sample.observed_at) != self.counted_at
        {
            let kept = u64::MAX.checked_shr(64_u32.saturating_sub(of)).unwrap_or(0);
            self.window = (self.window << 1 | u64::from(reading == RuleMatch::Breach)) & kept;
        }
        if reading != RuleMatch::Clear || self.window != 0 {
            self.observed_at = self.sample.observed_at;
        }
        if (is_new || has_turned)
            && (reading == RuleMatch::Breach || (reading == RuleMatch::Between && !self.measures_work))
        {
            self.word_breach(now);
        }
    }

    pub fn word_breach(&mut self, now: Mono) {
        self.evidence = self.sentence(now).into();
    }

    /// Whether the rule cannot be evaluated although it should be. A preset rule on a signal that the node's software does
    /// not offer does not apply, and a node that has a fresh head needs no other to be compared with. A rule written by a
    /// user always applies.
    pub fn blind(&self, has_fresh_head: bool) -> bool {
        let excused = match self.sample.shows {
            // Every source offers `reachable`, unless other software has the port.
            Err(Unknown::Unsupported) => self.rule.signal != Signal::Reachable,
            Err(Unknown::NoReference) => has_fresh_head,
            _ => false,
        };
        self.last_match == RuleMatch::Unknown && !(excused && self.rule.is_of_the_preset())
    }

    /// Whether it is blind for lack of a value. A wallet that spends nothing has no runway, which is no fault.
    pub fn lacks_value(&self, has_fresh_head: bool) -> bool {
        let is_idle = (self.rule.signal, &self.sample.shows) == (Signal::WalletRunway, &Err(Unknown::NotYet));
        self.sample.shows.is_err() && self.blind(has_fresh_head) && !is_idle
    }

    /// Whether this node or another is on a fork, and nothing shows which.
    pub fn may_be_forked(&self) -> bool {
        self.sample.shows == Err(Unknown::Split)
    }

    pub fn blindness(&self) -> String {
        if (self.rule.signal, self.sample.unknown()) == (Signal::Reachable, Unknown::Unsupported) {
            return "its port does not offer the API of the policy's source: check the family and the port".into();
        }
        if self.rule.condition == Condition::Stalled && self.sample.unknown() == Unknown::NoReference {
            return "it has no recent block, and no reference shows whether the chain has halted".into();
        }
        absent::sentence(self.rule.signal, &self.sample.unknown())
    }

    /// The current input, if it differs from that of the last evaluation, and since when it applies.
    pub fn look(&self, seen: &LatestValues, view: &NetworkView, now: Mono) -> Option<(Mono, AgingSample)> {
        let sample = match self.rule.condition {
            Condition::Stalled => AgingSample::of_heads(seen, view),
            Condition::Diverged => AgingSample::of_blocks(self.rule.signal, seen, view)
                .map(|sample| self.keep_difference(sample, seen)),
            Condition::Forecast(_) => AgingSample::of(self.rule.signal, seen, view).map(|sample| AgingSample {
                shows: sample.shows.map(|_| AgingValue::Forecast(self.arrival.as_deref().copied())),
                ..sample
            }),
            Condition::Above(_) if self.waits_for_sync() && is_syncing(seen) => {
                AgingSample::of(self.rule.signal, seen, view).map(|sample| AgingSample {
                    shows: sample.shows.map(|lag| AgingValue::LagOfSync(lag.value(now))),
                    ..sample
                })
            }
            Condition::Above(_) | Condition::Below(_) | Condition::Absent => {
                AgingSample::of(self.rule.signal, seen, view)
            }
        };
        let sample = sample.filter(|sample| *sample != self.sample)?;
        let new_sample = sample.observed_at != self.sample.observed_at;
        Some((if new_sample { sample.observed_at } else { now }, sample))
    }

    /// The others forget old blocks as the chain moves on. A node that differed still does while its head stands.
    fn keep_difference(&self, sample: AgingSample, seen: &LatestValues) -> AgingSample {
        let differed = matches!(self.sample.shows, Ok(AgingValue::Compared(comparison)) if comparison.differs());
        let stands = || seen.peak(Signal::Head).is_some_and(|(_, since)| since <= self.sample.observed_at);
        if differed && matches!(sample.shows, Err(Unknown::NoReference | Unknown::Split)) && stands() {
            return AgingSample { shows: self.sample.shows.clone(), ..sample };
        }
        sample
    }

    /// Returns when a stall that begins now has begun.
    fn follow_heads(&mut self, now: Mono) -> Option<Mono> {
        let Ok(AgingValue::Heads { own, network }) = self.sample.shows else {
            return None;
        };
        // A rule that waits for less than a few polls would fire later.
        let confirms = matches!(self.rule.trigger, Trigger::For(hold) if hold >= self.sample.stale_after);
        let mark = self.mark.get_or_insert_with(|| Box::new(Mark::new(own, network, self.sample.observed_at)));
        Some(mark.follow(own, network, &self.sample, confirms, now))
    }

    fn rule_match(&self, now: Mono) -> RuleMatch {
        let shows = self.sample.at(now);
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
        match (self.rule.condition, &self.sample.shows, &self.mark) {
            (_, Ok(AgingValue::LagOfSync(lag)), _) => format!("it syncs, and is {} behind", signal.format(lag)),
            (Condition::Below(_), Ok(AgingValue::Unusable(why)), _) => {
                format!("its answers are unusable, while those of other pods are not: {why}")
            }
            (Condition::Above(_) | Condition::Below(_), Ok(shows), _) => {
                threshold::sentence(&self.rule, &shows.value(now), self.window.count_ones())
            }
            (Condition::Stalled, _, Some(mark)) => mark.sentence(),
            (Condition::Diverged, Ok(AgingValue::Compared(comparison)), _) => {
                comparison.sentence(&format!("its {}", signal.heading().to_lowercase()))
            }
            (Condition::Forecast(limit), Ok(AgingValue::Forecast(Some(arrival))), _) => {
                format!("{} {arrival}", words::describe_event(signal, limit))
            }
            _ => absent::sentence(signal, &self.sample.unknown()),
        }
    }
}

pub fn is_syncing(seen: &LatestValues) -> bool {
    seen.latest(Signal::Syncing).is_some_and(|syncing| *syncing.value == Ok(Value::Whole(1)))
}

/// The reading of any signal of a target. Derived signals are computed, and an unconfirmed missing answer is unknown.
pub fn read(signal: Signal, seen: &LatestValues, view: &NetworkView, now: Mono) -> crate::signal::Reading {
    let course = AgingSample::of(signal, seen, view);
    course.unwrap_or_else(|| AgingSample::not_yet(now)).reading(now)
}
