//! A work queue with one entry per key: duplicates collapse, a key never runs twice at once, the earliest due time counts.
//!
//! `kube::runtime`'s controller requires kube's store, whose watch has defects that `cluster::watch` avoids.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use mainstay_core::signal::Mono;
use mainstay_net::Clock;
use tokio::{sync::Notify, task::JoinSet};
use tokio_util::sync::CancellationToken;

/// The order of the keys that are due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// Has workers of its own, and so waits for no other key.
    High,
    Normal,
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
    ready: BTreeSet<(Priority, Mono, K)>,
}

impl<K: Ord + Clone> Due<K> {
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
        let due = Mutex::new(Due { at: BTreeMap::new(), later: BTreeSet::new(), ready: BTreeSet::new() });
        Arc::new(Self { due, begun: Mutex::default(), prioritize: Box::new(prioritize), woken: Notify::new() })
    }

    /// Whether a key above [`Priority::Low`] waits for a worker.
    pub fn has_backlog(&self) -> bool {
        let due = self.due.lock().unwrap_or_else(PoisonError::into_inner);
        due.ready.first().is_some_and(|(priority, ..)| *priority < Priority::Low)
    }

    /// Whether such a key runs.
    pub fn is_busy(&self) -> bool {
        self.begun().values().any(|(_, priority)| *priority < Priority::Low)
    }

    /// Makes `key` due at `at`, unless it is due earlier already.
    pub fn push(&self, key: K, at: Mono) {
        let mut due = self.due.lock().unwrap_or_else(PoisonError::into_inner);
        due.push(key, at);
        drop(due);
        self.woken.notify_one();
    }

    /// How long the oldest running call has taken (milliseconds); 0 when none runs.
    pub fn oldest(&self, now: Mono) -> u64 {
        self.begun().values().map(|(begun, _)| now.since(*begun)).max().unwrap_or(0)
    }

    fn begun(&self) -> MutexGuard<'_, BTreeMap<K, (Mono, Priority)>> {
        self.begun.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins a due key that does not run and has a free worker, or returns when the next one is due.
    fn pop(&self, now: Mono, concurrency: usize) -> Result<K, Option<Mono>> {
        let (mut due, mut begun) = (self.due.lock().unwrap_or_else(PoisonError::into_inner), self.begun());
        // The priority of a key that runs may be another when it has ended.
        while let Some(next) =
            due.later.iter().find(|(_, key)| !begun.contains_key(key)).filter(|(at, _)| *at <= now).cloned()
        {
            due.later.remove(&next);
            due.ready.insert(((self.prioritize)(&next.1), next.0, next.1));
        }
        let high = begun.values().filter(|(_, priority)| *priority == Priority::High).count();
        let next = due.ready.iter().find(|(priority, ..)| *priority != Priority::High || high < concurrency);
        let Some(next) =
            next.filter(|(priority, ..)| *priority == Priority::High || begun.len() - high < concurrency).cloned()
        else {
            return Err(due.later.iter().find(|(_, key)| !begun.contains_key(key)).map(|(at, _)| *at));
        };
        due.ready.remove(&next);
        let (priority, _, key) = next;
        due.at.remove(&key);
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
                    queue.begun().remove(&key);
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
    use std::sync::Mutex;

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
                    let mut done = done.lock().unwrap();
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
        let mut first: Vec<usize> = done.lock().unwrap()[..KEYS].to_vec();
        first.sort_unstable();
        assert_eq!(first, (0..KEYS).collect::<Vec<_>>(), "every key runs once before any runs twice");
    }
}
