//! How long a rule has been breached, and when it fires and clears: `for`, n of m samples, and recovery.

use super::flapping::{Flapping, RECOVERY_FROM_FLAPPING};
use crate::policy::{Rule, Trigger};
use crate::signal::Mono;

/// What a reading means to a rule at one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum RuleMatch {
    Breach,
    /// Not a breach, but not good enough to clear a rule that fires.
    Between,
    Clear,
    Unknown,
}

/// The progress of a breach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    Calm,
    /// Breached, but not firing yet. `frozen`: time without a reading (milliseconds), which does not count.
    Breaching {
        since: Mono,
        frozen: u64,
    },
    Firing {
        since: Mono,
    },
}

/// The history of a rule.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Hold {
    phase: Phase,
    rule_match: RuleMatch,
    /// Since when `rule_match` has had its value.
    turned_at: Mono,
    /// When the last uninterrupted run of breaching readings began.
    run_since: Mono,
    /// Counts only if the hold bridges gaps.
    flapping: Flapping,
    /// Whether it has not recovered from a failure that was no breach, because it may not be the node's fault.
    is_in_doubt: bool,
    /// Whether a breach outlasts good readings for as long as a sample is valid.
    pub bridges_gaps: bool,
    window: Window,
}

/// The last known samples, one bit each, newest lowest; set if the sample breached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Window {
    bits: u64,
    /// When the newest sample was observed.
    newest: Option<Mono>,
}

impl Hold {
    pub fn new(bridges_gaps: bool, now: Mono) -> Self {
        let (phase, rule_match, window) = (Phase::Calm, RuleMatch::Unknown, Window::default());
        let (flapping, is_in_doubt) = (Flapping::default(), false);
        Self { phase, rule_match, turned_at: now, run_since: now, flapping, is_in_doubt, bridges_gaps, window }
    }

    /// Notes a failed poll whose reading is unknown. It brings no step closer, but good answers have to outweigh it too.
    pub fn note_unproven_failure(&mut self, at: Mono) {
        self.note_failure(at);
        self.is_in_doubt = self.bridges_gaps;
    }

    pub fn is_in_doubt(&self) -> bool {
        self.is_in_doubt
    }

    /// Whether it has not recovered from its last failure.
    fn has_failed(&self) -> bool {
        self.bridges_gaps && (self.phase != Phase::Calm || self.is_in_doubt)
    }

    pub fn is_flapping(&self) -> bool {
        self.has_failed() && self.flapping.is_flapping()
    }

    pub fn assume_flapping(&mut self) {
        if self.has_failed() {
            self.flapping.assume();
        }
    }

    fn note_failure(&mut self, at: Mono) {
        if self.bridges_gaps {
            self.flapping.note_failure(at, self.has_failed());
        }
    }

    /// Since when every reading has breached; `None` if the newest does not.
    pub fn run_since(&self) -> Option<Mono> {
        (self.rule_match == RuleMatch::Breach).then_some(self.run_since)
    }

