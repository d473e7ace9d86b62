//! The cache of one kind. It notifies subscribers of changed objects.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::{Arc, Weak},
};

use mainstay_core::signal::Mono;
use parking_lot::Mutex;
use tokio::sync::{Notify, SetOnce};

use super::{Invalid, Key, Kind, raw::Raw};

/// The cache of one kind. Clones share it.
pub struct Store<K> {
    plural: &'static str,
    inner: Arc<Mutex<Inner<K>>>,
    ready: Arc<SetOnce<()>>,
}

struct Inner<K> {
    entries: BTreeMap<Key, Entry<K>>,
    /// By namespace; `None` for the whole cluster.
    streams: BTreeMap<Option<String>, Health>,
    subscribers: Vec<Weak<Dirty>>,
}

pub(super) struct Entry<K> {
    uid: String,
    version: String,
    object: Result<Arc<K>, Arc<Invalid>>,
}

/// How well one stream follows the API server.
#[derive(Default)]
pub(super) struct Health {
    /// When the API server last showed that the cache is current; `None` before the first list.
    pub alive_at: Option<Mono>,
    /// Whether a watch was accepted after the last failure.
    pub is_live: bool,
    /// The last failure: no permission, unknown kind, no answer…
    pub failure: Option<String>,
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
    pub(super) fn new(plural: &'static str, namespaces: &[String]) -> Self {
        let scopes = namespaces.iter().cloned().map(Some).chain(namespaces.is_empty().then_some(None));
        let streams = scopes.map(|namespace| (namespace, Health::default())).collect();
        let inner = Inner { entries: BTreeMap::new(), streams, subscribers: Vec::new() };
        Self { plural, inner: Arc::new(Mutex::new(inner)), ready: Arc::default() }
    }

    /// The object with that name, if it exists and can be read. The namespace of cluster-scoped kinds is empty.
    pub fn get(&self, namespace: &str, name: &str) -> Option<Arc<K>> {
        self.find(namespace, name)?.ok()
    }

    /// The object with that name, if it cannot be read.
    pub fn unreadable(&self, namespace: &str, name: &str) -> Option<Arc<Invalid>> {
        self.find(namespace, name)?.err()
    }

    fn find(&self, namespace: &str, name: &str) -> Option<Result<Arc<K>, Arc<Invalid>>> {
        let key = Key { namespace: namespace.to_owned(), name: name.to_owned() };
        Some(self.inner.lock().entries.get(&key)?.object.clone())
    }

    /// All objects that can be read, by namespace and name.
    pub fn list(&self) -> Vec<Arc<K>> {
        self.inner.lock().entries.values().filter_map(|entry| entry.object.as_ref().ok().cloned()).collect()
    }

    /// All objects that cannot be read.
    pub fn invalid(&self) -> Vec<Arc<Invalid>> {
        self.inner.lock().entries.values().filter_map(|entry| entry.object.as_ref().err().cloned()).collect()
    }

    /// Subscribes to changes. The first result has all existing objects.
    pub fn subscribe(&self) -> Changes {
        let mut inner = self.inner.lock();
        let keys = Mutex::new(inner.entries.keys().cloned().collect());
        let dirty = Arc::new(Dirty { keys, woken: Notify::new() });
        inner.subscribers.retain(|other| other.strong_count() > 0);
        inner.subscribers.push(Arc::downgrade(&dirty));
        Changes { dirty }
    }

    /// Waits until every stream has listed once. Before that, a missing object may exist.
    pub async fn ready(&self) {
        self.ready.wait().await;
    }

    /// Whether every stream has listed once.
    pub fn is_ready(&self) -> bool {
        self.ready.initialized()
    }

    /// What the cache waits for; `None` while it follows the API server.
    pub fn waiting(&self) -> Option<String> {
        let streams = &self.inner.lock().streams;
        let failure = streams.iter().find_map(|(namespace, health)| {
            let (why, place) =
                (health.failure.as_ref()?, namespace.as_ref().map_or_default(|of| format!(" in {of}")));
            Some(format!("{}{place}: {why}", self.plural))
        });
        failure.or_else(|| streams.values().any(|health| !health.is_live).then(|| "the first list".into()))
    }

