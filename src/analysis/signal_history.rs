//! The values of each replica's signals in the last hour, for charts. No decision reads them.
//!
//! A value takes two bytes, and a replica has at most [`MOST_SIGNALS`] signals, so that 10,000 replicas need less than 30 MB.
//! A signal that keeps its value, as most do on a healthy node, takes eight bytes in all.

use std::collections::BTreeMap;

use mainstay_core::{
    health::HealthState,
    policy::{Condition, Key, Policy},
    signal::{Mono, SIGNALS, Signal, Unit},
    views::Watched,
};

use crate::foresight::{float, whole};

pub const HOUR: u64 = 3_600_000;
/// The interval of [`SignalHistory::sample`], and the time between the points of the first replicas (milliseconds).
pub const FINE: u64 = 5_000;
/// The same for all others.
const COARSE: u64 = 60_000;
pub const MOST_FINE: usize = 200;
pub const MOST_SIGNALS: usize = 16;
/// A value is kept to 0.1 %, and one below this to a millionth.
const SMALL: f64 = 0.001;
const CODES_PER_FACTOR_E: f64 = 900.0;
const GAP: i16 = i16::MIN;
/// Without a rule, these say the most.
const USEFUL: [Signal; 5] =
    [Signal::HeadLag, Signal::RpcLatency, Signal::Peers, Signal::DiskUsedRatio, Signal::MemoryUsedRatio];

#[derive(Debug, Default)]
pub struct SignalHistory {
    policies: BTreeMap<Key, PolicyHistory>,
    /// The replicas with [`FINE`] points.
    fine: usize,
}

#[derive(Debug, Default)]
struct PolicyHistory {
    /// That of the policy when its signals were chosen.
    generation: (String, i64),
    /// Each with whether its lowest value is its worst.
    signals: Vec<(Signal, bool)>,
    searched_at: Option<Mono>,
    replicas: BTreeMap<String, ReplicaHistory>,
}

#[derive(Debug)]
struct ReplicaHistory {
    step: u64,
    sampled_at: Mono,
    /// One for each signal.
    columns: Vec<Column>,
    /// A ring of points for each signal that has changed.
    codes: Vec<i16>,
}

#[derive(Clone, Copy, Debug)]
enum Column {
    /// The signal has had this value in every period from `since` on, and none before.
    Steady { code: i16, since: u32 },
    /// The number of its ring.
    Changed(u32),
}

/// Equal periods, of which the last ends at `until`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    pub until: Mono,
    pub step: u64,
    pub points: usize,
}

impl Window {
    /// The last hour, or a shorter time for a young process, in at most 120 points.
    pub fn covering(observed_for: u64, now: Mono) -> Self {
        let lengths = [HOUR / 12, HOUR / 6, HOUR / 3];
        let length = lengths.into_iter().find(|length| *length >= observed_for).unwrap_or(HOUR);
        let step = (length / 120).max(FINE);
        Self { until: Mono((now.0 / step + 1) * step), step, points: usize::try_from(length / step).unwrap_or(0) }
    }
}

