//! Polls every source of every target at its own interval, so that none delays another.

use std::{
    any::Any,
    collections::BTreeMap,
    future::Future,
    hash::{DefaultHasher, Hash, Hasher},
    panic::AssertUnwindSafe,
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures::FutureExt;
use mainstay_core::{
    fleet::TargetKey,
    policy,
    signal::{Mono, Poll, Signal, Unknown, text::excerpt},
};
use mainstay_net::Clock;
use parking_lot::Mutex;
use tokio::{
    sync::{Semaphore, mpsc, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use super::{Flag, Scheduled, source::Source};

/// The most simultaneous polls of targets that answer soon, and of the others.
pub const SIMULTANEOUS_POLLS: usize = 256;
/// So many times more may wait for silent targets, as when a zone fails. That costs little more than a socket.
const WAITING_FACTOR: usize = 8;
/// Simultaneous polls that each namespace can have beside these, whatever the others do.
const RESERVED: usize = 8;
/// A target whose last poll took longer waits with others like it: hundreds of silent targets must not delay those that
/// answer.
const SLOW: Duration = Duration::from_secs(1);
/// A poll makes room for the next after this time, if meanwhile another was answered within [`QUICK`]. Otherwise this process may be
/// the slow one, and more polls at once would make sound targets time out.
const WAITS_AFTER: Duration = Duration::from_millis(250);
const QUICK: Duration = Duration::from_millis(125);

/// The first probes share so few offsets in their interval, because waking with cold caches is much of the cost of a poll. Further
/// ones get more, so that they do not wait for each other.
const FIRST_PROBES: usize = 2_000;
const FEW_OFFSETS: u64 = 25;

/// Shortest time between the polls of a target that has just stopped answering (milliseconds).
const REPEAT_EVERY: u64 = 1_000;
/// For how many of its intervals such a target is polled that often.
const REPEAT_FOR: u64 = 3;

/// The heights at which the nodes of a network are compared. They change as its head rises.
pub type Asks = watch::Receiver<Arc<[u64]>>;

/// Identifies one probe of one target.
#[derive(Debug)]
pub struct ProbeKey {
    pub target: TargetKey,
    pub source: String,
    /// The kind of the source, as a metric label.
    pub kind: &'static str,
    /// Set after each poll, for the next.
    pub doubt: Flag,
}

impl ProbeKey {
    pub fn new(target: TargetKey, source: &policy::Source) -> Arc<Self> {
        Arc::new(Self { target, source: source.name.clone(), kind: source.kind.name(), doubt: Flag::default() })
    }

    /// See [`super::Demand::seed`].
    pub fn seed(&self) -> u64 {
        hash_of(&self.target)
    }
}

impl Hash for ProbeKey {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.target, &self.source, self.kind).hash(hasher);
    }
}

/// One source of one target.
#[derive(Debug)]
pub struct Probe<K, S> {
    /// Identifies the target, and the source if the target has several. Its hash decides at which point of the interval the
    /// source is polled.
    pub key: K,
    pub source: S,
    /// Its namespace.
    pub share: String,
    pub every: Duration,
    /// Whether a failed poll is repeated at once, for a few intervals after the last answer. Such a probe also makes up for a
    /// tick that a long poll has skipped.
    pub repeats_failures: bool,
    /// Heights at which the source reports its block.
    pub asks: Asks,
}

/// The shared state of all probes.
pub struct Runner<K> {
    clock: Arc<dyn Clock>,
    out: mpsc::Sender<(K, Poll)>,
    permits: Arc<Permits>,
}

struct Permits {
    soon: Semaphore,
    slow: Semaphore,
    waiting: Semaphore,
    /// How many polls were answered quickly.
    quick_answers: AtomicU64,
    reserved: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

impl Permits {
    /// Those of a namespace; kept as long as it has a probe.
    fn of(&self, share: &str) -> Arc<Semaphore> {
        let mut reserved = self.reserved.lock();
        reserved.retain(|_, permits| permits.strong_count() > 0);
        let known = reserved.get(share).and_then(Weak::upgrade);
        known.unwrap_or_else(|| {
            let own = Arc::new(Semaphore::new(RESERVED));
            reserved.insert(share.to_owned(), Arc::downgrade(&own));
            own
        })
    }
}

impl<K: Clone + Hash + Send + Sync + 'static> Runner<K> {
    /// A runner that sends polls to `out`, with at most `simultaneous` at once for each speed.
    ///
    /// When `out` is full the probes wait. Samples carry the time of their observation, so a delayed one is recognised as
    /// old.
    pub fn new(clock: Arc<dyn Clock>, out: mpsc::Sender<(K, Poll)>, simultaneous: usize) -> Self {
        let permits = Permits {
            soon: Semaphore::new(simultaneous),
            slow: Semaphore::new(simultaneous),
            waiting: Semaphore::new(simultaneous * WAITING_FACTOR),
            quick_answers: AtomicU64::new(0),
            reserved: Mutex::default(),
        };
        Self { clock, out, permits: Arc::new(permits) }
    }

    /// Polls until `stop`, or until the receiver is dropped. The caller spawns one task per probe.
    ///
    /// At most one poll is running; ticks that pass meanwhile are skipped, except as [`Probe::repeats_failures`] says. A poll that
    /// panics is one failed poll.
    pub fn run<S: Source + 'static>(
        &self,
        mut probe: Probe<K, S>,
        stop: CancellationToken,
    ) -> impl Future<Output = ()> + Send + 'static {
        let (clock, out, permits) = (Arc::clone(&self.clock), self.out.clone(), Arc::clone(&self.permits));
        let own = permits.of(&probe.share);
        let offsets = if Arc::strong_count(&permits) <= FIRST_PROBES { FEW_OFFSETS } else { 4 * FEW_OFFSETS };
        async move {
            // Pinned in place: `run_until_cancelled` would otherwise keep two copies of it for each probe.
            let polling = std::pin::pin!(async {
                let every = u64::try_from(probe.every.as_millis()).unwrap_or(u64::MAX).max(1);
                let phase = phase(&probe.key, every, offsets);
                let (mut slow, mut repetition) = (false, Repetition::default());
                loop {
                    let (now, repeat_at) = (clock.mono(), repetition.repeat_at.filter(|_| probe.repeats_failures));
                    let wait = until_next(now, every, phase).min(repeat_at.map_or(every, |at| at.since(now)));
                    tokio::time::sleep(Duration::from_millis(wait)).await;
                    // Boxed: inline, the state of a poll and its result would take their kilobytes between polls too.
                    let polled = Box::pin(async {
                        // The target's deadline starts inside the poll, so waiting here does not count against the target.
                        let common = if slow { &permits.slow } else { &permits.soon };
                        let mut permit = tokio::select! {
                            biased;
                            permit = common.acquire() => permit,
                            permit = own.acquire() => permit,
                        };
                        let (begun, begun_at) = (Instant::now(), clock.mono());
                        probe.source.note_delay(begun_at.since(now.plus(wait)), begun_at);
                        let asks = Arc::clone(&probe.asks.borrow());
                        let mut polling = std::pin::pin!(guarded(&mut probe.source, clock.as_ref(), &asks));
                        let poll = loop {
                            let before = permits.quick_answers.load(Ordering::Relaxed);
                            if let Ok(poll) = tokio::time::timeout(WAITS_AFTER, &mut polling).await {
                                break poll;
                            }
                            if permits.quick_answers.load(Ordering::Relaxed) > before {
                                permit = permits.waiting.try_acquire().or(permit);
                                break polling.await;
                            }
                        };
                        let is_quick = begun.elapsed() <= QUICK && poll.whole(Signal::Reachable) == Some(1);
                        permits.quick_answers.fetch_add(is_quick.into(), Ordering::Relaxed);
                        drop(permit);
                        slow = begun.elapsed() > SLOW;
                        repetition.note(&poll, every, clock.mono());
                        out.send((probe.key.clone(), poll)).await.is_ok()
                    });
                    if !polled.await {
                        return;
                    }
                }
            });
            stop.run_until_cancelled(polling).await;
        }
    }
}

