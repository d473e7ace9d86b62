//! Seeded fleets of five nodes for 30 days from their first minute, with the default forecasts and anomaly detection.
//! `RUNS` is the number of fleets.

#![allow(clippy::unwrap_used)]

use std::{
    collections::{BTreeMap, BTreeSet},
    f64::consts::TAU,
};

use fastrand::Rng;
use mainstay_analysis::foresight::{Findings, Goal, Learned, Replicas, Target, float, whole};
use mainstay_core::signal::Signal;

const MINUTE: i64 = 60_000;
const MONTH: i64 = 30 * 1_440;
const GAUGES: [Signal; 4] = [Signal::RpcLatency, Signal::Peers, Signal::Mempool, Signal::MemoryUsedRatio];

/// The value in each minute, asked in order.
type Course = Box<dyn FnMut(i64) -> f64>;

#[derive(Default)]
struct Node {
    name: String,
    started_at: i64,
    values: BTreeMap<Signal, f64>,
    wallets: Vec<(String, i64)>,
}

impl Target for Node {
    fn name(&self) -> &str {
        &self.name
    }

    fn uid(&self) -> &str {
        &self.name
    }

    fn value(&self, signal: Signal) -> Option<f64> {
        self.values.get(&signal).copied()
    }

    fn wallets(&self) -> &[(String, i64)] {
        &self.wallets
    }

    fn is_settled(&self, at: i64) -> bool {
        at - self.started_at >= Replicas::STARTS_FOR
    }
}

fn between(random: &mut Rng, low: f64, high: f64) -> f64 {
    low + (high - low) * random.f64()
}

/// Each order of magnitude is as likely.
fn spread(random: &mut Rng, low: f64, high: f64) -> f64 {
    between(random, low.ln(), high.ln()).exp()
}

fn gaussian(random: &mut Rng) -> f64 {
    (-2.0 * (1.0 - random.f64()).ln()).sqrt() * (TAU * random.f64()).cos()
}

fn seeds(default: u64) -> std::ops::Range<u64> {
    0..std::env::var("RUNS").map_or(default, |runs| runs.parse().expect("a number of runs"))
}

/// Slow growth, and by `kind`: prunings, a nightly snapshot, both, or a daily cycle with two large temporary files.
fn disk(random: &mut Rng, kind: usize) -> Course {
    let mut random = random.fork();
    let (base, daily) = (between(&mut random, 0.25, 0.6), between(&mut random, 0.0, 0.003));
    let (tooth, period) = (between(&mut random, 0.03, 0.12), spread(&mut random, 2.0, 72.0));
    let (snapshot, night) = (between(&mut random, 0.05, 0.17), between(&mut random, 0.0, 24.0));
    let (written_in, kept_for) = (spread(&mut random, 0.1, 2.0), between(&mut random, 0.3, 3.0));
    let files = [(); 2].map(|()| between(&mut random, 0.0, 720.0));
    Box::new(move |minute| {
        let hour = float(minute) / 60.0;
        let file = |since: f64| {
            if (0.0..written_in + kept_for).contains(&since) { (since / written_in).min(1.0) } else { 0.0 }
        };
        let (teeth, nightly) = (tooth * (hour / period + night).fract(), snapshot * file((hour + night) % 24.0));
        let swing = match kind % 4 {
            0 => teeth,
            1 => nightly,
            2 => teeth / 2.0 + nightly,
            _ => 0.01 * (TAU * hour / 24.0).sin() + files.map(|at| 0.06 * file(hour - at)).iter().sum::<f64>(),
        };
        base + daily * hour / 24.0 + swing + 0.0003 * gaussian(&mut random)
    })
}

/// 100 coins, of which so many are spent a day, in so many payments of any size.
fn payments(random: &mut Rng, daily: f64, count: f64) -> impl FnMut() -> f64 + use<> {
    let mut random = random.fork();
    move || if random.f64() < count / 1_440.0 { -(1.0 - random.f64()).ln() * daily / count } else { 0.0 }
}

/// It is refilled every 6 hours to 10 days: when it is low, or on a schedule. That leaves more, or the wallet would run empty
/// on a busy day.
fn refilled_wallet(random: &mut Rng) -> Course {
    let is_scheduled = random.bool();
    let (low, days) = (between(random, if is_scheduled { 50.0 } else { 25.0 }, 70.0), spread(random, 0.25, 10.0));
    let count = spread(random, 40.0, 1_000.0) / days.min(1.0);
    let mut pay = payments(random, (100.0 - low) / days, count);
    let mut balance = between(random, low, 100.0);
    let period = whole(days * 1_440.0);
    let phase = whole((100.0 - balance) / (100.0 - low) * float(period));
    Box::new(move |minute| {
        let is_due = if is_scheduled { (minute + phase) % period == 0 } else { balance < low };
        balance = if is_due { 100.0 } else { balance - pay() };
        balance
    })
}