impl SignalHistory {
    /// Call it every [`FINE`] for each policy. Healthy replicas with coarse points are skipped most of the time.
    pub fn sample<'a>(&mut self, policy: &Policy, targets: impl Iterator<Item = Watched<'a>>, now: Mono) {
        let history = self.policies.entry(Key::of(policy)).or_default();
        let generation = (policy.id.uid.clone(), policy.generation);
        if history.generation != generation {
            (history.generation, history.searched_at) = (generation, None);
        }
        let is_search_due = history.searched_at.is_none_or(|at| now.since(at) >= COARSE);
        let mut searched = 0;
        for target in targets {
            let (slot, is_healthy) = (&*target.name, target.health.kind == HealthState::Healthy);
            // The pods of a policy run the same software, so a few show which signals it has.
            if is_search_due && searched < 3 && target.health.kind != HealthState::Unknown {
                history.add_signals(policy, &target);
                (searched, history.searched_at) = (searched + 1, Some(now));
            }
            let replica = history.replicas.entry(slot.into()).or_insert_with(|| {
                let is_fine = self.fine < MOST_FINE;
                self.fine += usize::from(is_fine);
                ReplicaHistory::new(if is_fine { FINE } else { COARSE })
            });
            if !is_healthy || replica.step == FINE || now.since(replica.sampled_at) >= COARSE / 2 {
                // A node that is polled just after a block is ahead of the network's last known head.
                let read = |signal| {
                    target.micros(signal).map(|value| if signal == Signal::HeadLag { value.max(0) } else { value })
                };
                replica.note(&history.signals, read, now);
            }
        }
        history.replicas.retain(|_, replica| {
            let is_kept = now.since(replica.sampled_at) < HOUR;
            self.fine -= usize::from(!is_kept && replica.step == FINE);
            is_kept
        });
    }

    pub fn retain(&mut self, is_kept: impl Fn(&Key) -> bool) {
        self.policies.retain(|key, _| is_kept(key));
        let replicas = self.policies.values().flat_map(|policy| policy.replicas.values());
        self.fine = replicas.filter(|replica| replica.step == FINE).count();
    }

    /// The worst value in each period, in the signal's unit. `None` if the signal is not kept.
    pub fn read(&self, policy: &Key, replica: &str, signal: Signal, window: Window) -> Option<Vec<Option<f64>>> {
        let history = self.policies.get(policy)?;
        let column = history.signals.iter().position(|(known, _)| *known == signal)?;
        let (replica, is_worse_when_low) = (history.replicas.get(replica)?, history.signals[column].1);
        let is_whole = matches!(signal.unit(), Unit::Flag | Unit::Count | Unit::Blocks);
        let read = |before_end: u64| {
            let end = window.until.0.checked_sub(before_end * window.step + 1)?;
            let periods = (end + 1).saturating_sub(window.step) / replica.step..=end / replica.step;
            let codes = periods.filter_map(|period| replica.read(column, period));
            let value = decode(if is_worse_when_low { codes.min() } else { codes.max() }?);
            Some(if is_whole { value.round() } else { crate::foresight::rounded(value) })
        };
        Some((0..window.points as u64).rev().map(read).collect())
    }

    /// The memory of its values and names (bytes), without what the allocator adds.
    pub fn size(&self) -> usize {
        let replicas = self.policies.values().flat_map(|policy| &policy.replicas);
        let values = |of: &ReplicaHistory| size_of_val(of.columns.as_slice()) + 2 * of.codes.capacity();
        replicas.map(|(name, of)| size_of::<(String, ReplicaHistory)>() + name.capacity() + values(of)).sum()
    }
}

impl PolicyHistory {
    /// Those with a rule come first. A height only rises, and its lag says more.
    fn add_signals(&mut self, policy: &Policy, target: &Watched<'_>) {
        let ruled = policy.rules.iter().map(|rule| rule.signal);
        for signal in ruled.chain(USEFUL).chain(SIGNALS.iter().copied()) {
            let is_drawn = !matches!(signal.unit(), Unit::Height | Unit::Text) && signal != Signal::ScheduledFork;
            let is_new = self.signals.iter().all(|(known, _)| *known != signal);
            // A rule's signal may have no value until later, and must not find the list full then.
            let has_rule = policy.rules.iter().any(|rule| rule.signal == signal);
            if is_drawn
                && is_new
                && self.signals.len() < MOST_SIGNALS
                && (has_rule || target.micros(signal).is_some())
            {
                self.signals.push((signal, is_worse_when_low(policy, signal)));
            }
        }
    }
}

impl ReplicaHistory {
    const fn new(step: u64) -> Self {
        Self { step, sampled_at: Mono(0), columns: Vec::new(), codes: Vec::new() }
    }

    fn points(&self) -> u64 {
        HOUR / self.step + 1
    }

    fn index(&self, ring: u32, period: u64) -> usize {
        usize::try_from(u64::from(ring) * self.points() + period % self.points()).unwrap_or(usize::MAX)
    }

