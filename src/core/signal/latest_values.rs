//! The latest values of one target: one record per signal and source. No clock, no I/O.

use super::{
    HeadHistory, LastKnown, Mono, Poll, Reading, SIGNALS, Sample, Signal, Unit, Unknown, Value,
    past_numbers::PastNumbers,
};

/// Heads of sources that are polled at different times differ by the blocks in between. A larger difference is a
/// contradiction.
const HEADS_APART: u64 = 100;

/// The latest observation of every signal of one target, per source.
///
/// Sources are ranked in the order in which the policy names them. The first one that provides a signal counts; another one
/// that contradicts it makes the signal unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(default)]
pub struct LatestValues {
    /// Sorted by signal, then by rank.
    #[serde(skip)]
    records: Vec<Record>,
    /// The custom signals that have had a record.
    #[serde(skip)]
    custom: Box<[Signal]>,
    /// See [`super::Reported::subjects`]. Not in the records, because few targets have any.
    #[serde(skip)]
    subjects: Vec<(Signal, String)>,
    /// See [`super::Reported::balances`].
    #[serde(skip)]
    pub balances: Box<[(String, i64)]>,
    pub heads: HeadHistory,
    /// What shows that the newest failed poll is the target's fault, other than a successful probe elsewhere.
    #[serde(skip)]
    pub fault: Option<Fault>,
}

/// A failed poll that cannot be a fault of Mainstay's network or of the policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fault {
    /// A port that is known to answer accepts connections, and does not answer.
    Hung,
    /// Its answer is unusable, while those of other targets of the policy are not.
    Errors,
}

/// The place of a signal in [`SIGNALS`], followed by the custom ones of the target. A [`Signal`] has room for a name, and would
/// be a third of a record.
type SignalNumber = u16;

/// The latest observation of one signal by one source.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Record {
    signal: SignalNumber,
    unit: Unit,
    rank: u8,
    value: Result<Value, Unknown>,
    asked_at: Mono,
    observed_at: Mono,
    /// Milliseconds, up to 49 days. Narrow, because a large fleet has hundreds of thousands of records.
    stale_after: u32,
    /// `None` until the first number, which about half of the records never get.
    past: Option<Box<PastNumbers>>,
}

/// The newest observation of a signal, known or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Latest<'a> {
    /// The value, or why there is none.
    pub value: &'a Result<Value, Unknown>,
    /// When the request for it was sent.
    pub asked_at: Mono,
    /// When the answer was complete.
    pub observed_at: Mono,
    /// For how long it is valid (milliseconds).
    pub stale_after: u64,
    /// The highest whole number seen, and when it was first seen.
    pub peak: Option<(u64, Mono)>,
    /// The whole number of the previous sample, and when that was observed.
    pub before: Option<(u64, Mono)>,
}

impl Record {
    fn new(signal: SignalNumber, unit: Unit, rank: u8) -> Self {
        Self {
            signal,
            unit,
            rank,
            value: Err(Unknown::NotYet),
            asked_at: Mono(0),
            observed_at: Mono(0),
            stale_after: 0,
            past: None,
        }
    }

    fn take(&mut self, value: &Result<Value, Unknown>, poll: &Poll, stale_after: u64) {
        if self.observed_at > poll.observed_at {
            return;
        }
        let checked = match (value, &mut self.past) {
            (Ok(Value::Whole(height)), Some(past)) if self.unit == Unit::Height => past.check_height(*height),
            _ => Ok(()),
        };
        let value = checked.and_then(|()| value.clone());
        if let Ok(number @ (Value::Whole(_) | Value::Micros(_))) = &value {
            let previous = self.value.as_ref().ok().and_then(Value::whole).map(|whole| (whole, self.observed_at));
            self.past.get_or_insert_default().note(number, poll.observed_at, previous);
        }
        self.value = value;
        self.asked_at = poll.asked_at;
        self.observed_at = poll.observed_at;
        self.stale_after = u32::try_from(stale_after).unwrap_or(u32::MAX);
    }

    fn offers(&self) -> bool {
        self.value != Err(Unknown::Unsupported)
    }

