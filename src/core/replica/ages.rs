//! Some ages count from this process's first poll, because a pod shows only a counter. They go on from what the process
//! before had measured, for as long as the pod shows no work.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::LONGEST_GAP;
use crate::health::PAUSE;
use crate::signal::{LatestValues, Mono, Poll, Reported, Signal, Unknown, Value, metrics::ATTESTATIONS};

/// Each with the counter of its work, if the pod reports one.
const AGES: [(Signal, Option<Signal>); 3] =
    [(Signal::LastSignedAge, Some(ATTESTATIONS)), (Signal::RelayEventsAge, None), (Signal::RelayBacklogAge, None)];
/// A source and its poll note the time a moment apart (milliseconds).
const MARGIN: u64 = 1_000;
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResumedAges(Box<[Age]>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Age {
    signal: Signal,
    /// Milliseconds.
    before: u64,
    /// The counter of its work.
    count: Option<i64>,
    #[serde(skip)]
    first_read_at: Option<Mono>,
}

fn to_count(micros: i128) -> Option<i64> {
    (micros / 1_000_000).try_into().ok()
}

impl ResumedAges {
    /// Those that are longer than a pause now.
    #[must_use]
    pub fn update(&self, values: &LatestValues) -> Self {
        let update = |(signal, counter): (Signal, Option<Signal>)| {
            let unread = || self.0.iter().find(|age| age.signal == signal).map(|age| age.before);
            let measured = values.last_known(signal).next().and_then(|age| u64::try_from(age.micros / 1_000).ok());
            let count = counter.and_then(|counter| to_count(values.last_known(counter).next()?.micros));
            let before =
                measured.or_else(unread).filter(|age| *age >= PAUSE && count.is_some() == counter.is_some())?;
            Some(Age { signal, before, count, first_read_at: None })
        };
        Self(AGES.into_iter().filter_map(update).collect())
    }

    /// They go on after a short `gap`. A counter that has not moved proves that a gap of any length had no work.
    #[must_use]
    pub fn resume(self, gap: Duration) -> Self {
        let resume = |age: Age| match age.count {
            Some(_) => Some(Age { before: Mono(age.before).after(gap).0, ..age }),
            None => (gap <= LONGEST_GAP).then_some(age),
        };
        Self(self.0.into_iter().filter_map(resume).collect())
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
                || (age.count.is_some() && read(ATTESTATIONS).and_then(to_count) != age.count);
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
