//! Recorded values by target and signal, in 16 bytes each, and the limits of a recording.

use std::collections::BTreeMap;

use mainstay_core::signal::{Signal, Value};

use super::RecordingError;

pub(super) const MOST_TARGETS: usize = 1_000;
/// A month of so many targets with a sample a minute has 45 million.
pub(super) const MOST_POINTS: usize = 50_000_000;

/// Unix milliseconds, and the number: in millionths, unless the signal's unit is whole.
pub type Point = (i64, i64);

/// Names that begin with `@` are references.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Samples {
    pub(crate) series: BTreeMap<String, BTreeMap<Signal, Vec<Point>>>,
    /// By target and wallet. `series` has the lowest balance.
    pub(crate) balances: BTreeMap<String, BTreeMap<String, Vec<Point>>>,
    targets: usize,
    points: usize,
}

impl Samples {
    pub fn push(&mut self, target: &str, signal: Signal, at: i64, value: &Value) -> Result<(), RecordingError> {
        self.count(1)?;
        self.open(target, signal)?.push((at, encode(signal, value)));
        Ok(())
    }

    pub(super) fn extend(
        &mut self,
        target: &str,
        signal: Signal,
        points: Vec<Point>,
    ) -> Result<(), RecordingError> {
        self.count(points.len())?;
        if !points.is_empty() {
            join(self.open(target, signal)?, points);
        }
        Ok(())
    }

    pub(super) fn extend_wallet(
        &mut self,
        target: &str,
        wallet: String,
        points: Vec<Point>,
    ) -> Result<(), RecordingError> {
        // Without a balance of the target there is no pace by which they could be read.
        if points.is_empty() || !self.series.get(target).is_some_and(|of| of.contains_key(&Signal::WalletBalance))
        {
            return Ok(());
        }
        self.count(points.len())?;
        join(self.balances.entry(target.to_owned()).or_default().entry(wallet).or_default(), points);
        Ok(())
    }

    pub fn append(&mut self, other: Self) -> Result<(), RecordingError> {
        for (target, signals) in other.series {
            signals.into_iter().try_for_each(|(signal, points)| self.extend(&target, signal, points))?;
        }
        for (target, wallets) in other.balances {
            wallets.into_iter().try_for_each(|(wallet, points)| self.extend_wallet(&target, wallet, points))?;
        }
        Ok(())
    }

    pub const fn count_points(&self) -> usize {
        self.points
    }

    pub(crate) fn sort(&mut self) {
        let of_signals = self.series.values_mut().flat_map(BTreeMap::values_mut);
        for points in of_signals.chain(self.balances.values_mut().flat_map(BTreeMap::values_mut)) {
            points.sort_by_key(|(at, _)| *at);
        }
    }

    /// Each series with its target or reference.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Signal, &[Point])> {
        self.series.iter().flat_map(|(target, signals)| {
            signals.iter().map(|(signal, points)| (target.as_str(), *signal, points.as_slice()))
        })
    }

    /// The times at which a series has two different values. The samples must be sorted.
    pub fn contradictions(&self) -> impl Iterator<Item = (&str, Signal, i64)> {
        self.iter().flat_map(|(target, signal, points)| {
            let pairs = points.windows(2).filter(|pair| pair[0].0 == pair[1].0 && pair[0].1 != pair[1].1);
            pairs.map(move |pair| (target, signal, pair[0].0))
        })
    }

    fn count(&mut self, more: usize) -> Result<(), RecordingError> {
        self.points += more;
        if self.points > MOST_POINTS { Err(RecordingError::Points) } else { Ok(()) }
    }

    fn open(&mut self, target: &str, signal: Signal) -> Result<&mut Vec<Point>, RecordingError> {
        self.targets += usize::from(!self.series.contains_key(target));
        // References count only beyond a number that no network has.
        if self.targets > MOST_TARGETS {
            let references = self.series.range("@".to_owned().."A".to_owned()).take(MOST_TARGETS).count();
            let targets = self.targets - references - usize::from(target.starts_with('@'));
            if targets > MOST_TARGETS {
                return Err(RecordingError::Targets(targets));
            }
        }
        Ok(self.series.entry(target.to_owned()).or_default().entry(signal).or_default())
    }

    /// Target, time and value of each point.
    #[cfg(test)]
    pub(super) fn flatten(&self) -> Vec<(String, i64, Value)> {
        let of_series = |(target, signal, points): (&str, Signal, &[Point])| {
            points.iter().map(|(at, number)| (target.to_owned(), *at, decode(signal, *number))).collect::<Vec<_>>()
        };
        self.iter().flat_map(of_series).collect()
    }
}

fn join(known: &mut Vec<Point>, more: Vec<Point>) {
    if known.is_empty() {
        *known = more;
    } else {
        known.extend(more);
    }
}

pub(super) fn encode(signal: Signal, value: &Value) -> i64 {
    match value {
        Value::Whole(whole) if signal.unit().is_whole() => whole.cast_signed(),
        Value::Whole(whole) => whole.cast_signed().saturating_mul(1_000_000),
        Value::Micros(micros) if signal.unit().is_whole() => micros / 1_000_000,
        Value::Micros(micros) => *micros,
        Value::Text(_) => 0,
    }
}

pub fn decode(signal: Signal, number: i64) -> Value {
    if signal.unit().is_whole() { Value::Whole(number.cast_unsigned()) } else { Value::Micros(number) }
}
