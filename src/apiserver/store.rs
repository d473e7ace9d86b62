//! PURE. All objects and their recent changes.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use serde_json::{Value, json};

/// A stored version of an object.
pub type Object = Arc<Value>;

/// Number of changes that are kept for watches and for lists of past versions.
const KEPT: usize = 10_000;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub resource: Arc<str>,
    /// Empty for cluster-scoped objects.
    pub namespace: String,
    pub name: String,
}

impl Key {
    /// Whether it is of this kind, and in this namespace or (empty) in any.
    pub fn is_in(&self, resource: &Arc<str>, namespace: &str) -> bool {
        self.resource == *resource && (namespace.is_empty() || self.namespace == namespace)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Change {
    pub version: u64,
    pub key: Key,
    pub before: Option<Object>,
    /// The new version, or the last one of a deleted object.
    pub object: Object,
    pub deleted: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Store {
    version: u64,
    objects: BTreeMap<Key, Object>,
    changes: VecDeque<Change>,
}

impl Store {
    /// The version of the last change.
    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn get(&self, key: &Key) -> Option<&Object> {
        self.objects.get(key)
    }

    pub fn put(&mut self, key: Key, object: Value) -> Object {
        let object = self.stamp(object);
        let before = self.objects.insert(key.clone(), Arc::clone(&object));
        self.record(Change { version: self.version, key, before, object: Arc::clone(&object), deleted: false });
        object
    }

    pub fn remove(&mut self, key: &Key) -> Option<Object> {
        let before = self.objects.remove(key)?;
        let object = self.stamp((*before).clone());
        let (before, key) = (Some(before), key.clone());
        self.record(Change { version: self.version, key, before, object: Arc::clone(&object), deleted: true });
        Some(object)
    }

    fn stamp(&mut self, mut object: Value) -> Object {
        self.version += 1;
        object["metadata"]["resourceVersion"] = json!(self.version.to_string());
        Arc::new(object)
    }

    fn record(&mut self, change: Change) {
        self.changes.push_back(change);
        if self.changes.len() > KEPT {
            self.changes.pop_front();
        }
    }

    /// The objects of a kind, in a namespace or (empty) in all, by namespace and name.
    pub fn list<'a>(
        &'a self,
        resource: &'a Arc<str>,
        namespace: &'a str,
    ) -> impl Iterator<Item = (&'a Key, &'a Object)> {
        let first = Key { resource: Arc::clone(resource), namespace: namespace.to_owned(), name: String::new() };
        self.objects.range(first..).take_while(move |(key, _)| key.is_in(resource, namespace))
    }

    /// The same list at a past version; `None` if that is too old.
    pub fn list_at(&self, resource: &Arc<str>, namespace: &str, version: u64) -> Option<BTreeMap<Key, Object>> {
        let mut objects: BTreeMap<_, _> =
            self.list(resource, namespace).map(|(key, object)| (key.clone(), Arc::clone(object))).collect();
        for change in self.since(version)?.rev().filter(|change| change.key.is_in(resource, namespace)) {
            match &change.before {
                Some(before) => objects.insert(change.key.clone(), Arc::clone(before)),
                None => objects.remove(&change.key),
            };
        }
        Some(objects)
    }

    /// The changes after a version; `None` if some of them were dropped.
    pub fn since(&self, version: u64) -> Option<impl DoubleEndedIterator<Item = &Change>> {
        let forgotten = self.changes.front().map_or(self.version, |first| first.version - 1);
        if version < forgotten {
            return None;
        }
        let first = self.changes.partition_point(|change| change.version <= version);
        Some(self.changes.range(first..))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> Key {
        Key { resource: "pods".into(), namespace: "a".into(), name: name.into() }
    }

    fn names(objects: &BTreeMap<Key, Object>) -> Vec<&str> {
        objects.keys().map(|key| key.name.as_str()).collect()
    }

    #[test]
    fn list_of_a_past_version_has_its_objects() {
        let mut store = Store::default();
        store.put(key("x"), json!({"n": 1}));
        store.put(key("y"), json!({"n": 1}));
        store.put(key("x"), json!({"n": 2}));
        store.remove(&key("y"));
        let at = |version| store.list_at(&"pods".into(), "", version).unwrap();
        assert_eq!(names(&at(0)), [""; 0]);
        assert_eq!((names(&at(2)), &at(2)[&key("x")]["n"]), (vec!["x", "y"], &json!(1)));
        assert_eq!((names(&at(4)), &at(4)[&key("x")]["n"]), (vec!["x"], &json!(2)));
    }

    #[test]
    fn old_changes_are_dropped() {
        let mut store = Store::default();
        for _ in 0..=KEPT {
            store.put(key("x"), json!({}));
        }
        assert!(store.since(0).is_none());
        assert_eq!(store.since(1).unwrap().count(), KEPT);
    }
}