    fn note(&mut self, signals: &[(Signal, bool)], read: impl Fn(Signal) -> Option<i64>, now: Mono) {
        self.columns.reserve_exact(signals.len().saturating_sub(self.columns.len()));
        self.columns.resize(signals.len(), Column::Steady { code: GAP, since: 0 });
        let (before, period) = (self.sampled_at.0 / self.step, now.0 / self.step);
        // A sample that comes a moment late leaves no gap.
        let is_in_time = period.saturating_sub(before) <= 2;
        for (column, (signal, is_worse_when_low)) in signals.iter().enumerate() {
            let code = read(*signal).map_or(GAP, encode);
            let ring = match self.columns[column] {
                Column::Changed(ring) => ring,
                Column::Steady { code: GAP, .. } => {
                    let since = if is_in_time { period.min(before + 1) } else { period };
                    self.columns[column] =
                        Column::Steady { code, since: u32::try_from(since).unwrap_or(u32::MAX) };
                    continue;
                }
                Column::Steady { code: steady, .. } if steady == code && is_in_time => continue,
                Column::Steady { .. } => self.add_ring(column),
            };
            for passed in (before + 1).max(period.saturating_sub(self.points() - 1))..=period {
                let index = self.index(ring, passed);
                self.codes[index] = if is_in_time { code } else { GAP };
            }
            let index = self.index(ring, period);
            self.codes[index] = match self.codes[index] {
                GAP => code,
                known if code == GAP => known,
                known if *is_worse_when_low => known.min(code),
                known => known.max(code),
            };
        }
        self.sampled_at = now;
    }

    /// Writes out the points of a signal that has been steady.
    fn add_ring(&mut self, column: usize) -> u32 {
        let ring = u32::try_from(self.codes.len() as u64 / self.points()).unwrap_or(u32::MAX);
        let length = self.index(ring + 1, 0);
        self.codes.reserve_exact(length - self.codes.len());
        self.codes.resize(length, GAP);
        let last = self.sampled_at.0 / self.step;
        for period in last.saturating_sub(self.points() - 1)..=last {
            let index = self.index(ring, period);
            self.codes[index] = self.read(column, period).unwrap_or(GAP);
        }
        self.columns[column] = Column::Changed(ring);
        ring
    }

    fn read(&self, column: usize, period: u64) -> Option<i16> {
        let age = (self.sampled_at.0 / self.step).checked_sub(period)?;
        let code = match *self.columns.get(column)? {
            Column::Steady { code, since } => (period >= since.into()).then_some(code),
            Column::Changed(ring) => self.codes.get(self.index(ring, period)).copied(),
        };
        code.filter(|code| *code != GAP && age < self.points())
    }
}

fn is_worse_when_low(policy: &Policy, signal: Signal) -> bool {
    let by_rule = policy.rules.iter().filter(|rule| rule.signal == signal).find_map(|rule| match rule.condition {
        Condition::Above(_) => Some(false),
        Condition::Below(_) => Some(true),
        _ => None,
    });
    by_rule.unwrap_or_else(|| signal.is_worse_when_low() || matches!(signal, Signal::Ready | Signal::Signing))
}

/// Logarithmic, so that seconds, shares and balances all fit, and in the order of the values.
fn encode(micros: i64) -> i16 {
    let code = whole((float(micros) / 1e6 / SMALL).asinh() * CODES_PER_FACTOR_E);
    i16::try_from(code.clamp((GAP + 1).into(), i16::MAX.into())).unwrap_or(GAP)
}