impl Runner<Arc<ProbeKey>> {
    /// Polls in a task of its own. Not generic, so that the loop is compiled with the optimisation of this crate.
    #[inline(never)]
    pub fn spawn(&self, probe: Probe<Arc<ProbeKey>, Scheduled>, stop: CancellationToken) {
        tokio::spawn(self.run(probe, stop));
    }
}

/// Distinguishes a pause from a failure sooner than the interval would, and adds no load to a target that stays down.
#[derive(Default)]
struct Repetition {
    answered_at: Option<Mono>,
    repeat_at: Option<Mono>,
}

impl Repetition {
    fn note(&mut self, poll: &Poll, every: u64, now: Mono) {
        if poll.whole(Signal::Reachable) == Some(1) {
            // A long poll may have passed the next tick, and a hang of its node would be noticed an interval later.
            let repeat_at = (now.since(poll.asked_at) > every / 2).then(|| poll.asked_at.plus(every));
            *self = Self { answered_at: Some(poll.asked_at), repeat_at };
        } else {
            let is_recent = |at: &Mono| poll.asked_at.since(*at) < every.saturating_mul(REPEAT_FOR);
            self.repeat_at = self.answered_at.filter(is_recent).map(|_| poll.asked_at.plus(REPEAT_EVERY));
        }
    }
}

