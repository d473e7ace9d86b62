//! Proposes a rule for a signal from its history.

use std::collections::BTreeMap;

use mainstay_core::{
    chain::NetworkView,
    policy::{Condition, Rule, Trigger},
    replica::Replica,
    signal::{Mono, Poll, Signal, Unit, Value},
};
use mainstay_resources::policy::Severity;

use super::numbers::{float, hour_of_day, median, number, quantile, rounded, whole};
use crate::simulation::Recording;

const MINUTE: u64 = 60_000;
const DAY: f64 = 86_400_000.0;
/// Thresholds lie beyond the normal range by these multiples of its distance from the median.
const MARGINS: [f64; 3] = [0.5, 1.5, 4.0];
/// The operator reads heads at different moments, and sees lags of a few blocks that a recording does not have.
const LEAST_LAG: f64 = 5.0;
/// A proposal may have alerted once per target in so many days: a history has incidents, too.
const DAYS_PER_ALERT: f64 = 14.0;

/// Unix times in milliseconds with their values, oldest first.
pub type Series = Vec<(i64, f64)>;

/// The 1st percentile, the median and the 99th.
pub type Range = [f64; 3];

#[derive(Clone, Debug)]
pub struct Lesson {
    pub signal: Signal,
    pub targets: usize,
    pub days: f64,
    pub normal: Range,
    /// By hour in UTC.
    pub hours: [Option<Range>; 24],
    /// The most sensitive first, each with the number of alerts that it would have caused.
    pub candidates: Vec<(Rule, usize)>,
    pub proposal: Option<(Rule, usize)>,
}

/// `None` for less than a day of history.
pub fn learn(signal: Signal, targets: &[Series]) -> Option<Lesson> {
    let lengths = || targets.iter().filter_map(|series| Some(float(series.last()?.0 - series.first()?.0) / DAY));
    let days = lengths().reduce(f64::max).filter(|days| *days >= 0.95)?;
    let mut by_hour: [Vec<f64>; 24] = Default::default();
    for (at, value) in targets.iter().flatten() {
        by_hour[hour_of_day(*at)].push(*value);
    }
    let normal = range(by_hour.concat())?;
    let gaps = targets.iter().flat_map(|series| series.windows(2).map(|pair| float(pair[1].0 - pair[0].0)));
    let spacing = whole(median(gaps)).unsigned_abs();
    let rules = candidates(signal, on_usual_days(targets)?, spacing);
    let counted = |rule: Rule| {
        let alerts = targets.iter().map(|series| alerts(&rule, series, spacing)).sum();
        (rule, alerts)
    };
    let candidates: Vec<(Rule, usize)> = rules.into_iter().map(counted).collect();
    let tolerated = (lengths().sum::<f64>() / DAYS_PER_ALERT).round();
    let proposal = candidates.iter().find(|(_, alerts)| float(*alerts) <= tolerated).cloned();
    Some(Lesson { signal, targets: targets.len(), days, normal, hours: by_hour.map(range), candidates, proposal })
}

fn range(mut values: Vec<f64>) -> Option<Range> {
    (!values.is_empty()).then(|| [0.01, 0.5, 0.99].map(|share| quantile(&mut values, share)))
}

/// Leaves out the worst fifth of each target's days: an incident of hours is more than a percent of two weeks.
fn on_usual_days(targets: &[Series]) -> Option<Range> {
    let across = |ranges: Vec<Range>, outer: f64| {
        let of = |(part, share): (usize, f64)| {
            quantile(&mut ranges.iter().map(|range| range[part]).collect::<Vec<_>>(), share)
        };
        (!ranges.is_empty()).then(|| [(0, outer), (1, 0.5), (2, 1.0 - outer)].map(of))
    };
    let of_target = |series: &Series| {
        let days = series.chunk_by(|a, b| a.0 / whole(DAY) == b.0 / whole(DAY));
        across(days.filter_map(|day| range(day.iter().map(|(_, value)| *value).collect())).collect(), 0.2)
    };
    across(targets.iter().filter_map(of_target).collect(), 0.01)
}