fn decode(code: i16) -> f64 {
    (f64::from(code) / CODES_PER_FACTOR_E).sinh() * SMALL
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAG: [(Signal, bool); 1] = [(Signal::HeadLag, false)];

    fn history(step: u64, samples: impl IntoIterator<Item = (u64, i64)>) -> SignalHistory {
        let mut replica = ReplicaHistory::new(step);
        for (second, lag) in samples {
            replica.note(&LAG, |_| Some(lag * 1_000_000), Mono(HOUR + 1000 * second));
        }
        let policy = PolicyHistory {
            signals: LAG.into(),
            replicas: [("a".into(), replica)].into(),
            ..PolicyHistory::default()
        };
        SignalHistory { policies: [(Key::default(), policy)].into(), fine: 0 }
    }

    fn read_minutes(history: &SignalHistory, until: u64, points: usize) -> Vec<Option<f64>> {
        let window = Window { until: Mono(HOUR + until * COARSE), step: COARSE, points };
        history.read(&Key::default(), "a", Signal::HeadLag, window).unwrap()
    }

    #[test]
    fn short_peak_stays_visible_and_time_without_samples_is_a_gap() {
        let samples = [(0, 1), (5, 40), (10, 2), (60, 3), (300, 7)];
        for step in [FINE, COARSE] {
            let expected = [Some(40.0), Some(3.0), None, None, None, Some(7.0), None];
            assert_eq!(read_minutes(&history(step, samples), 7, 7), expected, "{step}");
        }
    }

    #[test]
    fn values_of_more_than_an_hour_ago_do_not_return() {
        let history = history(COARSE, [(0, 9), (7_290, 1)]);
        assert_eq!(read_minutes(&history, 122, 122).into_iter().flatten().collect::<Vec<_>>(), [1.0]);
    }

    #[test]
    fn codes_keep_the_order_and_three_digits() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..10_000 {
            let [a, b] = [(); 2].map(|()| random.i64(-(1 << 60)..1 << 60) >> random.u32(0..60));
            assert!(a > b || encode(a) <= encode(b), "{a} {b}");
            let (exact, kept) = (float(a) / 1e6, decode(encode(a)));
            assert!((kept - exact).abs() <= exact.abs() * 0.001 + 1e-6, "{exact} became {kept}");
        }
    }

    #[test]
    fn steady_signal_reads_like_one_whose_points_are_written_out() {
        for seed in 0..200 {
            let (mut random, mut now) = (fastrand::Rng::with_seed(seed), Mono(seed * 7_000));
            let (mut lazy, mut written) = (ReplicaHistory::new(COARSE), ReplicaHistory::new(COARSE));
            written.note(&LAG, |_| None, Mono(0));
            written.add_ring(0);
            let mut value = None;
            for _ in 0..300 {
                now =
                    now.plus(if random.u8(..60) == 0 { random.u64(..2 * HOUR) } else { random.u64(..2 * COARSE) });
                if random.u8(..40) == 0 {
                    value = random.bool().then(|| random.i64(0..3) * 1_000_000);
                }
                let [lazy, written] = [&mut lazy, &mut written].map(|replica| {
                    replica.note(&LAG, |_| value, now);
                    let last = now.0 / COARSE;
                    (last.saturating_sub(70)..last + 2).map(|period| replica.read(0, period)).collect::<Vec<_>>()
                });
                assert_eq!(lazy, written, "seed {seed}");
            }
        }
    }

    /// The bytes for 10,000 replicas, all of whose signals have these values in turn.
    fn measure_fleet(values: [i64; 2]) -> usize {
        let signals = [LAG[0]; MOST_SIGNALS];
        let replicas = (0..10_000).map(|number| {
            let mut replica = ReplicaHistory::new(if number < MOST_FINE { FINE } else { COARSE });
            // Signals are found one by one.
            for known in (1..=MOST_SIGNALS).step_by(5) {
                for value in values {
                    replica.note(&signals[..known], |_| Some(value), Mono(0));
                }
            }
            (format!("a-statefulset-with-a-long-name-{number}"), replica)
        });
        let policy = PolicyHistory { replicas: replicas.collect(), ..PolicyHistory::default() };
        SignalHistory { policies: [(Key::default(), policy)].into(), fine: 0 }.size()
    }

    #[test]
    fn ten_thousand_replicas_take_less_than_28_megabytes_and_a_tenth_if_nothing_changes() {
        let [changing, steady] = [[1, 1_000_000], [1, 1]].map(measure_fleet);
        assert!((19_000_000..28_000_000).contains(&changing) && steady < 3_000_000, "{changing} {steady}");
    }
}
