//! Building blocks of presets.

use mainstay_resources::{
    HealthyShare, RestartMethod,
    policy::{Exporter, PortName, Severity},
};

use crate::{
    policy::{
        BudgetLimit, Condition, Escalation, Limits, RerouteStep, RestartStep, Rule, Source, SourceKind,
        StormLimit, Trigger,
    },
    signal::Signal,
};

pub(super) const SECOND: u64 = 1000;
pub(super) const MINUTE: u64 = 60 * SECOND;
pub(super) const HOUR: u64 = 60 * MINUTE;
/// Thresholds are in millionths.
pub(super) const ONE: i64 = 1_000_000;

/// A source at a port, polled every 5 s with a timeout of 2 s.
pub(super) fn source(name: &str, kind: SourceKind) -> Source {
    Source::new(name, kind, 5 * SECOND, 2 * SECOND)
}

pub(super) fn scrape(port: u16, path: &str, reads: Exporter) -> Source {
    let kind = SourceKind::Scrape {
        port: PortName::Number(port),
        path: path.into(),
        reads: Some(reads),
        picks: Vec::new(),
    };
    source("metrics", kind)
}

/// A critical rule that clears after 10 s.
pub(super) fn rule(name: &str, signal: Signal, condition: Condition, hold: u64) -> Rule {
    Rule {
        name: format!("preset/{name}"),
        signal,
        condition,
        trigger: Trigger::For(hold),
        clear_at: None,
        clear_for: 10 * SECOND,
        severity: Severity::Critical,
    }
}

/// Every preset has this rule.
pub(super) fn describe_silence() -> (Rule, &'static str) {
    let silent = rule("silent", Signal::Reachable, Condition::Below(ONE), 3 * MINUTE);
    (silent, "tenderduty and PANIC call a node down after 3 min")
}

impl Rule {
    /// Sets the number at which it clears.
    pub(super) fn clear(self, at: i64) -> Self {
        Self { clear_at: Some(at), ..self }
    }

    pub(super) fn warning(self) -> Self {
        Self { severity: Severity::Warning, ..self }
    }

    pub(super) fn quarantine(self) -> Self {
        Self { severity: Severity::Quarantine, ..self }
    }
}

/// For pods that share a Service with others.
pub(super) const REROUTE: RerouteStep = RerouteStep {
    after: Some(10 * SECOND),
    within: MINUTE,
    attempts: RerouteStep::UNLIMITED,
    stay: 30 * SECOND,
    quarantine_the_last: false,
    add_label: false,
};

/// How readily a preset restarts pods.
#[derive(Clone, Copy, Debug)]
pub(super) struct Restarts {
    pub method: RestartMethod,
    pub attempts: u32,
    pub cooldown: u64,
    pub hourly: u32,
    pub daily: u32,
    pub warm_up: u64,
    pub within: u64,
}

impl Restarts {
    /// For pods that can be restarted safely.
    pub const PLAIN: Self = Self {
        method: RestartMethod::Eviction,
        attempts: 2,
        cooldown: 15 * MINUTE,
        hourly: 3,
        daily: 6,
        warm_up: 5 * MINUTE,
        within: 10 * MINUTE,
    };
    /// For pods that sign. They are deleted instead of evicted: their disruption budget is often zero, and would block an
    /// eviction.
    pub const SIGNS: Self = Self {
        method: RestartMethod::Delete,
        attempts: 2,
        cooldown: 30 * MINUTE,
        hourly: 1,
        daily: 3,
        warm_up: 5 * MINUTE,
        within: 10 * MINUTE,
    };

    pub fn escalation(self) -> Escalation {
        let restart = RestartStep {
            grace_if_hung: None,
            method: self.method,
            within: self.within,
            attempts: self.attempts,
            only_if_helped: true,
            trial_if_all_stand: false,
            cooldown: self.cooldown,
            backoff_factor: 2,
            backoff_max: 4 * HOUR,
        };
        Escalation { restart: Some(restart), page: true, ..Escalation::default() }
    }

    pub fn limits(self) -> Limits {
        Limits {
            min_healthy: HealthyShare::Percent(51),
            max_concurrent: 1,
            new_incident_after: HOUR,
            progress_within: 20 * MINUTE,
            duties: None,
            quorum: None,
            budget: vec![
                BudgetLimit { actions: self.hourly, per: HOUR },
                BudgetLimit { actions: self.daily, per: 24 * HOUR },
            ],
            budget_per_target: Vec::new(),
            storm: Some(StormLimit { targets: 3, per: 10 * MINUTE, cooldown: 30 * MINUTE }),
            windows: Vec::new(),
            warm_up: self.warm_up,
            evidence_max_age: 30 * SECOND,
            pause: Vec::new(),
            approvals: 1,
        }
    }
}