    /// Whether a breach has had good readings, and its last run of bad ones, up to `failed_at`, is too short for a hang.
    pub fn is_intermittent(&self, breach_since: Mono, failed_at: Mono) -> bool {
        let is_relapse = self.run_since > breach_since && failed_at.since(self.run_since) < RECOVERY_FROM_FLAPPING;
        self.bridges_gaps && (self.rule_match == RuleMatch::Clear || is_relapse)
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn rule_match(&self) -> RuleMatch {
        self.rule_match
    }

    /// How many of the last samples breached.
    pub fn breaches(&self) -> u32 {
        self.window.bits.count_ones()
    }

    /// Counts a known sample once.
    pub fn count(&mut self, observed_at: Mono, breaches: bool, of: u32) {
        if self.window.newest != Some(observed_at) {
            let kept = u64::MAX.checked_shr(64_u32.saturating_sub(of)).unwrap_or(0);
            self.window.bits = (self.window.bits << 1 | u64::from(breaches)) & kept;
            self.window.newest = Some(observed_at);
        }
    }

    /// Advances to an instant. `began`: the start of a breach that begins now. `stale_after` (milliseconds): for how long a
    /// breach is kept without a reading. Returns whether a breach has begun, or has begun to fire.
    pub fn step(&mut self, rule: &Rule, reading: RuleMatch, began: Mono, stale_after: u64, now: Mono) -> bool {
        let mut has_advanced = false;
        let has_recovered = self.rule_match == RuleMatch::Clear && now >= self.recovers_at(stale_after);
        match reading {
            RuleMatch::Breach => self.note_failure(began),
            RuleMatch::Clear => self.flapping.note_answer(now),
            RuleMatch::Between | RuleMatch::Unknown => {}
        }
        if reading == RuleMatch::Breach && self.rule_match != RuleMatch::Breach {
            // The longer suspicion after several failures must not bring a step closer, or noise would add up to one.
            if has_recovered && matches!(self.phase, Phase::Breaching { .. }) {
                self.phase = Phase::Calm;
            }
            self.run_since = began;
        }
        // Each pass either ends a breach or advances it, so the loop terminates.
        loop {
            self.turn(self.counted(rule, reading), now);
            let before = self.phase;
            self.phase = match (self.phase, self.rule_match) {
                (_, RuleMatch::Unknown) if now >= self.turned_at.plus(stale_after) => {
                    self.window.bits = 0;
                    Phase::Calm
                }
                (Phase::Calm, RuleMatch::Breach) => Phase::Breaching { since: began, frozen: 0 },
                (Phase::Breaching { since, .. }, RuleMatch::Breach) if self.due(rule, now) => {
                    Phase::Firing { since }
                }
                (Phase::Breaching { .. }, RuleMatch::Clear | RuleMatch::Between)
                    if !self.bridges_gaps || now >= self.suspect_until(stale_after) =>
                {
                    Phase::Calm
                }
                (Phase::Firing { .. }, RuleMatch::Clear) if now >= self.recovers_at(rule.clear_for) => Phase::Calm,
                (same, _) => same,
            };
            if self.phase == before {
                self.is_in_doubt &= self.rule_match != RuleMatch::Clear || now < self.suspect_until(stale_after);
                return has_advanced;
            }
            has_advanced = self.phase != Phase::Calm;
        }
    }

    /// The next instant at which `step` changes something while the reading stays the same.
    pub fn next(&self, rule: &Rule, stale_after: u64) -> Option<Mono> {
        match (self.phase, self.rule_match) {
            (Phase::Breaching { since, frozen }, RuleMatch::Breach) => match rule.trigger {
                Trigger::For(hold) => Some(since.plus(hold).plus(frozen)),
                Trigger::Samples { .. } => None,
            },
            (Phase::Calm, RuleMatch::Unknown) if self.window.bits == 0 => None,
            (_, RuleMatch::Unknown) => Some(self.turned_at.plus(stale_after)),
            (Phase::Calm, RuleMatch::Clear) if self.is_in_doubt => Some(self.suspect_until(stale_after)),
            (Phase::Breaching { .. }, _) => Some(self.suspect_until(stale_after)),
            (Phase::Firing { .. }, RuleMatch::Clear) => Some(self.recovers_at(rule.clear_for)),
            _ => None,
        }
    }

    /// When good readings end the breach, if that usually takes `after` milliseconds.
    fn recovers_at(&self, after: u64) -> Mono {
        self.turned_at.plus(self.flapping.recovery(after))
    }

    /// When good readings end a breach that has not fired.
    fn suspect_until(&self, stale_after: u64) -> Mono {
        self.turned_at.plus(self.flapping.doubt(stale_after))
    }

    /// A rule that fires because n of m samples breached keeps firing while n of them do, whatever the newest one shows.
    fn counted(&self, rule: &Rule, reading: RuleMatch) -> RuleMatch {
        match (rule.trigger, self.phase, reading) {
            (
                Trigger::Samples { samples, .. },
                Phase::Firing { .. },
                RuleMatch::Breach | RuleMatch::Between | RuleMatch::Clear,
            ) => {
                if self.breaches() >= samples {
                    RuleMatch::Breach
                } else if rule.clear_at.is_none() {
                    RuleMatch::Clear
                } else {
                    reading
                }
            }
            _ => reading,
        }
    }

    fn turn(&mut self, rule_match: RuleMatch, now: Mono) {
        if rule_match == self.rule_match {
            return;
        }
        if let (RuleMatch::Unknown, Phase::Breaching { frozen, .. }) = (self.rule_match, &mut self.phase) {
            *frozen += now.since(self.turned_at);
        }
        self.rule_match = rule_match;
        self.turned_at = now;
    }

    fn due(&self, rule: &Rule, now: Mono) -> bool {
        match rule.trigger {
            Trigger::For(_) => self.next(rule, 0).is_some_and(|at| now >= at),
            Trigger::Samples { samples, .. } => self.breaches() >= samples,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{policy::Condition, signal::Signal};

    /// The phase in each of 400 seconds, if the node fails in these.
    fn phases(failures: &[u64]) -> Vec<Phase> {
        let rule = Rule {
            name: "silent".into(),
            signal: Signal::Reachable,
            condition: Condition::Below(1),
            trigger: Trigger::For(180_000),
            clear_at: None,
            clear_for: 10_000,
            severity: mainstay_resources::policy::Severity::Critical,
        };
        let mut hold = Hold::new(true, Mono(0));
        let read = |second: u64| {
            let reading = if failures.contains(&second) { RuleMatch::Breach } else { RuleMatch::Clear };
            hold.step(&rule, reading, Mono(second * 1000), 15_000, Mono(second * 1000));
            hold.phase()
        };
        (0..400).map(read).collect()
    }

    #[test]
    fn each_failure_needs_more_good_answers_and_flapping_needs_two_minutes() {
        let recovery_after = |count: usize| {
            let failures: Vec<_> = (0..).step_by(10).take(count).collect();
            phases(&failures).into_iter().skip(10 * count - 9).position(|phase| phase == Phase::Calm)
        };
        assert_eq!([1, 2, 5, 6, 15].map(recovery_after), [15, 20, 50, 120, 120].map(Some));
    }

    #[test]
    fn few_long_failures_need_two_minutes_and_a_single_one_does_not() {
        let recovery_with_answers_at = |answers: &[u64]| {
            let failures: Vec<_> = (0..200).filter(|second| !answers.contains(second)).collect();
            phases(&failures).into_iter().skip(200).position(|phase| phase == Phase::Calm)
        };
        assert_eq!([recovery_with_answers_at(&[]), recovery_with_answers_at(&[90])], [Some(10), Some(120)]);
    }

    #[test]
    fn failure_after_a_good_stretch_keeps_the_node_suspect_and_begins_a_new_breach() {
        let phases = phases(&[0, 10, 20, 45]);
        assert!(!phases[..85].contains(&Phase::Calm));
        assert_eq!(phases[45], Phase::Breaching { since: Mono(45_000), frozen: 0 });
    }
}
