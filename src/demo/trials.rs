//! Seeded runs of the scenarios `disk` and `jail` in simulated time, through the operator's forecasts with their defaults.

use std::{collections::VecDeque, f64::consts::TAU, fmt};

use fastrand::Rng;
use mainstay_analysis::foresight::{Forecaster, Goal, float, median};
use mainstay_core::signal::{Arrival, Signal};

const HOUR: f64 = 3_600_000.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortage {
    Disk,
    Jail,
}

/// Of as many failing nodes as healthy ones.
#[derive(Debug, Default)]
pub struct Tally {
    runs: u32,
    /// Hours from each announcement that came before the fixed threshold to that threshold.
    leads: Vec<f64>,
    /// Those announcements whose range contained the failure.
    in_range: u32,
    false_alerts: u32,
}

impl Shortage {
    pub(super) const fn signal(self) -> Signal {
        match self {
            Self::Disk => Signal::DiskUsedRatio,
            Self::Jail => Signal::MissedRatio,
        }
    }

    /// That of the alert `DiskAlmostFull`, and of the rule `preset/missing`.
    pub(super) const fn threshold(self) -> f64 {
        match self {
            Self::Disk => 0.89,
            Self::Jail => 0.5,
        }
    }

    pub fn trials(self, runs: u32, mut progress: impl FnMut(u32)) -> Tally {
        let mut tally = Tally { runs, ..Tally::default() };
        let series = if self == Self::Disk { disk } else { misses };
        for seed in 0..runs {
            progress(seed);
            let mut random = Rng::with_seed(seed.into());
            tally.false_alerts += u32::from(self.announced(&series(&mut random, false)).is_some());
            let failing = series(&mut random, true);
            let reaches = |limit: f64| failing.iter().find(|(_, value)| *value >= limit).map_or(0, |(at, _)| *at);
            if let Some((at, arrival)) = self.announced(&failing).filter(|(at, _)| *at < reaches(self.threshold()))
            {
                tally.leads.push(float(reaches(self.threshold()) - at) / HOUR);
                tally.in_range +=
                    u32::from((arrival.earliest..=arrival.latest).contains(&reaches(1.0).abs_diff(at)));
            }
        }
        tally
    }

    fn announced(self, series: &[(i64, f64)]) -> Option<(i64, Arrival)> {
        let (goal, mut forecaster) = (Goal::default_for(self.signal())?, Forecaster::default());
        let mut forecasts =
            series.iter().filter_map(|(at, value)| Some((*at, forecaster.observe(&goal, *at, *value)?)));
        forecasts.find(|(_, arrival)| arrival.expected <= goal.limit.within)
    }
}

fn between(random: &mut Rng, low: f64, high: f64) -> f64 {
    low + (high - low) * random.f64()
}

/// A week of slow growth with a daily cycle, compactions and one large temporary file. A failing disk then fills.
fn disk(random: &mut Rng, fails: bool) -> Vec<(i64, f64)> {
    let ranges = [
        (0.2, 0.72),
        (0.0, 0.005),
        (0.0, 0.01),
        (0.0, 0.02),
        (2.0, 12.0),
        (0.0, 168.0),
        (12.0, 144.0),
        (0.002, 0.04),
    ];
    let [mut used, daily, cycle, garbage, compacts, file_at, fails_at, hourly] =
        ranges.map(|(low, high)| between(random, low, high));
    let mut series = Vec::new();
    for at in (0..i64::MAX).step_by(120_000) {
        let hour = float(at) / HOUR;
        used += if fails && hour > fails_at { hourly } else { daily / 24.0 } / 30.0 * between(random, 0.0, 2.0);
        let file = if (file_at..file_at + 1.0).contains(&hour) { 0.05 } else { 0.0 };
        series.push((at, used + cycle * (TAU * hour / 24.0).sin() + garbage * (hour / compacts).fract() + file));
        if used > 1.02 || (!fails && hour > 168.0) {
            break;
        }
    }
    series
}

/// Two days of rare misses and two restarts, in a window of 10,000 blocks of 6 s. A failing validator then misses too many.
fn misses(random: &mut Rng, fails: bool) -> Vec<(i64, f64)> {
    let allowed = [500.0, 2_000.0, 5_000.0, 9_500.0][random.usize(..4)];
    let (usual, failing) = (between(random, 0.0, 0.005), between(random, allowed / 10_000.0 + 0.03, 1.2));
    let restarts = [(); 2].map(|()| random.i64(0..28_800)).map(|from| from..from + random.i64(5..50));
    let (fails_at, mut missed, mut series) = (random.i64(600..28_800), VecDeque::new(), Vec::new());
    for block in -10_000..if fails { fails_at + 12_000 } else { 28_800 } {
        if random.f64() < if fails && block > fails_at { failing } else { usual }
            || restarts.iter().any(|down| down.contains(&block))
        {
            missed.push_back(block);
        }
        if missed.front() == Some(&(block - 10_000)) {
            missed.pop_front();
        }
        if block >= 0 && block % 5 == 0 {
            series.push((block * 6_000, float(missed.len()) / allowed));
        }
    }
    series
}

impl Tally {
    pub fn passes(&self) -> bool {
        self.false_alerts == 0 && float(self.leads.len()) >= 0.7 * f64::from(self.runs)
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { runs, leads, in_range, false_alerts } = self;
        let (early, lead) = (leads.len(), median(leads.iter().copied()));
        writeln!(
            f,
            "announced before the fixed threshold: {early} of {runs} failing nodes, a median of {lead:.1} h earlier"
        )?;
        writeln!(f, "failed within the range of the first announcement: {in_range} of {early}")?;
        writeln!(f, "false alerts: {false_alerts} of {runs} healthy nodes")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortages_are_announced_without_false_alerts() {
        for shortage in [Shortage::Disk, Shortage::Jail] {
            let tally = shortage.trials(10, |_| {});
            assert!(tally.passes(), "{shortage:?}: {tally}");
        }
    }
}
