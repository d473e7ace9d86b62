//! Some ages count from this process's first poll, because a pod shows only a counter. They go on from what the process
//! before had measured, for as long as the pod shows no work.

use std::time::Duration;

use mainstay_resources::policy::StoredAge;

use super::{LONGEST_GAP, PAUSE};
use crate::signal::{LatestValues, Mono, Poll, Reported, Signal, Unknown, Value, metrics::ATTESTATIONS};

/// Each with the counter of its work, if the pod reports one.
const AGES: [(Signal, Option<Signal>); 3] =
    [(Signal::LastSignedAge, Some(ATTESTATIONS)), (Signal::RelayEventsAge, None), (Signal::RelayBacklogAge, None)];
/// A source and its poll note the time a moment apart (milliseconds).
const MARGIN: u64 = 1_000;
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResumedAges(Box<[Age]>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Age {
    signal: Signal,
    /// Milliseconds.
    before: u64,
    counter: Option<(Signal, i64)>,
    first_read_at: Option<Mono>,
}

fn to_count(micros: i128) -> Option<i64> {
    (micros / 1_000_000).try_into().ok()
}

impl ResumedAges {
    pub fn store(&self, values: &LatestValues) -> Vec<StoredAge> {
        let store = |(signal, counter): (Signal, Option<Signal>)| {
            let unread = || self.0.iter().find(|age| age.signal == signal).map(|age| age.before);
            let measured = values.last_known(signal).next().and_then(|age| u64::try_from(age.micros / 1_000).ok());
            let count = counter.and_then(|counter| to_count(values.last_known(counter).next()?.micros));
            let age =
                measured.or_else(unread).filter(|age| *age >= PAUSE && count.is_some() == counter.is_some())?;
            Some(StoredAge { signal: signal.name().into(), age: age.cast_signed(), count })
        };
        AGES.into_iter().filter_map(store).collect()
    }

    /// `gap`: the time since they were stored.
    pub fn load(&mut self, stored: &[StoredAge], gap: Duration) {
        let load = |(signal, counter): (Signal, Option<Signal>)| {
            let stored = stored.iter().find(|stored| stored.signal == signal.name())?;
            let counter = counter.zip(stored.count);
            // A counter that has not moved proves that the gap had no work either.
            let unseen = if counter.is_some() { gap } else { Duration::ZERO };
            let before = Mono(stored.age.unsigned_abs()).after(unseen).0;
            (counter.is_some() || gap <= LONGEST_GAP).then_some(Age {
                signal,
                before,
                counter,
                first_read_at: None,
            })
        };
        self.0 = AGES.into_iter().filter_map(load).collect();
    }

    /// The poll with the ages that go on; `None` if it has none.
    pub fn continue_in(&mut self, poll: &Poll) -> Option<Poll> {
        let read = |signal| poll.value(signal)?.as_ref().ok()?.micros();
        let (mut ages, mut values) = (std::mem::take(&mut self.0).into_vec(), Vec::new());
        ages.retain_mut(|age| {
            let Some(measured) = read(age.signal).and_then(|micros| u64::try_from(micros / 1_000).ok()) else {
                return true;
            };
            let watched_for = poll.observed_at.since(*age.first_read_at.get_or_insert(poll.observed_at));
            let has_worked = measured + MARGIN < watched_for
                || age.counter.is_some_and(|(counter, count)| read(counter).and_then(to_count) != Some(count));
            // The first reading is 0 whether the pod works or not.
            let value = if watched_for == 0 && measured < MARGIN {
                Err(Unknown::NotYet)
            } else {
                Ok(Value::of_millis(measured.max(age.before.saturating_add(watched_for))))
            };
            values.extend((!has_worked).then_some((age.signal, value)));
            !has_worked
        });
        self.0 = ages.into();
        let others = poll.values.iter().filter(|(signal, _)| values.iter().all(|(known, _)| known != signal));
        let others: Vec<_> = others.filter(|_| !values.is_empty()).cloned().collect();
        (!values.is_empty()).then(|| Poll {
            values: [others, values].concat(),
            reported: Reported::clone(&poll.reported),
            ..*poll
        })
    }
}