/// One poll; a panic in it becomes a failure on our side.
async fn guarded<S: Source>(source: &mut S, clock: &dyn Clock, asks: &[u64]) -> Poll {
    let asked_at = clock.mono();
    match AssertUnwindSafe(source.poll(clock, asks)).catch_unwind().await {
        Ok(poll) => poll,
        Err(panic) => {
            let why = Unknown::OurSide(format!("the probe panicked: {}", message(panic.as_ref())));
            let values = source.signals().iter().map(|signal| (*signal, Err(why.clone()))).collect();
            Poll { asked_at, observed_at: clock.mono(), values, ..Poll::default() }
        }
    }
}

fn message(panic: &(dyn Any + Send)) -> String {
    let text =
        panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    excerpt(text.unwrap_or("no message").as_bytes())
}

/// The offset of a probe within its interval: derived from the key, so it is stable, and evenly distributed.
fn phase<K: Hash>(key: &K, every: u64, offsets: u64) -> u64 {
    let apart = (every / offsets).max(1);
    hash_of(key) % every / apart * apart
}

fn hash_of(key: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

/// Milliseconds until the next instant that is `phase` after a multiple of `every`; at least 1, at most `every`.
fn until_next(now: Mono, every: u64, phase: u64) -> u64 {
    let since = (now.0 % every + every - phase % every) % every;
    every - since
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_tick_is_always_in_the_future() {
        assert_eq!(until_next(Mono(0), 1000, 0), 1000);
        assert_eq!(until_next(Mono(0), 1000, 250), 250);
        assert_eq!(until_next(Mono(249), 1000, 250), 1);
        assert_eq!(until_next(Mono(250), 1000, 250), 1000);
        assert_eq!(until_next(Mono(7_777), 1000, 250), 473);
        assert_eq!(until_next(Mono(5), 1, 0), 1);
    }

    #[test]
    fn polls_are_spread_over_the_interval() {
        let mut tenths = [0; 10];
        for target in 0..1000 {
            tenths[usize::try_from(phase(&format!("val-{target}"), 1000, 100) / 100).unwrap()] += 1;
        }
        assert!(tenths.into_iter().all(|fired| (50..=150).contains(&fired)), "{tenths:?}");
    }
}