    /// The age of the oldest stream (milliseconds). `None` before every stream has listed.
    pub fn age(&self, now: Mono) -> Option<u64> {
        self.inner.lock().streams.values().map(|health| health.alive_at).min()?.map(|at| now.since(at))
    }

    /// The plural of the kind.
    pub const fn kind(&self) -> &'static str {
        self.plural
    }

    pub(super) fn namespaces(&self) -> Vec<Option<String>> {
        self.inner.lock().streams.keys().cloned().collect()
    }

    pub(super) fn change_health<T>(&self, namespace: Option<&String>, change: impl FnOnce(&mut Health) -> T) -> T {
        change(self.inner.lock().streams.entry(namespace.cloned()).or_default())
    }

    /// An unchanged object shares the cached one, so that a list does not double the memory.
    pub(super) fn decode(&self, raw: &Raw) -> (Key, Entry<K>)
    where
        K: Kind,
    {
        let (key, uid, version) = (raw.head.key(), raw.head.uid.clone(), raw.head.resource_version.clone());
        let inner = self.inner.lock();
        let known = inner.entries.get(&key).filter(|known| known.is_at(&uid, &version));
        let known = known.map(|known| known.object.clone());
        drop(inner);
        let object = known.unwrap_or_else(|| raw.decode());
        if let Err(invalid) = &object {
            tracing::warn!(kind = self.plural, %key, why = invalid.why, "an object cannot be read");
        }
        (key, Entry { uid, version, object })
    }

    /// Stores an object, or its deletion.
    pub(super) fn apply(&self, key: &Key, entry: Option<Entry<K>>) {
        self.inner.lock().apply(key, entry);
    }

    /// Stores the complete list of a stream, which was asked for `at`. A list always wins, even with older versions: then
    /// etcd was restored from a backup, and the cached state no longer exists.
    pub(super) fn replace(&self, namespace: Option<&String>, list: BTreeMap<Key, Entry<K>>, at: Mono) {
        let mut inner = self.inner.lock();
        let is_gone = |key: &&Key| namespace.is_none_or(|own| key.namespace == *own) && !list.contains_key(key);
        let gone: Vec<_> = inner.entries.keys().filter(is_gone).map(|key| (key.clone(), None)).collect();
        for (key, entry) in gone.into_iter().chain(list.into_iter().map(|(key, entry)| (key, Some(entry)))) {
            inner.apply(&key, entry);
        }
        inner.streams.entry(namespace.cloned()).or_default().alive_at = Some(at);
        if inner.streams.values().all(|health| health.alive_at.is_some()) {
            // Fails after the first time.
            let _ = self.ready.set(());
        }
    }
}

// By hand, because the derive would require `K: Clone`.
impl<K> Clone for Store<K> {
    fn clone(&self) -> Self {
        Self { plural: self.plural, inner: Arc::clone(&self.inner), ready: Arc::clone(&self.ready) }
    }
}

impl<K> Entry<K> {
    fn is_at(&self, uid: &str, version: &str) -> bool {
        self.uid == uid && self.version == version
    }
}

impl<K> Inner<K> {
    fn apply(&mut self, key: &Key, entry: Option<Entry<K>>) {
        match (self.entries.get(key), entry) {
            (Some(known), Some(entry)) if known.is_at(&entry.uid, &entry.version) => return,
            (_, Some(entry)) => self.entries.insert(key.clone(), entry),
            (_, None) => self.entries.remove(key),
        };
        for dirty in self.subscribers.iter().filter_map(Weak::upgrade) {
            dirty.keys.lock().insert(key.clone());
            dirty.woken.notify_one();
        }
    }
}

impl Changes {
    /// Waits for changed objects and returns them: added, modified, deleted and unreadable ones. Cancellation-safe.
    pub async fn changed(&mut self) -> Vec<Key> {
        loop {
            let woken = self.dirty.woken.notified();
            let keys = mem::take(&mut *self.dirty.keys.lock());
            if !keys.is_empty() {
                return keys.into_iter().collect();
            }
            woken.await;
        }
    }
}
