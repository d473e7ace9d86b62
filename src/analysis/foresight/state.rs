//! Samples the fleet for forecasts and anomalies, and passes forecasts to the rules.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::{
    facts::NetworkSnapshot,
    fleet::{Fleet, TargetKey},
    health::HealthState,
    policy::{Condition, Key, Policy},
    signal::{Now, Signal, Wall},
    views::Watched,
};
use mainstay_resources::policy::Anomalies;

use super::{
    Findings, Forecast, Forecaster, Goal, Replicas,
    learned::{Learned, Target},
    numbers::float,
    stored,
};

/// The longest interval between two samples (milliseconds).
const EVERY: i64 = 30_000;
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
        learned.forecast(&targets, &goals, at);
        let mut by_pod = BTreeMap::<&str, Vec<_>>::new();
        // A rule may lead to a restart, and gets no forecast that the newest sample has not confirmed.
        for of in learned.findings.forecasts.iter().filter(|of| of.made_at == now.wall) {
            by_pod.entry(&of.pod).or_default().push((of.goal.signal, of.goal.limit, of.arrival));
        }
        let arrivals: Vec<_> = targets
            .iter()
            .map(|target| {
                let arrivals = by_pod.get(target.name()).cloned().unwrap_or_default();
                (TargetKey { policy: key.clone(), uid: target.pod.uid.clone() }, arrivals)
            })
            .collect();
        let halted = || fleet.network_of(policy, now.mono).is_some_and(|network| network.stalled_since.is_some());
        if is_due(Replicas::EVERY) && !halted() {
            learned.detect(&targets, &searched(policy), at);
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
        stored::write(self.policies.get(policy)?)
    }

    /// Returns whether it was readable.
    pub fn restore(&mut self, policy: Key, saved: &[u8]) -> bool {
        stored::read(saved).map(|learned| self.policies.insert(policy, learned)).is_some()
    }
}

impl Target for Watched<'_> {
    fn name(&self) -> &str {
        &self.pod.name
    }

    fn uid(&self) -> &str {
        &self.pod.uid
    }

    fn value(&self, signal: Signal) -> Option<f64> {
        self.micros(signal).map(|micros| float(micros) / 1e6)
    }

    fn wallets(&self) -> &[(String, i64)] {
        &self.values.balances
    }

    fn is_settled(&self, at: i64) -> bool {
        self.health.kind == HealthState::Healthy
            && self.read(Signal::Syncing).whole() != Some(1)
            && self.pod.running_since.is_none_or(|since| at - since.0 >= Replicas::STARTS_FOR)
    }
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