/// A daily cycle, noise, spikes of one or two samples, and a lasting change for the better.
fn gauge(random: &mut Rng, signal: Signal, may_improve: bool) -> Course {
    let mut random = random.fork();
    let (level, cycle, noise, spike, better) = match signal {
        Signal::RpcLatency => (0.02, 0.2, 0.25, 30.0, 0.5),
        Signal::Peers => (40.0, 0.05, 0.05, 0.3, 1.6),
        Signal::Mempool => (200.0, 0.5, 0.3, 10.0, 0.4),
        _ => (0.47, 0.02, 0.01, 1.3, 0.7),
    };
    let (own, improves_at) = (between(&mut random, 0.9, 1.1), random.i64(0..3 * MONTH));
    let (mut drift, mut spike_until) = (0.0, 0);
    Box::new(move |minute| {
        drift = 0.98 * drift + 0.15 * gaussian(&mut random);
        if random.f64() < 1.0 / 3_000.0 {
            spike_until = minute + random.i64(1..=2);
        }
        let factor = if minute < spike_until { spike } else { 1.0 }
            * if may_improve && minute > improves_at { better } else { 1.0 };
        let shape = 1.0 + cycle * (TAU * float(minute) / 1_440.0).sin();
        level * own * shape * factor * (noise * (drift + gaussian(&mut random)) / 1.25).exp()
    })
}

/// A node that has started so many minutes ago is slow, and has few peers and little memory.
fn after_start(signal: Signal, minutes: f64) -> f64 {
    match signal {
        Signal::RpcLatency => 1.0 + 5.0 * (-minutes / 5.0).exp(),
        Signal::MemoryUsedRatio => 1.0 - 0.4 * (-minutes / 240.0).exp(),
        Signal::Peers | Signal::Mempool => 1.0 - (-minutes / 8.0).exp(),
        _ => 1.0,
    }
}

/// The minute and the subject of each notice. Each node restarts about once a week.
fn notices(random: &mut Rng, mut courses: Vec<Vec<(Signal, Course)>>, minutes: i64) -> Vec<(i64, String)> {
    let goals = [Signal::DiskUsedRatio, Signal::WalletBalance].map(|signal| Goal::default_for(signal).unwrap());
    let node = |index| Node { name: format!("node-{index}"), ..Node::default() };
    let mut nodes: Vec<_> = (0..courses.len()).map(node).collect();
    let (mut learned, mut before, mut notices) = (Learned::default(), BTreeSet::new(), Vec::new());
    let (begin, gauges) = (1_790_000_000_000 + random.i64(0..1_440) * MINUTE, GAUGES.into());
    for minute in 0..minutes {
        let at = begin + minute * MINUTE;
        for (node, courses) in nodes.iter_mut().zip(&mut courses) {
            if random.f64() < 1.0 / 10_000.0 {
                node.started_at = at;
            }
            for (signal, course) in courses {
                node.values.insert(
                    *signal,
                    course(minute) * after_start(*signal, float((at - node.started_at) / MINUTE)),
                );
            }
        }
        learned.forecast(&nodes, &goals, at);
        learned.detect(&nodes, &gauges, at);
        let now = subjects(&learned.findings);
        notices.extend(now.difference(&before).map(|subject| (minute, subject.clone())));
        before = now;
    }
    notices
}

fn subjects(findings: &Findings) -> BTreeSet<String> {
    let urgent = findings.forecasts.iter().filter(|of| of.urgent).map(|of| format!("{} {}", of.pod, of.goal.name));
    let lasting = findings.anomalies.iter().filter(|of| of.alerts());
    urgent.chain(lasting.map(|of| format!("{} {}", of.pod, of.signal.name()))).collect()
}

fn gauges(random: &mut Rng) -> Vec<(Signal, Course)> {
    GAUGES.map(|signal| (signal, gauge(random, signal, true))).into()
}

fn count_notices(seed: u64) -> usize {
    let random = &mut Rng::with_seed(seed);
    let mut courses: Vec<_> = (0..5).map(|_| gauges(random)).collect();
    for (kind, node) in courses.iter_mut().enumerate() {
        node.push((Signal::DiskUsedRatio, disk(random, kind)));
    }
    courses[0].push((Signal::WalletBalance, refilled_wallet(random)));
    let notices = notices(random, courses, MONTH);
    if !notices.is_empty() {
        println!("fleet {seed}: {notices:?}");
    }
    notices.len()
}

