//! What is learned about the fleet, and what follows from it now.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::{
    fleet::{Fleet, Key, NetworkSnapshot, TargetKey, Watched},
    health::HealthState,
    policy::{Condition, Policy},
    signal::{Arrival, Now, Signal, Wall},
};
use mainstay_resources::policy::Anomalies;
use serde::{Deserialize, Serialize};

use super::{
    Anomaly, Forecaster, Goal, Replicas, has_default_goal,
    numbers::{HOUR, float, rounded},
};

/// The first byte of a saved policy. Every change of a serialized type needs a new one, and a migration.
const FORMAT: u8 = 1;
/// The longest interval between two samples (milliseconds).
const EVERY: i64 = 30_000;
/// A node that is fewer blocks behind needs no forecast.
const BEHIND: f64 = 100.0;
/// Standard signals that are searched for anomalies, unless a rule has a threshold for them.
const GAUGES: [Signal; 6] = [
    Signal::RpcLatency,
    Signal::Peers,
    Signal::Mempool,
    Signal::MemoryUsedRatio,
    Signal::RelayBacklog,
    Signal::FeedAge,
];

#[derive(Debug, Default)]
pub struct Foresight {
    policies: BTreeMap<Key, Learned>,
    /// By network: the height of the upgrade, and when it is reached.
    upgrades: BTreeMap<String, (u64, Forecaster, Option<Forecast>)>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Learned {
    /// By name, so that the replacement of a pod in a `StatefulSet` continues its series.
    pods: BTreeMap<String, Pod>,
    signals: BTreeMap<Signal, Replicas>,
    #[serde(skip)]
    sampled_at: i64,
    #[serde(skip)]
    findings: Findings,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Pod {
    uid: String,
    seen_at: i64,
    series: Vec<Series>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Series {
    /// The signal and limit that its history belongs to.
    of: (Signal, mainstay_core::policy::Limit),
    forecaster: Forecaster,
    /// The last forecast, and when it was made.
    last: Option<(Arrival, i64)>,
    urgent: bool,
}

/// The forecasts of a policy, soonest first, and its anomalies of the last hour.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    pub forecasts: Vec<Forecast>,
    pub anomalies: Vec<Unusual>,
}

#[derive(Clone, Debug)]
pub struct Forecast {
    pub pod: String,
    pub goal: Goal,
    /// From `made_at` on.
    pub arrival: Arrival,
    pub made_at: Wall,
    /// Whether it is a failure within the time of warning.
    pub urgent: bool,
}

#[derive(Clone, Debug)]
pub struct Unusual {
    pub pod: String,
    pub signal: Signal,
    pub anomaly: Anomaly,
    pub at: Wall,
}

impl Unusual {
    pub fn sentence(&self) -> String {
        let Anomaly { value, expected, .. } = self.anomaly;
        format!("{} was {} instead of about {}", self.signal.name(), rounded(value), rounded(expected))
    }
}

impl Foresight {
    /// Samples the targets of a policy if that is due, and passes the forecasts to its rules. Returns whether there is or
    /// was something to report.
    pub fn observe(&mut self, fleet: &mut Fleet, policy: &Policy, now: Now) -> bool {
        let key = Key::of(policy);
        let (learned, at) = (self.policies.entry(key.clone()).or_default(), now.wall.0);
        let before = std::mem::replace(&mut learned.sampled_at, at);
        let is_due = |every: i64| at / every != before / every;
        if !is_due(Goal::steps_of_rules(policy).fold(EVERY, i64::min)) && !is_due(Replicas::EVERY) {
            return false;
        }
        let goals = Goal::of(policy);
        let reported = learned.findings.forecasts.len() + learned.findings.anomalies.len();
        let targets: Vec<_> = fleet.watched(&key, now.mono).collect();
        learned.findings.forecasts.clear();
        let arrivals: Vec<_> = targets
            .iter()
            .map(|target| {
                let forecasts = learned.forecast(target, &goals, at);
                // A rule may lead to a restart, and gets no forecast that the newest sample has not confirmed.
                let arrivals = forecasts
                    .iter()
                    .filter(|of| of.made_at == now.wall)
                    .map(|of| (of.goal.signal, of.goal.limit, of.arrival))
                    .collect::<Vec<_>>();
                learned.findings.forecasts.extend(forecasts);
                (TargetKey { policy: key.clone(), uid: target.pod.uid.clone() }, arrivals)
            })
            .collect();
        learned.findings.forecasts.sort_by_key(|forecast| forecast.arrival.expected);
        learned.findings.anomalies.retain(|unusual| at - unusual.at.0 < HOUR);
        learned.pods.retain(|_, pod| at - pod.seen_at < HOUR);
        let halted =
            || fleet.network(&policy.network, now.mono).is_some_and(|network| network.stalled_since.is_some());
        if is_due(Replicas::EVERY) && !halted() {
            learned.detect(policy, &targets, at);
        }
        drop(targets);
        for (target, arrivals) in arrivals {
            fleet.set_forecasts(&target, &arrivals);
        }
        reported + learned.findings.forecasts.len() + learned.findings.anomalies.len() > 0
    }

    /// Samples the distance of a network from its planned upgrade.
    pub fn observe_network(&mut self, network: &NetworkSnapshot, now: Wall) {
        let Some((upgrade, _)) = &network.upgrade else {
            self.upgrades.remove(&network.plan.name);
            return;
        };
        let (height, forecaster, forecast) = self.upgrades.entry(network.plan.name.clone()).or_default();
        if std::mem::replace(height, upgrade.height) != upgrade.height {
            *forecaster = Forecaster::default();
        }
        let goal = Goal::blocks("upgrade", format!("upgrade {} begins", upgrade.name));
        let head = network.head.filter(|_| network.stalled_since.is_none());
        let arrival =
            head.and_then(|head| forecaster.observe(&goal, now.0, float(height.saturating_sub(head.height))));
        *forecast =
            arrival.map(|arrival| Forecast { pod: String::new(), goal, arrival, made_at: now, urgent: false });
    }

    /// `None` before the first sample of this process.
    pub fn findings(&self, policy: &Key) -> Option<&Findings> {
        self.policies.get(policy).filter(|learned| learned.sampled_at != 0).map(|learned| &learned.findings)
    }

    pub fn upgrade(&self, network: &str) -> Option<&Forecast> {
        self.upgrades.get(network)?.2.as_ref()
    }

    pub fn retain(&mut self, exists: impl Fn(&Key) -> bool) {
        self.policies.retain(|key, _| exists(key));
    }

    pub fn save(&self, policy: &Key) -> Option<Vec<u8>> {
        postcard::to_extend(self.policies.get(policy)?, vec![FORMAT]).ok()
    }

    /// Returns whether it was readable.
    pub fn restore(&mut self, policy: Key, saved: &[u8]) -> bool {
        let learned = saved.strip_prefix(&[FORMAT]).and_then(|bytes| postcard::from_bytes(bytes).ok());
        learned.map(|learned| self.policies.insert(policy, learned)).is_some()
    }
}

impl Learned {
    /// Also for an unhealthy target: that is when its allowance of missed blocks runs out.
    fn forecast(&mut self, target: &Watched<'_>, goals: &[Goal], at: i64) -> Vec<Forecast> {
        let pod = self.pods.entry(target.pod.name.clone()).or_default();
        let replaced = pod.uid != target.pod.uid;
        pod.uid.clone_from(&target.pod.uid);
        pod.seen_at = at;
        // The memory of a former pod says nothing about its replacement, which a rule would restart again.
        pod.series.retain(|series| {
            goals.iter().any(|goal| (goal.signal, goal.limit) == series.of)
                && (!replaced || has_default_goal(series.of.0))
        });
        let forecasts = goals.iter().filter_map(|goal| {
            let (of, value) = ((goal.signal, goal.limit), value(target, goal.signal));
            if !goal.alerts && value.is_some_and(|lag| lag < BEHIND) {
                pod.series.retain(|series| series.of != of);
                return None;
            }
            if value.is_some() && pod.series.iter().all(|series| series.of != of) {
                pod.series.push(Series { of, forecaster: Forecaster::default(), last: None, urgent: false });
            }
            let series = pod.series.iter_mut().find(|series| series.of == of)?;
            let (arrival, made_at) = series.update(goal, at, value)?;
            Some(Forecast {
                pod: target.pod.name.clone(),
                goal: goal.clone(),
                arrival,
                made_at: Wall(made_at),
                urgent: series.urgent,
            })
        });
        forecasts.collect()
    }

    fn detect(&mut self, policy: &Policy, targets: &[Watched<'_>], at: i64) {
        let signals = searched(policy);
        self.signals.retain(|signal, _| signals.contains(signal));
        let is_normal = |target: &&Watched<'_>| {
            target.health().kind == HealthState::Healthy && target.read(Signal::Syncing).whole() != Some(1)
        };
        let normal: Vec<_> = targets.iter().filter(is_normal).collect();
        for signal in signals {
            let values: Vec<_> = normal
                .iter()
                .filter_map(|target| Some((target.pod.name.as_str(), value(target, signal)?)))
                .collect();
            let replicas = self.signals.entry(signal).or_default();
            replicas.retain(|pod| self.pods.contains_key(pod));
            for (index, anomaly) in replicas.observe(at, &values) {
                let pod = values[index].0.to_owned();
                self.findings.anomalies.retain(|known| (&known.pod, known.signal) != (&pod, signal));
                self.findings.anomalies.push(Unusual { pod, signal, anomaly, at: Wall(at) });
            }
        }
    }
}

impl Series {
    fn update(&mut self, goal: &Goal, at: i64, value: Option<f64>) -> Option<(Arrival, i64)> {
        let fresh = value.and_then(|value| self.forecaster.observe(goal, at, value));
        // A missing sample or a briefly wider range must not end an alert.
        let recent = self.last.filter(|(_, made_at)| (0..10 * goal.step()).contains(&(at - made_at)));
        self.last = fresh.map(|arrival| (arrival, at)).or(recent);
        let within = if self.urgent { goal.limit.clears_beyond() } else { goal.limit.within };
        self.urgent = goal.alerts && self.last.is_some_and(|(arrival, _)| arrival.expected <= within);
        self.last
    }
}

fn value(target: &Watched<'_>, signal: Signal) -> Option<f64> {
    target.micros(signal).map(|micros| float(micros) / 1e6)
}

fn searched(policy: &Policy) -> BTreeSet<Signal> {
    let has_threshold = |signal: &Signal| {
        policy.rules.iter().any(|rule| {
            rule.signal == *signal && matches!(rule.condition, Condition::Above(_) | Condition::Below(_))
        })
    };
    let is_gauge = |signal: &Signal| {
        GAUGES.contains(signal) || (matches!(signal, Signal::Custom(_)) && signal.name() != "custom/sync_progress")
    };
    let offered = policy.sources.iter().flat_map(|source| source.kind.signals());
    offered
        .filter(|signal| policy.anomalies != Anomalies::Disabled && is_gauge(signal) && !has_threshold(signal))
        .collect()
}
