//! What is forecast.

use mainstay_core::{
    policy::{Condition, Limit, Policy, words},
    signal::Signal,
};

const HOUR: u64 = 3_600_000;
const ALL: i64 = 1_000_000;

#[derive(Clone, Debug, PartialEq)]
pub struct Goal {
    /// For metrics; the rule's name if it has one.
    pub name: String,
    pub signal: Signal,
    pub limit: Limit,
    /// Such as `the disk is full`.
    pub event: String,
    /// Whether the event is a failure.
    pub alerts: bool,
    /// A trend is extended by at most this multiple of the time for which it was observed.
    pub reach: f64,
}

/// Name, signal, limit, hours of warning and event of what runs out. It outlasts a pod.
const DEFAULTS: [(&str, Signal, i64, u64, &str); 4] = [
    ("disk", Signal::DiskUsedRatio, ALL, 48, "the disk is full"),
    ("wallet", Signal::WalletBalance, 0, 72, "the wallet is empty"),
    ("jail", Signal::MissedRatio, ALL, 24, "the validator is jailed"),
    ("client", Signal::ClientExpiry, 0, 48, "a light client expires"),
];

pub fn has_default_goal(signal: Signal) -> bool {
    DEFAULTS.iter().any(|(_, known, ..)| *known == signal)
}

impl Goal {
    pub fn default_for(signal: Signal) -> Option<Self> {
        let (name, _, reaches, hours, event) = DEFAULTS.into_iter().find(|(_, known, ..)| *known == signal)?;
        let limit = Limit { reaches, falling: reaches == 0, within: hours * HOUR };
        Some(Self { name: name.into(), signal, limit, event: event.into(), alerts: true, reach: 6.0 })
    }

    /// A number of blocks that falls to 0. Blocks come so steadily that a short observation is enough.
    pub(super) fn blocks(name: &str, event: String) -> Self {
        let limit = Limit { reaches: 0, falling: true, within: 24 * HOUR };
        Self { name: name.into(), signal: Signal::HeadLag, limit, event, alerts: false, reach: 500.0 }
    }

    /// Those of its rules, and the defaults for other signals.
    pub(super) fn of(policy: &Policy) -> Vec<Self> {
        let ruled = policy.rules.iter().filter_map(|rule| {
            let Condition::Forecast(limit) = rule.condition else { return None };
            let (name, event) = (format!("rule/{}", rule.name), words::describe_event(rule.signal, limit));
            Some(Self { name, signal: rule.signal, limit, event, alerts: true, reach: 6.0 })
        });
        let mut goals: Vec<_> = ruled.collect();
        let defaults = DEFAULTS.into_iter().filter_map(|(_, signal, ..)| Self::default_for(signal));
        for goal in defaults.chain([Self::blocks("sync", "the node has caught up".into())]) {
            if goals.iter().all(|ruled| ruled.signal != goal.signal) {
                goals.push(goal);
            }
        }
        goals
    }

    /// Whether a rise may be undone as a matter of routine. An earlier run of missed blocks does not excuse the next.
    pub(super) fn may_swing(&self) -> bool {
        self.alerts && !matches!(self.signal, Signal::MissedRatio | Signal::MissedBlocks | Signal::HeadLag)
    }

    pub(super) fn step(&self) -> i64 {
        step(self.limit)
    }

    /// The steps of the goals that rules set. No default has a finer one than half a minute.
    pub(super) fn steps_of_rules(policy: &Policy) -> impl Iterator<Item = i64> {
        policy.rules.iter().filter_map(|rule| match rule.condition {
            Condition::Forecast(limit) => Some(step(limit)),
            _ => None,
        })
    }
}

/// The finest resolution (milliseconds): half a minute for a day of warning.
fn step(limit: Limit) -> i64 {
    (limit.within / 2880).clamp(1_000, 120_000).cast_signed()
}