#[test]
fn healthy_fleet_has_at_most_one_notice_a_month() {
    let mut counts = BTreeMap::<usize, usize>::new();
    std::thread::scope(|scope| {
        let half = |first| seeds(1).skip(first).step_by(2).map(count_notices).collect::<Vec<_>>();
        for thread in [0, 1].map(|first| scope.spawn(move || half(first))) {
            thread.join().unwrap().into_iter().for_each(|notices| *counts.entry(notices).or_default() += 1);
        }
    });
    println!("fleets by their number of notices: {counts:?}");
    assert!(counts.keys().all(|notices| *notices <= 1), "{counts:?}");
}

/// Asserts that nine in ten courses have a notice that stands from a day before they pass `limit`, and not for weeks.
fn assert_announced(signal: Signal, limit: f64, course: impl Fn(&mut Rng, usize) -> Course) {
    let (mut announced, runs) = (0, seeds(10));
    for (kind, seed) in runs.clone().enumerate() {
        let random = &mut Rng::with_seed(seed);
        let is_within = |value: &f64| (*value < limit) == (limit > 0.0);
        let values: Vec<_> = (0..12 * MONTH).map(course(random, kind)).take_while(is_within).collect();
        let end = i64::try_from(values.len()).unwrap();
        let mut values = values.into_iter();
        let replayed: Course = Box::new(move |_| values.next().unwrap());
        let notices = notices(random, vec![vec![(signal, replayed)]], end);
        let leads: Vec<_> = notices.iter().map(|(minute, _)| (end - minute) / 60).collect();
        if leads.iter().any(|hours| (24..7 * 24).contains(hours)) {
            announced += 1;
        } else {
            println!("run {seed} ends after {} h; notices so many hours before: {leads:?}", end / 60);
        }
    }
    println!("{}: {announced} of {} are announced a day ahead", signal.name(), runs.end);
    assert!(10 * announced >= 9 * runs.end);
}

#[test]
fn disk_that_fills_is_announced_a_day_ahead() {
    assert_announced(Signal::DiskUsedRatio, 1.0, |random, kind| {
        let (mut healthy, from) = (disk(random, kind), random.i64(0..10 * 1_440));
        let daily = spread(random, 0.015, 0.1);
        Box::new(move |minute| healthy(minute) + daily * float((minute - from).max(0)) / 1_440.0)
    });
}

#[test]
fn wallet_drained_by_bursts_is_announced_a_day_ahead() {
    assert_announced(Signal::WalletBalance, 0.0, |random, _| {
        let (days, count) = (between(random, 5.0, 25.0), spread(random, 3.0, 50.0));
        let (mut pay, mut balance) = (payments(random, 100.0 / days, count), 100.0);
        Box::new(move |_| {
            balance -= pay();
            balance
        })
    });
}

#[test]
fn wallet_in_a_cheap_coin_is_announced_beside_one_in_a_dear_coin() {
    let (mut learned, goals) = (Learned::default(), [Goal::default_for(Signal::WalletBalance).unwrap()]);
    for minute in (0..150 * 60).step_by(5) {
        let wallets = vec![("cheap".to_owned(), 3_000_000_000 - 250_000 * minute), ("dear".to_owned(), 30_000)];
        let node = Node { wallets, values: [(Signal::WalletBalance, 0.03)].into(), ..Node::default() };
        learned.forecast(&[node], &goals, minute * MINUTE);
    }
    let [forecast] = &learned.findings.forecasts[..] else { panic!("{:?}", learned.findings) };
    assert_eq!((forecast.goal.event.as_str(), forecast.urgent), ("the wallet is empty (cheap)", true));
}

#[test]
fn lasting_fault_of_one_node_has_one_notice() {
    for (signal, factor) in GAUGES.into_iter().zip([5.0, 0.1, 6.0, 1.8]) {
        for count in [1, 5] {
            let random = &mut Rng::with_seed(7);
            let mut courses: Vec<_> = (0..count).map(|_| vec![(signal, gauge(random, signal, false))]).collect();
            let mut healthy = gauge(random, signal, false);
            courses[0][0].1 = Box::new(move |minute| healthy(minute) * if minute > 6_000 { factor } else { 1.0 });
            let notices = notices(random, courses, 6_600);
            assert!(matches!(notices[..], [(6_010..6_060, _)]), "{} of {count}: {notices:?}", signal.name());
        }
    }
}
