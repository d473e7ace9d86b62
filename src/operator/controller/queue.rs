//! A work queue with one entry per key: duplicates collapse, a key never runs twice at once, the earliest due time counts.
//!
//! The `Controller` of kube-runtime 5.3.0 has no priorities, and does not tell whether keys wait. In a storm both are needed:
//! a validator's step comes first, and reports, inspections and verifications wait until the steps are taken.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    sync::Arc,
};

use mainstay_core::signal::Mono;
use mainstay_net::Clock;
use parking_lot::Mutex;
use tokio::{sync::Notify, task::JoinSet};
use tokio_util::sync::CancellationToken;

/// Work that can wait does so for at most this long (milliseconds).
pub const LONGEST_DEFERRAL: u64 = 60_000;
/// Then it has at least this long to take its turn, which is more than any of it waits before it asks again (milliseconds).
const SHORTEST_TURN: u64 = 15_000;

/// The order of the keys that are due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// Has workers of its own, and so waits for no other key.
    High,
    Normal,
    /// Comes last, until it has waited for [`LONGEST_DEFERRAL`].
    Low,
}

/// Keys with their due times.
pub struct Queue<K> {
    due: Mutex<Due<K>>,
    /// The running calls with their start times.
    begun: Mutex<BTreeMap<K, (Mono, Priority)>>,
    /// Asked when a key becomes due.
    prioritize: Box<dyn Fn(&K) -> Priority + Send + Sync>,
    woken: Notify,
}

/// Each key once, indexed by key and by time, so that lookups do not scan thousands of keys.
struct Due<K> {
    at: BTreeMap<K, Mono>,
    later: BTreeSet<(Mono, K)>,
    /// By priority.
    ready: [BTreeSet<(Mono, K)>; 3],
    /// The keys whose next call has at least the normal priority.
    promoted: BTreeSet<K>,
    is_busy: bool,
    /// The start and the end of the last time in which work that can wait had to.
    deferral: Option<(Mono, Mono)>,
}

impl<K: Ord + Clone> Due<K> {
    fn has_backlog(&self) -> bool {
        self.ready[..Priority::Low as usize].iter().any(|keys| !keys.is_empty())
    }

    fn note_load(&mut self, is_busy: bool, now: Mono) {
        let was_busy = std::mem::replace(&mut self.is_busy, is_busy);
        if was_busy || is_busy {
            let continued = self.deferral.filter(|(_, end)| was_busy || now.since(*end) < SHORTEST_TURN);
            let start = continued.map_or(now, |(start, _)| start);
            self.deferral = Some((start, now.min(start.plus(LONGEST_DEFERRAL))));
        }
    }

    fn push(&mut self, key: K, at: Mono) {
        if self.at.get(&key).is_none_or(|known| *known > at && self.later.remove(&(*known, key.clone()))) {
            self.at.insert(key.clone(), at);
            self.later.insert((at, key));
        }
    }
}

impl<K: Ord + Clone> Queue<K> {
    pub fn new() -> Arc<Self> {
        Self::with_priority(|_| Priority::Normal)
    }

    pub fn with_priority(prioritize: impl Fn(&K) -> Priority + Send + Sync + 'static) -> Arc<Self> {
        let due = Mutex::new(Due {
            at: BTreeMap::new(),
            later: BTreeSet::new(),
            ready: Default::default(),
            promoted: BTreeSet::new(),
            is_busy: false,
            deferral: None,
        });
        Arc::new(Self { due, begun: Mutex::default(), prioritize: Box::new(prioritize), woken: Notify::new() })
    }

    /// Whether a key above [`Priority::Low`] waits for a worker.
    pub fn has_backlog(&self) -> bool {
        self.due.lock().has_backlog()
    }

    /// Since when such keys have waited or run. A break counts only if deferred work has had its turn.
    pub fn busy_since(&self) -> Option<Mono> {
        let due = self.due.lock();
        due.deferral.filter(|_| due.is_busy).map(|(start, _)| start)
    }

    /// Whether a key runs with a priority above the low one.
    pub fn runs_ahead(&self, key: &K) -> bool {
        self.begun.lock().get(key).is_some_and(|(_, priority)| *priority < Priority::Low)
    }

