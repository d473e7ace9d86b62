use std::f64::consts::TAU;

use fastrand::Rng;
use mainstay_core::{
    fleet::{Fleet, TargetKey, testing},
    health::{HealthState, TargetHealth},
    pod::PodView,
    policy::{Key, Policy, words},
    signal::{Arrival, Mono, Now, Poll, Server, Signal, Value, Wall},
};
use mainstay_resources::Family;
use serde_json::json;

use super::{
    numbers::{HOUR, hours, whole},
    *,
};

const MINUTE: i64 = 60_000;

/// The replicas with an alert, when some of five are multiplied by ten on the fourth day.
fn alerted(surging: &[&str]) -> Vec<usize> {
    let (mut replicas, mut random) = (Replicas::default(), Rng::with_seed(1));
    let alerts = (0..5_000).flat_map(|minute| {
        let factor = |name| if minute > 4_900 && surging.contains(&name) { 10.0 } else { 1.0 };
        replicas.observe(
            minute * MINUTE,
            &["a", "b", "c", "d", "e"].map(|name| (name, (10.0 + random.f64()) * factor(name))),
        )
    });
    let mut alerted: Vec<_> = alerts.map(|(index, _)| index).collect();
    alerted.dedup();
    alerted
}

#[test]
fn only_a_replica_apart_from_the_others_is_anomalous() {
    assert_eq!(alerted(&["b"]), [1]);
    assert_eq!(alerted(&["a", "b", "c", "d"]), [4]);
    assert_eq!(alerted(&["a", "b", "c", "d", "e"]), [0; 0]);
}

#[test]
fn usual_value_at_an_unusual_hour_is_anomalous() {
    let (mut detector, mut random) = (Detector::default(), Rng::with_seed(1));
    let value = |hour: i64| if hour % 24 >= 12 && hour < 200 { 80.0 } else { 20.0 };
    let first = (0..240)
        .find(|hour| detector.observe(&Tuning::CHOSEN, hour * HOUR, value(*hour) + random.f64()).is_some());
    assert_eq!(first, Some(204));
}

fn forecast(signal: Signal, until: i64, value: impl Fn(f64) -> f64) -> Option<Arrival> {
    let (goal, mut forecaster, mut last) = (Goal::default_for(signal).unwrap(), Forecaster::default(), None);
    for at in (0..=until * HOUR).step_by(600_000) {
        last = forecaster.observe(&goal, at, value(hours(at)));
    }
    last
}

#[track_caller]
fn contains(arrival: Option<Arrival>, hours: u64) {
    let arrival = arrival.expect("a forecast");
    assert!((arrival.earliest..=arrival.latest).contains(&(hours * 3_600_000)), "{arrival}");
}

#[test]
fn forecast_continues_from_the_last_top_up() {
    let balance = |hour: f64| 220.0 - hour + if hour > 199.9 { 100.0 } else { 0.0 };
    contains(forecast(Signal::WalletBalance, 190, balance), 30);
    contains(forecast(Signal::WalletBalance, 200, balance), 120);
    contains(forecast(Signal::WalletBalance, 210, balance), 110);
}

#[test]
fn one_late_top_up_does_not_silence_the_next_warning() {
    let balance = |hour: f64| 205.0 - hour + if hour > 199.9 { 100.0 } else { 0.0 };
    contains(forecast(Signal::WalletBalance, 282, balance), 23);
}

#[test]
fn pruning_that_stops_is_announced() {
    let used = |hour: f64| 0.55 + if hour < 140.0 { hour % 7.0 } else { hour - 140.0 } / 70.0;
    assert_eq!(forecast(Signal::DiskUsedRatio, 139, used), None);
    assert!(
        forecast(Signal::DiskUsedRatio, 151, used).is_some_and(|of| (20..22).contains(&(of.expected / 3_600_000)))
    );
}

/// The hours between `from` and `to` without a forecast within the time of warning.
fn count_unwarned_hours(signal: Signal, (from, to): (i64, i64), value: impl Fn(f64) -> f64) -> usize {
    let (goal, mut forecaster) = (Goal::default_for(signal).unwrap(), Forecaster::default());
    let forecasts =
        (0..to * HOUR).step_by(300_000).map(|at| (at, forecaster.observe(&goal, at, value(hours(at)))));
    let late = forecasts.filter(|(at, _)| *at >= from * HOUR && at % HOUR == 0);
    late.filter(|(_, arrival)| arrival.is_none_or(|of| of.expected > goal.limit.within)).count()
}

