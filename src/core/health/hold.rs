//! How long a rule has been breached, and when it fires and clears: `for`, n of m samples, and recovery.

use crate::{
    policy::{Rule, Trigger},
    signal::Mono,
};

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
    window: Window,
    /// Whether it never fires, because the judge decides that.
    pub only_measures: bool,
    /// Since when, and for how many milliseconds, an earlier process saw the breach. The next reading continues or ends it.
    pub resumed: Option<Box<(Mono, u64)>>,
}

/// The last known samples, one bit each, newest lowest; set if the sample breached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Window {
    bits: u64,
    /// When the newest sample was observed.
    newest: Option<Mono>,
}

impl Hold {
    pub fn new(now: Mono) -> Self {
        Self {
            phase: Phase::Calm,
            rule_match: RuleMatch::Unknown,
            turned_at: now,
            run_since: now,
            window: Window::default(),
            only_measures: false,
            resumed: None,
        }
    }

    /// Since when every reading has breached; `None` if the newest does not.
    pub fn run_since(&self) -> Option<Mono> {
        (self.rule_match == RuleMatch::Breach).then_some(self.run_since)
    }

    /// Since when it has been breached, and for how many milliseconds of that time this was seen.
    pub fn find_breach(&self, now: Mono) -> Option<(Mono, u64)> {
        match self.phase {
            Phase::Calm => self.resumed.as_deref().copied(),
            Phase::Breaching { since, frozen } => Some((since, now.since(since).saturating_sub(frozen))),
            Phase::Firing { since } => (self.rule_match != RuleMatch::Clear).then_some((since, now.since(since))),
        }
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
        if reading == RuleMatch::Breach && self.rule_match != RuleMatch::Breach {
            self.run_since = began;
        }
        if let Some((since, lasted)) =
            self.resumed.take_if(|_| reading != RuleMatch::Unknown).map(|resumed| *resumed)
            && reading == RuleMatch::Breach
        {
            self.turn(reading, now);
            (self.phase, has_advanced) =
                (Phase::Breaching { since, frozen: began.since(since).saturating_sub(lasted) }, true);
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
                (Phase::Breaching { .. }, RuleMatch::Clear | RuleMatch::Between) => Phase::Calm,
                (Phase::Firing { .. }, RuleMatch::Clear) if now >= self.turned_at.plus(rule.clear_for) => {
                    Phase::Calm
                }
                (same, _) => same,
            };
            if self.phase == before {
                return has_advanced;
            }
            has_advanced = self.phase != Phase::Calm;
        }
    }

    /// The next instant at which `step` changes something while the reading stays the same.
    pub fn next(&self, rule: &Rule, stale_after: u64) -> Option<Mono> {
        match (self.phase, self.rule_match) {
            (Phase::Breaching { since, frozen }, RuleMatch::Breach) => match rule.trigger {
                Trigger::For(hold) if !self.only_measures => Some(since.plus(hold).plus(frozen)),
                Trigger::For(_) | Trigger::Samples { .. } => None,
            },
            (Phase::Calm, RuleMatch::Unknown) if self.window.bits == 0 => None,
            (_, RuleMatch::Unknown) => Some(self.turned_at.plus(stale_after)),
            (Phase::Firing { .. }, RuleMatch::Clear) => Some(self.turned_at.plus(rule.clear_for)),
            _ => None,
        }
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