    /// Whether another source of the same signal reports a value that cannot be true as well.
    fn contradicts(&self, other: &Self) -> bool {
        let apart = self.observed_at.since(other.observed_at).max(other.observed_at.since(self.observed_at));
        if apart > self.stale_after.min(other.stale_after).into() {
            return false;
        }
        match (&self.value, &other.value) {
            (Ok(Value::Whole(one)), Ok(Value::Whole(two))) => match self.unit {
                Unit::Flag => one != two,
                Unit::Height => one.abs_diff(*two) > HEADS_APART,
                _ => false,
            },
            _ => false,
        }
    }

    fn latest(&self) -> Latest<'_> {
        Latest {
            value: &self.value,
            asked_at: self.asked_at,
            observed_at: self.observed_at,
            stale_after: self.stale_after.into(),
            peak: self.past.as_deref().and_then(PastNumbers::peak),
            before: self.past.as_deref().and_then(PastNumbers::before),
        }
    }
}

impl LatestValues {
    /// Stores the result of polling the source with this rank; it is valid for `stale_after` milliseconds. Observations
    /// older than the stored one are dropped.
    pub fn file(&mut self, poll: &Poll, rank: u8, stale_after: u64) {
        let known = self.records.len();
        for (signal, value) in &poll.values {
            if self.find_number(signal).is_none() {
                self.custom = self.custom.iter().chain([signal]).copied().collect();
            }
            let Some(number) = self.find_number(signal) else { continue };
            let place = self.find_place(number, rank).unwrap_or_else(|place| {
                // Doubling would leave a gap in the heap beside each target's records.
                if self.records.len() == self.records.capacity() {
                    self.records.reserve_exact(poll.values.len());
                }
                self.records.insert(place, Record::new(number, signal.unit(), rank));
                place
            });
            self.records[place].take(value, poll, stale_after);
        }
        let mut subjects = std::mem::take(&mut self.subjects);
        let counts = |signal: &Signal| self.rank_of(*signal) == Some(rank);
        subjects.retain(|(signal, _)| poll.value(*signal).is_none_or(Result::is_err) || !counts(signal));
        subjects.extend(poll.reported.subjects.iter().filter(|(signal, _)| counts(signal)).cloned());
        self.subjects = subjects;
        let is_owner = || self.owner(Signal::WalletBalance).is_some_and(|record| record.rank == rank);
        if poll.value(Signal::WalletBalance).is_some_and(Result::is_ok) && is_owner() {
            self.balances = poll.reported.balances.as_slice().into();
        }
        if self.records.len() > known {
            self.records.shrink_to_fit();
        }
    }

    /// Removes the values of sources with this rank or a higher one, after the policy's sources changed.
    pub fn forget_from(&mut self, rank: u8) {
        self.records.retain(|record| record.rank < rank);
    }

    /// Removes the values of the source with this rank.
    pub fn forget(&mut self, rank: u8) {
        self.records.retain(|record| record.rank != rank);
    }

