//! A validator or a signer works while its counters rise. Times are milliseconds.

use serde::{Deserialize, Serialize};

use crate::{
    policy::WorkMetrics,
    signal::{CounterReading, Mono},
};

/// A new process shows its duties and its counters within this time.
const SHOWN_WITHIN: u64 = 120_000;

/// The counters of one replica, across its processes: a restart does not end a pause.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Counters {
    all: Vec<Counter>,
    #[serde(skip)]
    pub read_at: Mono,
    /// The first reading of its process.
    started_at: Option<Mono>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Counter {
    last: CounterReading,
    is_due: bool,
    /// The head and the counter's own sign of progress when time was last added to the pause, and the time since.
    #[serde(skip)]
    progress: (Option<u64>, Option<u64>),
    #[serde(skip)]
    pending: u64,
    pause: u64,
    /// The same while the counter is not on the page. It may have another name in this release, so that proves nothing.
    #[serde(skip)]
    absent_for: u64,
    /// A time after which it has risen.
    #[serde(skip)]
    rose_at: Option<Mono>,
}

/// What decides whether a pause is the replica's own fault.
#[derive(Clone, Copy, Debug)]
pub struct Circumstances {
    /// The highest head of the chain, if any node shows one.
    pub head: Option<u64>,
    /// A longer pause of the chain is no time in which it could have signed.
    pub longest_block: u64,
    /// Whether it waits for its beacon node or the like.
    pub is_hindered: bool,
    pub now: Mono,
}

impl Counters {
    pub const fn note_new_process(&mut self) {
        self.started_at = None;
    }

    pub fn note(&mut self, readings: &[CounterReading], work: &WorkMetrics, circumstances: Circumstances) {
        let Circumstances { head, longest_block, is_hindered, now } = circumstances;
        let (is_first, before) = (self.started_at.is_none(), std::mem::replace(&mut self.read_at, now));
        let runs_for = now.since(*self.started_at.get_or_insert(now));
        self.all.resize(readings.len(), Counter::default());
        for ((counter, reading), written) in self.all.iter_mut().zip(readings).zip(&work.counters) {
            let (last, has_counted) = (std::mem::replace(&mut counter.last, *reading), reading.count > Some(0));
            let is_due = if written.duties.0.is_empty() {
                counter.is_due || has_counted
            } else {
                reading.has_duties == Some(true)
            };
            if !is_due && runs_for < SHOWN_WITHIN {
                continue;
            }
            counter.is_due = is_due;
            // Some counters begin anew with each epoch.
            let has_risen = !is_first && has_counted && reading.count != last.count;
            counter.rose_at = has_risen.then_some(before).or(counter.rose_at);
            if has_risen || !is_due || is_hindered {
                (counter.pause, counter.absent_for, counter.pending) = (0, 0, 0);
                counter.progress = (head, reading.progress);
            } else if !is_first && (has_counted || runs_for >= work.start_delay) {
                counter.pending = (counter.pending + now.since(before)).min(longest_block);
                counter.add_pending_time(head);
            }
        }
    }

    fn list_due(&self) -> impl Iterator<Item = &Counter> {
        self.all.iter().filter(|counter| counter.is_due)
    }

    /// The longest of the counters that have to rise; `None` without duties.
    pub fn find_pause(&self) -> Option<u64> {
        self.list_due().map(|counter| counter.pause).max()
    }

    /// A time after which any of them has risen.
    pub fn find_last_rise(&self) -> Option<Mono> {
        self.list_due().filter_map(|counter| counter.rose_at).max()
    }

    /// Whether one has to rise, and has not been on the page for this long.
    pub fn is_any_absent_for(&self, time: u64) -> bool {
        self.list_due().any(|counter| counter.last.count.is_none() && counter.absent_for > time)
    }

    /// Whether the page says anything about its duties.
    pub fn are_duties_known(&self, work: &WorkMetrics) -> bool {
        self.all.iter().zip(&work.counters).any(|(counter, written)| {
            counter.last.has_duties.is_some() || (written.duties.0.is_empty() && counter.last.count.is_some())
        })
    }
}

impl Counter {
    fn add_pending_time(&mut self, head: Option<u64>) {
        let has_moved = |now: Option<u64>, before| now.is_none() || now != before;
        if has_moved(head, self.progress.0) && has_moved(self.last.progress, self.progress.1) {
            let total = if self.last.count.is_some() { &mut self.pause } else { &mut self.absent_for };
            *total += std::mem::take(&mut self.pending);
            self.progress = (head, self.last.progress);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::ClientPlan;

    /// `at`: the count and the chain's head at each second.
    fn follow(
        counters: &mut Counters,
        client: &str,
        seconds: std::ops::Range<u64>,
        at: impl Fn(u64) -> (CounterReading, u64),
    ) -> Option<u64> {
        let client = ClientPlan::shipped(client).unwrap();
        for second in seconds.step_by(5) {
            let (reading, head) = at(second);
            let circumstances = Circumstances {
                head: Some(head),
                longest_block: 20_000,
                is_hindered: false,
                now: Mono(second * 1_000),
            };
            counters.note(&[reading], client.work.as_ref().unwrap(), circumstances);
        }
        counters.find_pause().map(|pause| pause / 1_000)
    }

    const fn active(count: u64) -> CounterReading {
        CounterReading { count: Some(count), has_duties: Some(true), progress: None }
    }

    #[test]
    fn pause_counts_only_with_duties_and_while_the_others_go_on() {
        let pause =
            |client, at: fn(u64) -> (CounterReading, u64)| follow(&mut Counters::default(), client, 0..601, at);
        assert_eq!(pause("sui", |second| (active(second.min(100)), second)), Some(500));
        assert_eq!(pause("sui", |second| (active(1 + second % 200), second)), Some(0), "epochs");
        assert_eq!(pause("sui", |second| (active(second.min(100)), second.min(100))), Some(0), "a halt");
        assert_eq!(pause("sui", |second| (CounterReading { has_duties: Some(false), ..active(7) }, second)), None);
        assert_eq!(
            pause("polkadot", |second| (
                CounterReading { progress: Some(second.min(100)), ..active(second.min(100)) },
                second
            )),
            Some(0),
            "no finality"
        );
        assert_eq!(pause("parachain", |second| (active(0), second)), None, "a collator outside the set");
        assert_eq!(pause("charon", |second| (active(0), second)), Some(0), "its first count is late");
    }

    #[test]
    fn only_a_signature_ends_a_pause_and_no_restart_does() {
        let counters = &mut Counters::default();
        follow(counters, "polkadot", 0..101, |second| (active(9), second));
        counters.note_new_process();
        assert_eq!(
            follow(counters, "polkadot", 200..230, |second| (
                CounterReading { has_duties: Some(false), ..active(0) },
                second
            )),
            Some(100)
        );
        assert_eq!(follow(counters, "polkadot", 230..240, |second| (active(0), second)), Some(110));
        assert_eq!(follow(counters, "polkadot", 240..241, |second| (active(1), second)), Some(0));
    }

    #[test]
    fn counter_that_is_not_on_the_page_proves_no_pause() {
        let counters = &mut Counters::default();
        assert_eq!(
            follow(counters, "near", 0..600, |second| (CounterReading { count: None, ..active(0) }, second)),
            Some(0)
        );
        assert!(counters.is_any_absent_for(500_000));
    }
}
