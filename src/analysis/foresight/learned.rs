//! What is learned about the pods of one policy, and what follows from it now.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::{
    policy::Limit,
    signal::{Arrival, Signal, Wall},
};
use serde::{Deserialize, Serialize};

use super::{
    Anomaly, Forecaster, Goal, Replicas, has_default_goal,
    numbers::{HOUR, float, rounded},
};

/// A node that is fewer blocks behind needs no forecast.
const BEHIND: f64 = 100.0;

/// A target at one moment.
pub trait Target {
    fn name(&self) -> &str;
    fn uid(&self) -> &str;
    fn value(&self, signal: Signal) -> Option<f64>;
    /// The name and balance (millionths) of each wallet, if it has several.
    fn wallets(&self) -> &[(String, i64)];
    /// Whether it is healthy, and neither starts nor catches up.
    fn is_settled(&self, at: i64) -> bool;
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Learned {
    /// By name, so that the replacement of a pod in a `StatefulSet` continues its series. Each of several wallets has an
    /// entry `POD/WALLET`.
    pub(super) pods: BTreeMap<String, Pod>,
    pub signals: BTreeMap<Signal, Replicas>,
    #[serde(skip)]
    pub sampled_at: i64,
    #[serde(skip)]
    pub findings: Findings,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Pod {
    pub uid: String,
    pub seen_at: i64,
    pub series: Vec<Series>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Series {
    /// The signal and limit that its history belongs to.
    pub of: (Signal, Limit),
    pub forecaster: Forecaster,
    /// The last forecast, and when it was made.
    pub last: Option<(Arrival, i64)>,
    pub urgent: bool,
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
    /// When it was last seen to go on.
    seen_at: i64,
}

impl Unusual {
    pub fn sentence(&self) -> String {
        let Anomaly { value, expected, .. } = self.anomaly;
        format!("{} was {} instead of about {}", self.signal.name(), rounded(value), rounded(expected))
    }

    pub fn alerts(&self) -> bool {
        self.anomaly.alerts(self.signal)
    }
}

impl Learned {
    /// Also for an unhealthy target: that is when its allowance of missed blocks runs out.
    pub fn forecast(&mut self, targets: &[impl Target], goals: &[Goal], at: i64) {
        let mut forecasts = Vec::new();
        for target in targets {
            let pod = self.visit(target.name().to_owned(), target.uid(), goals, at);
            let (of_wallets, of_pod): (Vec<_>, Vec<_>) = goals
                .iter()
                .partition(|goal| goal.signal == Signal::WalletBalance && !target.wallets().is_empty());
            let forecast = |goal: &Goal| pod.forecast(target.name(), goal, at, target.value(goal.signal));
            forecasts.extend(of_pod.into_iter().filter_map(forecast));
            forecasts
                .extend(of_wallets.into_iter().filter_map(|goal| self.forecast_wallets(target, goals, goal, at)));
        }
        forecasts.sort_by_key(|forecast| forecast.arrival.expected);
        self.findings.forecasts = forecasts;
        self.findings.anomalies.retain(|unusual| at - unusual.seen_at < HOUR);
        self.pods.retain(|_, pod| at - pod.seen_at < HOUR);
    }

    /// The wallet that is empty first. Balances in different coins cannot be compared, but their times can.
    fn forecast_wallets(
        &mut self,
        target: &impl Target,
        goals: &[Goal],
        goal: &Goal,
        at: i64,
    ) -> Option<Forecast> {
        let is_known = target.value(goal.signal).is_some();
        let forecasts = target.wallets().iter().filter_map(|(wallet, balance)| {
            let entry = self.visit(format!("{}/{wallet}", target.name()), target.uid(), goals, at);
            let mut forecast = entry.forecast(target.name(), goal, at, is_known.then(|| float(*balance) / 1e6))?;
            forecast.goal.event = format!("{} ({wallet})", goal.event);
            Some(forecast)
        });
        forecasts.min_by_key(|forecast| (!forecast.urgent, forecast.arrival.expected))
    }

    fn visit(&mut self, name: String, uid: &str, goals: &[Goal], at: i64) -> &mut Pod {
        let pod = self.pods.entry(name).or_default();
        let replaced = pod.uid != uid;
        uid.clone_into(&mut pod.uid);
        pod.seen_at = at;
        // The memory of a former pod says nothing about its replacement, which a rule would restart again.
        pod.series.retain(|series| {
            goals.iter().any(|goal| (goal.signal, goal.limit) == series.of)
                && (!replaced || has_default_goal(series.of.0))
        });
        pod
    }

    pub fn detect(&mut self, targets: &[impl Target], signals: &BTreeSet<Signal>, at: i64) {
        self.signals.retain(|signal, _| signals.contains(signal));
        let settled: Vec<_> = targets.iter().filter(|target| target.is_settled(at)).collect();
        for &signal in signals {
            let values: Vec<_> =
                settled.iter().filter_map(|target| Some((target.name(), target.value(signal)?))).collect();
            let replicas = self.signals.entry(signal).or_default();
            replicas.retain(|pod| self.pods.contains_key(pod));
            for (index, anomaly) in replicas.observe(at, &values) {
                let pod = values[index].0.to_owned();
                self.findings.list(Unusual { pod, signal, anomaly, at: Wall(at), seen_at: at });
            }
        }
    }
}

impl Findings {
    /// One entry for each series. One that alerts keeps its words, so that its alert is sent once.
    fn list(&mut self, new: Unusual) {
        match self.anomalies.iter_mut().find(|known| (&known.pod, known.signal) == (&new.pod, new.signal)) {
            Some(known) if known.alerts() || !(new.alerts() || new.anomaly.is_new) => known.seen_at = new.seen_at,
            Some(known) => *known = new,
            None => self.anomalies.push(new),
        }
    }
}

impl Pod {
    fn forecast(&mut self, name: &str, goal: &Goal, at: i64, value: Option<f64>) -> Option<Forecast> {
        let of = (goal.signal, goal.limit);
        if !goal.alerts && value.is_some_and(|lag| lag < BEHIND) {
            self.series.retain(|series| series.of != of);
            return None;
        }
        if value.is_some() && self.series.iter().all(|series| series.of != of) {
            self.series.push(Series { of, forecaster: Forecaster::default(), last: None, urgent: false });
        }
        let series = self.series.iter_mut().find(|series| series.of == of)?;
        let (arrival, made_at) = series.update(goal, at, value)?;
        let (pod, goal) = (name.to_owned(), goal.clone());
        Some(Forecast { pod, goal, arrival, made_at: Wall(made_at), urgent: series.urgent })
    }
}

impl Series {
    fn update(&mut self, goal: &Goal, at: i64, value: Option<f64>) -> Option<(Arrival, i64)> {
        let fresh = value.and_then(|value| self.forecaster.observe(goal, at, value));
        // A missing sample or a briefly wider range must not end an alert.
        let goes_on = self.urgent && value.is_some() && self.forecaster.approaches();
        let steps = if goes_on { 240 } else { 10 };
        let recent = self.last.filter(|(_, made_at)| (0..steps * goal.step()).contains(&(at - made_at)));
        self.last = fresh.map(|arrival| (arrival, at)).or(recent);
        let within = match (self.urgent, goes_on) {
            (false, _) => goal.limit.within,
            (true, false) => goal.limit.clears_beyond(),
            // A pause between two bursts.
            (true, true) => 3 * goal.limit.within,
        };
        self.urgent = goal.alerts && self.last.is_some_and(|(arrival, _)| arrival.expected <= within);
        self.last
    }
}
