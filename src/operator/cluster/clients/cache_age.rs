//! Tracks the age of the caches, because a frozen watch looks like one without events.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_core::signal::Mono;
use parking_lot::Mutex;

/// When each stream of each kind was last alive: a list, the start of a watch, or an event, including bookmarks.
#[derive(Clone, Debug, Default)]
pub struct CacheAge {
    streams: Arc<Mutex<BTreeMap<StreamKey, Option<Mono>>>>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct StreamKey {
    kind: String,
    namespace: Option<String>,
}

/// Reports that one stream is alive. Dropping it removes the stream.
#[derive(Debug)]
pub struct Pulse {
    ages: CacheAge,
    key: StreamKey,
}

impl CacheAge {
    /// The age (milliseconds) of the cache of a kind, given by its plural such as `pods`: that of its oldest stream. `None`
    /// if it has no stream, or one that was never alive.
    pub fn age(&self, kind: &str, now: Mono) -> Option<u64> {
        let streams = self.streams.lock();
        let mut oldest = None;
        for (_, beat) in streams.iter().filter(|(key, _)| key.kind == kind) {
            let age = now.since((*beat)?);
            oldest = oldest.max(Some(age));
        }
        oldest
    }

    /// Registers a stream of a kind, in one namespace or in all.
    pub fn stream(&self, kind: &str, namespace: Option<&str>) -> Pulse {
        let key = StreamKey { kind: kind.to_owned(), namespace: namespace.map(ToOwned::to_owned) };
        self.streams.lock().insert(key.clone(), None);
        Pulse { ages: self.clone(), key }
    }
}

impl Pulse {
    /// The stream was alive at `at`.
    pub fn beat(&self, at: Mono) {
        let mut streams = self.ages.streams.lock();
        if let Some(beat) = streams.get_mut(&self.key) {
            *beat = Some(beat.map_or(at, |known| known.max(at)));
        }
    }
}

impl Drop for Pulse {
    fn drop(&mut self) {
        self.ages.streams.lock().remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cache_age_is_that_of_the_oldest_stream() {
        let ages = CacheAge::default();
        assert_eq!(ages.age("pods", Mono(0)), None);
        let (a, b) = (ages.stream("pods", Some("a")), ages.stream("pods", Some("b")));
        let other = ages.stream("networks", None);
        a.beat(Mono(100));
        assert_eq!(ages.age("pods", Mono(150)), None, "b was never alive");
        b.beat(Mono(140));
        other.beat(Mono(0));
        assert_eq!(ages.age("pods", Mono(150)), Some(50));
        drop(a);
        assert_eq!(ages.age("pods", Mono(150)), Some(10));
    }
}