#[test]
fn rare_steps_and_rising_peaks_are_announced_throughout_the_last_day() {
    let steps = |hour: f64| (hour / 72.0).floor();
    assert_eq!(count_unwarned_hours(Signal::WalletBalance, (552, 576), |hour| 100.0 - 13.0 * steps(hour)), 0);
    assert_eq!(count_unwarned_hours(Signal::DiskUsedRatio, (480, 504), |hour| 0.4 + 0.09 * steps(hour)), 0);
    let weekly =
        |hour: f64| 0.55 + hour / 2_400.0 + if (100.0..104.0).contains(&(hour % 168.0)) { 0.22 } else { 0.0 };
    assert_eq!(count_unwarned_hours(Signal::DiskUsedRatio, (580, 604), weekly), 0);
    let leak = |hour: f64| 0.5 + hour % 6.0 / 60.0 + 0.008 * (hour - 480.0).max(0.0);
    assert_eq!(count_unwarned_hours(Signal::DiskUsedRatio, (508, 532), leak), 0);
}

#[test]
fn earlier_spikes_do_not_hide_a_lasting_fault() {
    let (mut replicas, mut random) = (Replicas::default(), Rng::with_seed(1));
    let mut alerts = (0..12_000).filter(|minute| {
        let factor = if *minute > 11_000 {
            10.0
        } else if minute % 477 == 0 {
            40.0
        } else {
            1.0
        };
        let anomalies = replicas.observe(minute * MINUTE, &[("a", factor * (0.04 + 0.02 * random.f64()))]);
        anomalies.iter().any(|(_, anomaly)| anomaly.alerts(Signal::RpcLatency))
    });
    let first = alerts.next();
    assert!(matches!(first, Some(11_010..11_030)), "{first:?}");
}

#[test]
fn daily_rise_is_not_extended() {
    let used = |hour: f64| 0.8 + 0.1 * (TAU * hour / 24.0).sin();
    assert_eq!(forecast(Signal::DiskUsedRatio, 146, used), None);
}

#[test]
fn erratic_series_has_no_forecast() {
    assert_eq!(forecast(Signal::DiskUsedRatio, 10, |hour| 0.6 + hour / 100.0 + (hour * 2.0).sin() / 5.0), None);
}

/// One pod with a rule on a forecast of its memory, and a queue without a rule.
struct Rig {
    fleet: Fleet,
    foresight: Foresight,
    policy: Policy,
    uid: &'static str,
    minute: i64,
}

fn key() -> Key {
    Key { namespace: "n".into(), name: "p".into() }
}

impl Rig {
    fn new() -> Self {
        let signals = ["memory_used_ratio", "mempool"].map(|signal| json!({"signal": signal, "pointer": "/x"}));
        let spec = json!({
            "telemetry": [{"name": "s", "httpJson": {"port": 1, "path": "/"}, "signals": signals}],
            "rules": [{"name": "leak", "signal": "memory_used_ratio", "forecast": {"reaches": "95%", "within": "1h"}}],
        });
        let policy = testing::policy("p", Family::Other, &spec);
        Self { fleet: Fleet::default(), foresight: Foresight::default(), policy, uid: "first", minute: 1_000 }
    }

    fn poll(&mut self, memory: f64, queue: u64) -> TargetHealth {
        self.minute += 1;
        let at = self.minute * MINUTE;
        let mono = Mono(at.unsigned_abs());
        let pod = PodView { uid: self.uid.into(), ready: true, ..PodView::clone(&testing::pod("n", "pod", "x")) };
        self.fleet.sync(
            vec![testing::network("net", "Other", &["n"])],
            vec![self.policy.clone()],
            &[pod.into()],
            mono,
            mono,
        );
        let values = vec![
            (Signal::Reachable, Ok(Value::Whole(1))),
            (Signal::MemoryUsedRatio, Ok(Value::Micros(whole(memory * 1e6)))),
            (Signal::Mempool, Ok(Value::Whole(queue))),
        ];
        let poll = Poll { asked_at: mono, observed_at: mono, values, ..Poll::default() };
        self.fleet.file(&TargetKey { policy: key(), uid: self.uid.into() }, "s", &poll, mono);
        self.foresight.observe(&mut self.fleet, &self.policy, Now { mono, wall: Wall(at), server: Server(at) });
        self.fleet.tick(mono);
        self.fleet.watched(&key(), mono).next().unwrap().health.clone()
    }

    fn warm() -> Self {
        let mut rig = Self::new();
        for _ in 0..100 {
            rig.poll(0.2, 5);
        }
        rig
    }

    fn anomalies(&self) -> Vec<String> {
        let anomalies = self.foresight.findings(&key()).unwrap().anomalies.iter();
        anomalies.filter(|of| of.signal == Signal::Mempool).map(Unusual::sentence).collect()
    }
}