    /// Makes `key` due at `at`, unless it is due earlier already.
    pub fn push(&self, key: K, at: Mono) {
        self.due.lock().push(key, at);
        self.woken.notify_one();
    }

    /// Gives the next call of a queued key at least the normal priority.
    pub fn promote(&self, key: &K) {
        let mut due = self.due.lock();
        let Some(&at) = due.at.get(key) else { return };
        due.promoted.insert(key.clone());
        if let Some(entry) = due.ready[Priority::Low as usize].take(&(at, key.clone())) {
            due.ready[Priority::Normal as usize].insert(entry);
        }
    }

    /// How long the oldest running call has taken (milliseconds); 0 when none runs.
    pub fn oldest(&self, now: Mono) -> u64 {
        self.begun.lock().values().map(|(begun, _)| now.since(*begun)).max().unwrap_or(0)
    }

    /// Begins a due key that does not run and has a free worker, or returns when the next one is due.
    fn pop(&self, now: Mono, concurrency: usize) -> Result<K, Option<Mono>> {
        use Priority::{High, Low, Normal};
        let (mut due, mut begun) = (self.due.lock(), self.begun.lock());
        // The priority of a key that runs may be another when it has ended.
        while let Some(next) =
            due.later.iter().find(|(_, key)| !begun.contains_key(key)).filter(|(at, _)| *at <= now).cloned()
        {
            due.later.remove(&next);
            let lowest = if due.promoted.contains(&next.1) { Normal } else { Low };
            due.ready[(self.prioritize)(&next.1).min(lowest) as usize].insert(next);
        }
        let is_busy = begun.values().any(|(_, priority)| *priority < Low) || due.has_backlog();
        due.note_load(is_busy, now);
        let high = begun.values().filter(|(_, priority)| *priority == High).count();
        // One worker is enough, so that thousands of overdue keys do not shut out the others.
        let is_overdue = begun.values().all(|(_, priority)| *priority != Low)
            && due.ready[Low as usize].first().is_some_and(|(at, _)| now.since(*at) >= LONGEST_DEFERRAL);
        let next = if is_overdue { [High, Low, Normal] } else { [High, Normal, Low] }
            .into_iter()
            .filter(|priority| concurrency > if *priority == High { high } else { begun.len() - high })
            .find_map(|priority| Some((priority, due.ready[priority as usize].pop_first()?.1)));
        let Some((priority, key)) = next else {
            return Err(due.later.iter().find(|(_, key)| !begun.contains_key(key)).map(|(at, _)| *at));
        };
        due.at.remove(&key);
        due.promoted.remove(&key);
        begun.insert(key.clone(), (now, priority));
        Ok(key)
    }
}

