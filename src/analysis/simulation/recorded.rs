//! Recorded telemetry. Steps cannot change it, so that they are always refused.

use std::collections::BTreeMap;

use mainstay_core::{
    plan::Step,
    signal::{Mono, Poll, Signal, Unknown, Value},
};

use super::{Pod, Stage};
use crate::recording::{
    Point, Samples, decode,
    pace::{LONGEST, Pace},
};

/// Series of signals by target. Names that begin with `@` are references.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recording {
    samples: Samples,
    begins_at: i64,
    ends_at: i64,
    /// The interval between two points (milliseconds): the median of all series.
    spacing: i64,
    paces: BTreeMap<String, BTreeMap<Signal, Pace>>,
    now: u64,
}

impl Recording {
    /// `None` without targets.
    pub fn new(mut samples: Samples) -> Option<Self> {
        samples.sort();
        let ends = || samples.iter().flat_map(|(.., points)| [points.first(), points.last()]).flatten();
        let (begins_at, ends_at) = (ends().min()?.0, ends().max()?.0);
        let (mut paces, mut spacings) = (BTreeMap::<_, BTreeMap<_, _>>::new(), Vec::new());
        for (target, signal, points) in samples.iter() {
            let pace = Pace::of(points.iter().map(|(at, _)| *at));
            paces.entry(target.to_owned()).or_default().insert(signal, pace);
            spacings.push((pace.spacing, points.len() - 1));
        }
        spacings.sort_unstable();
        let mut before = spacings.iter().map(|(_, gaps)| gaps).sum::<usize>() / 2;
        let middle =
            spacings.iter().find(|(_, gaps)| before.checked_sub(*gaps).inspect(|rest| before = *rest).is_none());
        let spacing = middle.map_or(0, |(spacing, _)| *spacing);
        Some(Self { samples, begins_at, ends_at, spacing, paces, now: 0 })
            .filter(|of| of.targets().next().is_some())
    }

    /// From points of target, signal, time (Unix milliseconds) and value. `None` without targets, or beyond the limits.
    pub fn of(points: impl IntoIterator<Item = (String, Signal, i64, Value)>) -> Option<Self> {
        let mut samples = Samples::default();
        points
            .into_iter()
            .try_for_each(|(target, signal, at, value)| samples.push(&target, signal, at, &value))
            .ok()?;
        Self::new(samples)
    }

    pub fn targets(&self) -> impl Iterator<Item = &str> {
        self.samples.series.keys().map(String::as_str).filter(|name| !name.starts_with('@'))
    }

    pub fn references(&self) -> impl Iterator<Item = &str> {
        self.samples.series.keys().filter_map(|name| name.strip_prefix('@'))
    }

    pub const fn samples(&self) -> &Samples {
        &self.samples
    }

    /// Each series with its target or reference, oldest point first.
    pub fn series(&self) -> impl Iterator<Item = (&str, Signal, Vec<(i64, Value)>)> {
        self.samples.iter().map(|(target, signal, points)| {
            (target, signal, points.iter().map(|(at, number)| (*at, decode(signal, *number))).collect())
        })
    }

    /// The last known values. A point is valid for twice the usual interval of its series, or of all.
    fn poll(&self, name: &str) -> Poll {
        let now = self.begins_at.saturating_add_unsigned(self.now);
        let read = |signal: Signal, points: &[Point]| {
            let pace = self.paces[name][&signal];
            let valid = (2 * pace.spacing.min(LONGEST).max(self.spacing)).max(pace.pause * 5 / 4);
            let (at, number) = points[..points.partition_point(|(at, _)| *at <= now)].last()?;
            (now - at <= valid).then_some(*number)
        };
        let series = self.samples.series.get(name).into_iter().flatten();
        let value = |signal: Signal, points| read(signal, points).map(|number| decode(signal, number));
        let mut values: Vec<_> =
            series.map(|(signal, points)| (*signal, value(*signal, points).ok_or(Unknown::NoAnswer))).collect();
        let wallets = self.samples.balances.get(name).filter(|wallets| wallets.len() > 1).into_iter().flatten();
        let balances =
            wallets.filter_map(|(wallet, points)| Some((wallet.clone(), read(Signal::WalletBalance, points)?)));
        // A target with values was reachable. Without any it may have hung, or not have been recorded: that is unknown.
        let reported = values.iter().any(|(_, value)| value.is_ok());
        if values.iter().all(|(signal, _)| *signal != Signal::Reachable) {
            let reachable = if reported { Ok(Value::Whole(1)) } else { Err(Unknown::NoAnswer) };
            values.push((Signal::Reachable, reachable));
        }
        let at = Mono(super::run::EPOCH + self.now);
        let mut poll = Poll { asked_at: at, observed_at: at, values, ..Poll::default() };
        poll.reported.balances = balances.collect();
        poll
    }
}

impl Stage for Recording {
    fn until(&self) -> u64 {
        u64::try_from(self.ends_at - self.begins_at).unwrap_or(0)
    }

    fn begins_at(&self) -> i64 {
        self.begins_at
    }

    fn spacing(&self) -> u64 {
        self.spacing.unsigned_abs()
    }

    fn tick(&mut self, now: u64) {
        self.now = now;
    }

    fn pods(&self) -> Vec<Pod> {
        self.targets().map(|name| Pod::new(name, self.begins_at)).collect()
    }

    fn poll(&self, pod: &Pod) -> Option<Poll> {
        Some(self.poll(&pod.name))
    }

    fn references(&self) -> Vec<(String, Poll)> {
        self.references().map(|name| (name.to_owned(), self.poll(&format!("@{name}")))).collect()
    }

    fn act(&mut self, _: &str, _: Step) -> bool {
        false
    }
}