#[test]
fn rule_fires_ahead_of_the_limit_and_not_for_the_replacement() {
    let mut rig = Rig::new();
    let mut polls = (0..150).map(|minute| (minute, rig.poll(0.2 + f64::from(minute) / 200.0, 5)));
    let (minute, health) = polls.find(|(_, health)| health.kind != HealthState::Healthy).unwrap();
    assert!((88..=94).contains(&minute) && health.kind == HealthState::Unhealthy, "{minute}: {health:?}");
    assert!(health.findings[0].evidence.starts_with("it uses 95 % of its memory in "), "{health:?}");
    rig.uid = "second";
    assert_eq!(rig.poll(0.67, 5).kind, HealthState::Healthy);
}

#[test]
fn anomaly_changes_no_health() {
    let mut rig = Rig::warm();
    let health = rig.poll(0.2, 500);
    assert_eq!((health.kind, health.findings.len()), (HealthState::Healthy, 0));
    assert_eq!(rig.anomalies(), ["mempool was 500 instead of about 5"]);
}

#[test]
fn nothing_is_learned_from_an_unhealthy_target() {
    let mut rig = Rig::warm();
    rig.poll(0.99, 5);
    assert!((0..600).all(|_| rig.poll(0.99, 500).kind == HealthState::Unhealthy && rig.anomalies().is_empty()));
    rig.poll(0.2, 5);
    rig.poll(0.2, 500);
    assert_eq!(rig.anomalies().len(), 1);
}

#[test]
fn state_of_this_and_former_builds_survives_a_restart() {
    let saved = Rig::warm().foresight.save(&key()).unwrap();
    for saved in [saved, include_bytes!("../../../tests/kept/unreleased/learned-1.bin").to_vec()] {
        let mut rig = Rig { minute: 1_100, ..Rig::new() };
        assert!(!rig.foresight.restore(key(), &saved[..saved.len() / 2]));
        assert!(rig.foresight.restore(key(), &saved));
        rig.poll(0.2, 500);
        assert_eq!(rig.anomalies().len(), 1);
    }
}

#[test]
fn migration_keeps_every_history_and_what_the_detector_still_uses() {
    let learned = stored::read(include_bytes!("../../../tests/kept/unreleased/learned-1.bin")).unwrap();
    let now = stored::read(&Rig::warm().foresight.save(&key()).unwrap()).unwrap();
    let histories = |of: &learned::Learned| {
        let history = &of.pods["pod"].series[0].forecaster.0;
        (history.hourly.clone(), history.hour, history.partial, history.recent.clone())
    };
    assert_eq!(histories(&learned), histories(&now));
    let detector = |of: &learned::Learned| Detector {
        jumps: jumps::Jumps::default(),
        ..of.signals[&Signal::Mempool].0["pod"].detector.clone()
    };
    assert_eq!(detector(&learned), detector(&now));
}

#[test]
fn proposed_hold_outlasts_daily_spikes() {
    let series = (0..4_320).map(|minute| (minute * MINUTE, if minute % 1_440 < 4 { 900.0 } else { 100.0 }));
    let lesson = learn::learn(Signal::Mempool, &[series.collect()]).unwrap();
    let shown = |(rule, alerts): &(_, usize)| format!("{}: {alerts}", words::breach(rule));
    assert_eq!(shown(&lesson.candidates[0]), "mempool above 105 for 2m: 3");
    assert_eq!(shown(&lesson.proposal.unwrap()), "mempool above 105 for 6m: 0");
}

#[test]
fn long_incident_is_not_learned_as_normal() {
    let peers = |minute| if (5_000..5_300).contains(&minute) { 0.0 } else { 40.0 };
    let series = (0..20_160).step_by(5).map(|minute| (minute * MINUTE, peers(minute)));
    let (rule, alerts) = learn::learn(Signal::Peers, &[series.collect()]).unwrap().proposal.unwrap();
    assert_eq!((words::breach(&rule).as_str(), alerts), ("peers below 38 for 10m", 1));
}

#[test]
fn noisy_series_keeps_its_forecast_up_to_the_limit() {
    let (goal, mut forecaster) = (Goal::default_for(Signal::MissedRatio).unwrap(), Forecaster::default());
    let mut random = Rng::with_seed(1);
    for minute in 0..3_000 {
        let value = 0.5 + (hours(minute * MINUTE) + random.f64() - random.f64()) / 100.0;
        let arrival = forecaster.observe(&goal, minute * MINUTE, value);
        assert!(minute < 1_600 || arrival.is_some(), "no forecast in minute {minute}");
    }
}