/// Runs `work` on each due key, at most `concurrency` at once, until `stop`; then waits for the running calls. `work`
/// returns after how long to call it again (milliseconds), if at all. After a panic the key is retried later.
pub async fn run<K, W, F>(
    name: &'static str,
    queue: Arc<Queue<K>>,
    clock: Arc<dyn Clock>,
    concurrency: usize,
    stop: CancellationToken,
    work: W,
) where
    K: Ord + Clone + Send + std::fmt::Debug + 'static,
    W: Fn(K) -> F,
    F: Future<Output = Option<u64>> + Send + 'static,
{
    const AFTER_PANIC: u64 = 30_000;
    let mut running = JoinSet::new();
    let mut busy: BTreeMap<K, tokio::task::Id> = BTreeMap::new();
    loop {
        let mut wait = None;
        while !stop.is_cancelled() {
            match queue.pop(clock.mono(), concurrency) {
                Ok(key) => {
                    let task = running.spawn(work(key.clone()));
                    busy.insert(key, task.id());
                }
                Err(next) => {
                    wait = next;
                    break;
                }
            }
        }
        if stop.is_cancelled() && running.is_empty() {
            return;
        }
        let sleep = wait.map_or(60_000, |at| at.since(clock.mono()).max(1));
        tokio::select! {
            biased;
            Some(done) = running.join_next_with_id() => {
                let (id, again) = match done {
                    Ok((id, again)) => (id, again),
                    Err(error) => {
                        tracing::error!(controller = name, %error, "a reconcile panicked");
                        (error.id(), Some(AFTER_PANIC))
                    }
                };
                let key = busy.iter().find(|(_, task)| **task == id).map(|(key, _)| key.clone());
                if let Some(key) = key {
                    busy.remove(&key);
                    queue.begun.lock().remove(&key);
                    if let Some(again) = again {
                        queue.push(key, clock.mono().plus(again));
                    }
                }
            }
            () = queue.woken.notified() => {}
            () = stop.cancelled(), if !stop.is_cancelled() => {}
            () = tokio::time::sleep(std::time::Duration::from_millis(sleep)) => {}
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use mainstay_net::SystemClock;

    #[test]
    fn high_priority_waits_for_no_worker_and_low_priority_comes_last() {
        let queue = Queue::with_priority(|key: &usize| {
            [Priority::Low, Priority::Normal, Priority::Normal, Priority::High][*key]
        });
        (0..3).for_each(|key| queue.push(key, Mono(0)));
        assert_eq!([queue.pop(Mono(1), 1), queue.pop(Mono(1), 1)], [Ok(1), Err(None)]);
        assert!(queue.has_backlog());
        queue.push(3, Mono(1));
        assert_eq!([1, 3, 3].map(|workers| queue.pop(Mono(1), workers)), [Ok(3), Ok(2), Ok(0)]);
    }

    #[test]
    fn low_priority_ends_by_promotion_and_gets_one_worker_when_it_is_overdue() {
        let queue = Queue::with_priority(|key: &usize| if *key < 3 { Priority::Low } else { Priority::Normal });
        (0..6).for_each(|key| queue.push(key, Mono(0)));
        assert_eq!(queue.pop(Mono(1), 9), Ok(3));
        queue.promote(&2);
        assert_eq!(queue.pop(Mono(1), 9), Ok(2));
        assert_eq!([(); 4].map(|()| queue.pop(Mono(LONGEST_DEFERRAL), 9)), [0, 4, 5, 1].map(Ok));
        assert_eq!(queue.busy_since(), Some(Mono(1)));
        queue.begun.lock().retain(|key, _| *key < 2);
        assert_eq!((queue.pop(Mono(LONGEST_DEFERRAL), 9), queue.busy_since()), (Err(None), None));
    }

    #[test]
    fn short_breaks_do_not_renew_the_deferral_of_other_work() {
        let queue = Queue::new();
        let starts = [(0, 50), (51, 70), (71, 80), (81, 90), (110, 120)].map(|(from, to)| {
            queue.push((), Mono(0));
            assert_eq!(queue.pop(Mono(from * 1000), 1), Ok(()));
            let since = queue.busy_since().unwrap();
            queue.begun.lock().clear();
            assert_eq!(queue.pop(Mono(to * 1000), 1), Err(None));
            since.0 / 1000
        });
        assert_eq!(starts, [0, 0, 0, 81, 110]);
    }

    // The supported scale: ten thousand policies.
    #[tokio::test]
    async fn queue_is_fair_across_keys() {
        const KEYS: usize = 10_000;
        let queue = Queue::new();
        for _ in 0..3 {
            (0..KEYS).for_each(|key| queue.push(key, Mono(0)));
        }
        let (done, stop) = (Arc::new(Mutex::new(Vec::new())), CancellationToken::new());
        let work = {
            let (done, stop) = (Arc::clone(&done), stop.clone());
            move |key: usize| {
                let (done, stop) = (Arc::clone(&done), stop.clone());
                async move {
                    let mut done = done.lock();
                    done.push(key);
                    if done.len() >= 2 * KEYS {
                        stop.cancel();
                    }
                    // Due again at once.
                    Some(0)
                }
            }
        };
        run("test", Arc::clone(&queue), Arc::new(SystemClock::start()), 8, stop, work).await;
        let mut first: Vec<usize> = done.lock()[..KEYS].to_vec();
        first.sort_unstable();
        assert_eq!(first, (0..KEYS).collect::<Vec<_>>(), "every key runs once before any runs twice");
    }
}