fn candidates(signal: Signal, [low, middle, high]: Range, spacing: u64) -> Vec<Rule> {
    let falls = signal.is_worse_when_low();
    let edge = if falls { low } else { high };
    let counts = matches!(signal.unit(), Unit::Count | Unit::Blocks);
    let width = (edge - middle).abs().max(middle.abs() / 10.0).max(if counts { 2.0 } else { 0.001 });
    let least = if signal == Signal::HeadLag { LEAST_LAG } else { f64::MIN };
    let mut thresholds = Vec::from(MARGINS.map(|margin| {
        let threshold = if falls {
            (edge - margin * width).max(edge / (1.0 + margin))
        } else {
            (edge + margin * width).max(least)
        };
        rounded(if counts { threshold.ceil() } else { threshold })
    }));
    thresholds.dedup();
    // These could never fire, or cannot be written in a policy.
    let is_share = matches!(signal, Signal::MemoryUsedRatio | Signal::GasUtilisation);
    thresholds.retain(|at| !(falls && *at <= 0.0 || is_share && *at >= 1.0 || at.abs() >= 1e12));
    // A history says nothing about breaches that are shorter than its interval.
    let shortest = (2 * spacing).div_ceil(MINUTE).max(1) * MINUTE;
    let rule = |threshold: f64, hold: u64| Rule {
        name: format!("learned-{}", signal.name().replace(['_', '/'], "-")),
        signal,
        condition: if falls { Condition::Below } else { Condition::Above }(whole(threshold * 1e6)),
        trigger: Trigger::For(hold),
        clear_at: None,
        clear_for: shortest,
        severity: Severity::Warning,
    };
    thresholds.into_iter().flat_map(|threshold| [1, 3, 8].map(|times| rule(threshold, times * shortest))).collect()
}

/// Counted by the operator's own evaluation of rules.
fn alerts(rule: &Rule, series: &Series, spacing: u64) -> usize {
    // Any signal that is read as it is stands in: the values of a derived one are given here.
    let signal = Signal::RpcLatency;
    let mut state = Replica::of_rules(&[Rule { signal, ..rule.clone() }], Mono(0));
    let (mut alerts, mut before) = (0, false);
    for (at, value) in series {
        let at = Mono(at.unsigned_abs());
        let values = vec![(signal, Ok(Value::Micros(whole(value * 1e6))))];
        state.values.file(&Poll { asked_at: at, observed_at: at, values, ..Poll::default() }, 1, spacing * 3 / 2);
        state.evaluate(&NetworkView::default(), at);
        let fires = state.health.findings.iter().any(|finding| finding.firing);
        alerts += usize::from(fires && !before);
        before = fires;
    }
    alerts
}

/// The series that have a normal range. Heads become the lag behind the others at the same moment.
pub fn by_signal(history: &Recording) -> BTreeMap<Signal, Vec<Series>> {
    let numbers =
        |points: &[_]| -> Series { points.iter().filter_map(|(at, value)| Some((*at, number(value)?))).collect() };
    let mut heads = BTreeMap::<i64, Vec<f64>>::new();
    for (at, head) in
        history.series().filter(|(_, signal, _)| *signal == Signal::Head).flat_map(|(.., points)| numbers(&points))
    {
        heads.entry(at).or_default().push(head);
    }
    let network: BTreeMap<_, _> =
        heads.into_iter().filter(|(_, heads)| heads.len() > 1).map(|(at, heads)| (at, median(heads))).collect();
    let mut signals = BTreeMap::<Signal, Vec<Series>>::new();
    for (_, signal, points) in history.series().filter(|(target, ..)| !target.starts_with('@')) {
        let is_counter = matches!(signal, Signal::Restarts | Signal::MissedBlocks | Signal::ScheduledFork);
        if signal == Signal::Head && !network.is_empty() {
            let lags = numbers(&points).into_iter().filter_map(|(at, head)| Some((at, network.get(&at)? - head)));
            signals.entry(Signal::HeadLag).or_default().push(lags.collect());
        } else if !is_counter && !matches!(signal.unit(), Unit::Flag | Unit::Height | Unit::Text) {
            signals.entry(signal).or_default().push(numbers(&points));
        }
    }
    signals
}
