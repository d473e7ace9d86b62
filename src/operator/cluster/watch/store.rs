//! The cache of one kind. It notifies subscribers of changed objects.

use std::{
    collections::BTreeSet,
    mem,
    sync::{Arc, Weak},
};

use mainstay_core::signal::Mono;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};

use super::{
    Invalid, Key, WatchState,
    guarded::{Guarded, Head},
    table::Table,
};
use crate::cluster::clients::CacheAge;

/// The cache of one kind. Clones share it.
pub struct Store<K> {
    shared: Arc<Shared<K>>,
}

struct Shared<K> {
    kind: String,
    ages: CacheAge,
    inner: Mutex<Inner<K>>,
    ready: watch::Sender<bool>,
}

struct Inner<K> {
    table: Table<K>,
    streams: Vec<StreamStatus>,
    subscribers: Vec<Weak<Dirty>>,
}

struct StreamStatus {
    namespace: Option<String>,
    state: WatchState,
    listed: bool,
}

/// The objects that changed since the last call, each listed once.
pub struct Changes {
    dirty: Arc<Dirty>,
}

#[derive(Default)]
struct Dirty {
    keys: Mutex<BTreeSet<Key>>,
    woken: Notify,
}

impl<K> Store<K> {
    pub(super) fn new(kind: String, namespaces: &[Option<String>], ages: CacheAge) -> Self {
        let streams = namespaces
            .iter()
            .map(|namespace| StreamStatus {
                namespace: namespace.clone(),
                state: WatchState::Starting,
                listed: false,
            })
            .collect();
        let inner = Mutex::new(Inner { table: Table::default(), streams, subscribers: Vec::new() });
        let ready = watch::Sender::new(namespaces.is_empty());
        Self { shared: Arc::new(Shared { kind, ages, inner, ready }) }
    }

    /// The object with that name, if it exists and can be read. The namespace of cluster-scoped kinds is empty.
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<K>> {
        self.shared.inner.lock().table.get(&Key { namespace: namespace.to_owned(), name: name.to_owned() })
    }

    /// All objects that can be read, by namespace and name.
    pub fn list(&self) -> Vec<Arc<K>> {
        self.shared.inner.lock().table.list()
    }

    /// The object with that name, if it cannot be read.
    pub fn unreadable(&self, namespace: &str, name: &str) -> Option<Arc<Invalid>> {
        self.shared.inner.lock().table.unreadable(&Key { namespace: namespace.to_owned(), name: name.to_owned() })
    }

    /// All objects that cannot be read.
    pub fn invalid(&self) -> Vec<Arc<Invalid>> {
        self.shared.inner.lock().table.invalid()
    }

    /// Subscribes to changes. The first result has all existing objects.
    pub fn subscribe(&self) -> Changes {
        let dirty = Arc::new(Dirty::default());
        let mut inner = self.shared.inner.lock();
        dirty.mark(inner.table.keys().cloned());
        inner.subscribers.retain(|other| other.strong_count() > 0);
        inner.subscribers.push(Arc::downgrade(&dirty));
        Changes { dirty }
    }

    /// Waits until every stream has listed once. Before that, a missing object may exist.
    pub async fn ready(&self) {
        let mut ready = self.shared.ready.subscribe();
        // Cannot fail, because `self` owns the sender.
        let _ = ready.wait_for(|ready| *ready).await;
    }

    /// Whether every stream has listed once.
    pub fn is_ready(&self) -> bool {
        *self.shared.ready.borrow()
    }

    /// The state of the first waiting stream, else of the first that has not started, else live.
    pub fn state(&self) -> WatchState {
        let inner = self.shared.inner.lock();
        for stream in &inner.streams {
            if let (WatchState::Waiting(why), Some(namespace)) = (&stream.state, &stream.namespace) {
                return WatchState::Waiting(format!("{} in {namespace}: {why}", self.kind()));
            }
            if let WatchState::Waiting(why) = &stream.state {
                return WatchState::Waiting(format!("{}: {why}", self.kind()));
            }
        }
        if inner.streams.iter().any(|stream| stream.state == WatchState::Starting) {
            return WatchState::Starting;
        }
        WatchState::Live
    }

    /// The age of the oldest stream (milliseconds). `None` if a stream was never alive.
    pub fn age(&self, now: Mono) -> Option<u64> {
        self.shared.ages.age(self.kind(), now)
    }

    /// The plural of the kind.
    pub fn kind(&self) -> &str {
        &self.shared.kind
    }

    /// Stores an added or modified object; returns whether that was a change.
    pub(super) fn apply(&self, object: Guarded<K>) -> bool {
        let key = object.head.key.clone();
        let mut inner = self.shared.inner.lock();
        let news = inner.table.apply(object);
        if news {
            inner.report(&BTreeSet::from([key]));
        }
        news
    }

    /// Applies a deletion; returns whether that was a change.
    pub(super) fn remove(&self, head: &Head) -> bool {
        let mut inner = self.shared.inner.lock();
        let news = inner.table.remove(head);
        if news {
            inner.report(&BTreeSet::from([head.key.clone()]));
        }
        news
    }

    pub(super) fn share(&self, mut listed: Guarded<K>) -> Guarded<K> {
        self.shared.inner.lock().table.share(&mut listed);
        listed
    }

    /// Stores the complete list of a stream.
    pub(super) fn replace(&self, stream: usize, list: Vec<Guarded<K>>) {
        let mut inner = self.shared.inner.lock();
        let Inner { table, streams, .. } = &mut *inner;
        let Some(status) = streams.get_mut(stream) else { return };
        let changed = table.replace(status.namespace.as_deref(), list);
        status.listed = true;
        let all = streams.iter().all(|stream| stream.listed);
        inner.report(&changed);
        drop(inner);
        if all {
            self.shared.ready.send_replace(true);
        }
    }

    /// Sets the state of a stream; returns whether it changed.
    pub(super) fn set_state(&self, stream: usize, state: WatchState) -> bool {
        let mut inner = self.shared.inner.lock();
        let Some(status) = inner.streams.get_mut(stream) else { return false };
        let news = status.state != state;
        status.state = state;
        news
    }
}

impl<K> Clone for Store<K> {
    fn clone(&self) -> Self {
        Self { shared: Arc::clone(&self.shared) }
    }
}

impl<K> Inner<K> {
    fn report(&self, keys: &BTreeSet<Key>) {
        for dirty in self.subscribers.iter().filter_map(Weak::upgrade) {
            dirty.mark(keys.iter().cloned());
        }
    }
}

impl Changes {
    /// Waits for changed objects and returns them: added, modified, deleted and unreadable ones. Cancellation-safe.
    pub async fn changed(&mut self) -> Vec<Key> {
        loop {
            let woken = self.dirty.woken.notified();
            let keys = mem::take(&mut *self.dirty.keys());
            if !keys.is_empty() {
                return keys.into_iter().collect();
            }
            woken.await;
        }
    }
}

impl Dirty {
    fn mark(&self, keys: impl Iterator<Item = Key>) {
        let mut dirty = self.keys();
        dirty.extend(keys);
        if !dirty.is_empty() {
            self.woken.notify_one();
        }
    }

    fn keys(&self) -> MutexGuard<'_, BTreeSet<Key>> {
        self.keys.lock()
    }
}