    /// The newest observation of a signal, from the source that counts.
    pub fn latest(&self, signal: Signal) -> Option<Latest<'_>> {
        static DISAGREE: Result<Value, Unknown> = Err(Unknown::Disagree);
        let owner = self.owner(signal)?;
        let latest = owner.latest();
        // Each source has a port of its own, so they may differ in this signal.
        let contested = signal != Signal::Reachable && self.of(signal).any(|other| other.contradicts(owner));
        Some(if contested { Latest { value: &DISAGREE, ..latest } } else { latest })
    }

    /// The chain or channel that the last value of a signal is about.
    pub fn subject(&self, signal: Signal) -> Option<&str> {
        self.subjects.iter().find(|(of, _)| *of == signal).map(|(_, subject)| subject.as_str())
    }

    /// The record of the source that counts.
    fn owner(&self, signal: Signal) -> Option<&Record> {
        let mut records = self.of(signal);
        records.clone().find(|record| record.offers()).or_else(|| records.next())
    }

    /// The rank of the source that counts for a signal.
    pub fn rank_of(&self, signal: Signal) -> Option<u8> {
        self.owner(signal).map(|record| record.rank)
    }

    /// When a signal was last seen to rise to a new peak.
    pub fn last_rise(&self, signal: Signal) -> Option<Mono> {
        self.owner(signal)?.past.as_ref()?.last_rise()
    }

    /// The current reading of a signal.
    pub fn read(&self, signal: Signal, now: Mono) -> Reading {
        let Some(latest) = self.latest(signal) else {
            return Reading::Unknown(Unknown::NotYet);
        };
        let age = now.since(latest.observed_at);
        match latest.value {
            _ if age > latest.stale_after => Reading::Unknown(Unknown::Stale(age)),
            Err(why) => Reading::Unknown(why.clone()),
            Ok(value) => Reading::Known(Sample {
                value: value.clone(),
                asked_at: latest.asked_at,
                observed_at: latest.observed_at,
            }),
        }
    }

    /// The newest value of a signal from the source with this rank, whatever the others report.
    pub fn reported_by(&self, signal: Signal, rank: u8, now: Mono) -> Option<Sample> {
        let place = self.find_place(self.find_number(&signal)?, rank).ok()?;
        let Record { value, asked_at, observed_at, stale_after, .. } = &self.records[place];
        let value = value.as_ref().ok().filter(|_| now.since(*observed_at) <= (*stale_after).into())?;
        Some(Sample { value: value.clone(), asked_at: *asked_at, observed_at: *observed_at })
    }

    /// The last number of a signal from each source, however old and whatever the others report.
    pub fn last_known(&self, signal: Signal) -> impl Iterator<Item = LastKnown> {
        self.of(signal).filter_map(|record| record.past.as_ref()?.last())
    }

    fn of(&self, signal: Signal) -> impl Iterator<Item = &Record> + Clone {
        let number = self.find_number(&signal);
        let start = self.records.partition_point(|record| Some(record.signal) < number);
        self.records[start..].iter().take_while(move |record| Some(record.signal) == number)
    }

    fn find_number(&self, signal: &Signal) -> Option<SignalNumber> {
        let among_custom = || self.custom.iter().position(|known| known == signal);
        signal.place().or_else(|| (SIGNALS.len() + among_custom()?).try_into().ok())
    }

    /// Where the record is, or else where it belongs.
    fn find_place(&self, signal: SignalNumber, rank: u8) -> Result<usize, usize> {
        self.records.binary_search_by_key(&(signal, rank), |record| (record.signal, record.rank))
    }

    /// The highest value of the signal, and when it was first reached. Kept while the signal is unknown.
    pub fn peak(&self, signal: Signal) -> Option<(u64, Mono)> {
        self.latest(signal).and_then(|latest| latest.peak)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn poll(at: u64, signal: Signal, value: Result<Value, Unknown>) -> Poll {
        Poll { asked_at: Mono(at), observed_at: Mono(at + 1), values: vec![(signal, value)], ..Poll::default() }
    }

    fn heads(of: &[(u64, u8, Result<u64, Unknown>)]) -> LatestValues {
        let mut latest_values = LatestValues::default();
        for (at, rank, head) in of {
            latest_values.file(&poll(*at, Signal::Head, head.clone().map(Value::Whole)), *rank, 100);
        }
        latest_values
    }

    #[test]
    fn record_stays_small() {
        assert!(size_of::<Record>() <= 64 && size_of::<PastNumbers>() <= 88, "each target has about 25 of them");
    }

    #[test]
    fn standard_and_custom_signals_keep_their_own_values() {
        let [first, second, absent] =
            ["custom/z", "custom/a", "custom/m"].map(|name| Signal::named(name).unwrap());
        let signals = || [first].into_iter().chain(SIGNALS.iter().copied()).chain([second]).zip(0..);
        let mut latest_values = LatestValues::default();
        for at in [0, 10] {
            for (signal, number) in signals() {
                latest_values.file(&poll(at, signal, Ok(Value::Whole(number + at))), 1, 100);
            }
        }
        for (signal, number) in signals() {
            assert_eq!(latest_values.read(signal, Mono(20)).whole(), Some(number + 10), "{signal:?}");
        }
        assert_eq!(latest_values.read(absent, Mono(20)), Reading::Unknown(Unknown::NotYet));
    }

    #[test]
    fn sample_is_known_until_it_is_stale() {
        assert_eq!(LatestValues::default().read(Signal::Head, Mono(0)), Reading::Unknown(Unknown::NotYet));
        let latest_values = heads(&[(99, 0, Ok(7))]);
        assert_eq!(latest_values.read(Signal::Head, Mono(200)).whole(), Some(7));
        assert_eq!(latest_values.read(Signal::Head, Mono(201)), Reading::Unknown(Unknown::Stale(101)));
    }

    #[test]
    fn each_source_can_be_read_separately() {
        let latest_values = heads(&[(0, 1, Err(Unknown::Unsupported)), (10, 2, Ok(7)), (10, 3, Ok(9_000))]);
        let reported =
            |rank, now| latest_values.reported_by(Signal::Head, rank, Mono(now)).map(|sample| sample.value);
        assert_eq!(
            (reported(1, 20), reported(2, 20), reported(3, 20)),
            (None, Some(Value::Whole(7)), Some(Value::Whole(9_000)))
        );
        assert_eq!((reported(2, 112), reported(4, 20)), (None, None));
    }

    #[test]
    fn failed_poll_hides_the_value_but_not_the_peak() {
        let latest_values = heads(&[(0, 0, Ok(7)), (10, 0, Err(Unknown::NoAnswer))]);
        assert_eq!(latest_values.read(Signal::Head, Mono(12)), Reading::Unknown(Unknown::NoAnswer));
        assert_eq!(latest_values.peak(Signal::Head), Some((7, Mono(1))));
    }

    #[test]
    fn last_number_of_each_source_outlives_failed_polls() {
        let latest_values =
            heads(&[(0, 0, Ok(7)), (10, 0, Err(Unknown::NoAnswer)), (20, 0, Ok(7)), (5, 1, Ok(9))]);
        let last: Vec<_> = latest_values.last_known(Signal::Head).collect();
        let known = |micros, since, until| LastKnown { micros, since: Mono(since), until: Mono(until) };
        assert_eq!(last, [known(7_000_000, 1, 21), known(9_000_000, 6, 6)]);
        assert_eq!(latest_values.last_known(Signal::Peers).count(), 0);
    }

    #[test]
    fn older_observation_never_replaces_a_newer_one() {
        assert_eq!(heads(&[(10, 0, Ok(9)), (5, 0, Ok(8))]).read(Signal::Head, Mono(12)).whole(), Some(9));
    }

    #[test]
    fn deep_fall_of_the_head_needs_a_second_sample() {
        let small = heads(&[(0, 0, Ok(1000)), (10, 0, Ok(990))]);
        assert_eq!(small.read(Signal::Head, Mono(11)).whole(), Some(990));
        let once = heads(&[(0, 0, Ok(1000)), (10, 0, Ok(3))]);
        let read = once.read(Signal::Head, Mono(11));
        assert!(matches!(&read, Reading::Unknown(Unknown::Invalid(why)) if why.contains("1000 to 3")), "{read:?}");
        let back = heads(&[(0, 0, Ok(1000)), (10, 0, Ok(3)), (20, 0, Ok(1001))]);
        assert_eq!(back.read(Signal::Head, Mono(21)).whole(), Some(1001));
        let twice = heads(&[(0, 0, Ok(1000)), (10, 0, Ok(3)), (20, 0, Ok(5))]);
        assert_eq!(twice.read(Signal::Head, Mono(21)).whole(), Some(5));
        assert_eq!(twice.peak(Signal::Head), Some((5, Mono(21))));
        let falling = heads(&[(0, 0, Ok(1000)), (10, 0, Ok(300)), (20, 0, Ok(5))]);
        assert_eq!(falling.read(Signal::Head, Mono(21)).whole(), None, "it keeps falling");
    }

    #[test]
    fn first_source_counts_and_a_contradiction_is_unknown() {
        let near = heads(&[(0, 0, Ok(1000)), (5, 1, Ok(1010))]);
        assert_eq!(near.read(Signal::Head, Mono(6)).whole(), Some(1000));
        let far = heads(&[(0, 0, Ok(1000)), (5, 1, Ok(2000))]);
        assert_eq!(far.read(Signal::Head, Mono(6)), Reading::Unknown(Unknown::Disagree));
        let old = heads(&[(0, 1, Ok(2000)), (500, 0, Ok(1000))]);
        assert_eq!(old.read(Signal::Head, Mono(501)).whole(), Some(1000), "a stale value is no contradiction");
    }

    #[test]
    fn unsupported_signal_is_read_from_the_next_source() {
        let latest_values = heads(&[(0, 0, Err(Unknown::Unsupported)), (0, 1, Ok(5))]);
        assert_eq!(latest_values.read(Signal::Head, Mono(2)).whole(), Some(5));
        let broken = heads(&[(0, 0, Err(Unknown::NoAnswer)), (0, 1, Ok(5))]);
        assert_eq!(broken.read(Signal::Head, Mono(2)), Reading::Unknown(Unknown::NoAnswer));
    }
}
