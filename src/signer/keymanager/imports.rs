//! Which key of a signing term is imported next. Pure.
//!
//! A key is imported at once only the first time. If the client does not have it afterwards, it may have signed with it and
//! lost the history of that, so a whole pause without signatures comes first.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct Imports {
    /// The keys that may be imported now, and since when the client is known not to have them (milliseconds).
    due: BTreeMap<String, u64>,
    /// Since when the client is known not to have a key that it was given (milliseconds).
    lost: BTreeMap<String, u64>,
    /// The keys whose first import has not been tried.
    untried: BTreeSet<String>,
    /// The keys whose first import was confirmed, and that were not listed yet. Teku 26.8 lists a key only after its check
    /// for doppelgangers, which takes no longer than the default pause.
    awaited: BTreeSet<String>,
}

impl Imports {
    /// Every key is due.
    pub fn of(keys: &BTreeSet<String>, absent_since: u64) -> Self {
        let due = keys.iter().map(|key| (key.clone(), absent_since)).collect();
        Self { due, untried: keys.clone(), ..Self::default() }
    }

    /// Compares the keys of the term with those that the client lists. Times are in milliseconds.
    pub fn compare(&mut self, keys: &BTreeSet<String>, listed: &BTreeSet<String>, now: u64, silence: u64) {
        self.due.retain(|key, _| keys.contains(key));
        self.untried.retain(|key| self.due.contains_key(key));
        self.lost.retain(|key, _| keys.contains(key) && !listed.contains(key));
        self.awaited.retain(|key| !listed.contains(key));
        let others_sign = !keys.is_disjoint(listed);
        for key in keys.difference(listed) {
            if self.due.contains_key(key) {
                continue;
            }
            let since = *self.lost.entry(key.clone()).or_insert(now);
            if now.saturating_sub(since) < silence {
                continue;
            }
            self.due.insert(key.clone(), since);
            self.awaited.remove(key);
            // Each attempt to decrypt a key occupies the client. One that keeps failing must not delay the duties of others.
            if others_sign {
                self.lost.remove(key);
            }
        }
    }

    /// The next key to import, and since when it is absent. It counts as given to the client, whatever the answer is.
    pub fn take_next(&mut self) -> Option<(String, u64)> {
        self.due.pop_first()
    }

    /// The client has confirmed the import: if it loses the key again, a new pause begins.
    pub fn confirm(&mut self, key: &str) {
        self.lost.remove(key);
        self.awaited.extend(self.untried.take(key));
    }

    /// The keys that wait for the end of their pause.
    pub fn lost(&self) -> Vec<&String> {
        self.lost.keys().filter(|key| !self.awaited.contains(*key)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(keys: &str) -> BTreeSet<String> {
        keys.chars().map(String::from).collect()
    }

    /// The keys that are imported at this time, with a pause of 100 ms.
    fn imported(imports: &mut Imports, keys: &str, listed: &str, now: u64) -> String {
        imports.compare(&set(keys), &set(listed), now, 100);
        std::iter::from_fn(|| imports.take_next()).map(|(key, _)| key).collect()
    }

    #[test]
    fn each_lost_key_waits_for_a_pause_of_its_own() {
        let mut imports = Imports::of(&set("abc"), 0);
        assert_eq!(imports.take_next(), Some(("a".into(), 0)));
        let mut at = |listed, now| imported(&mut imports, "abc", listed, now);
        assert_eq!(at("", 10), "bc", "the client was never given these");
        assert_eq!(at("c", 50), "");
        assert_eq!(at("c", 109), "");
        assert_eq!(at("c", 110), "a");
        assert_eq!(at("ac", 150), "b");
    }

    #[test]
    fn key_that_waits_for_doppelgangers_is_reported_as_lost_only_after_a_pause() {
        let mut imports = Imports::of(&set("abc"), 0);
        assert_eq!(imported(&mut imports, "abc", "", 0), "abc");
        imports.confirm("a");
        imports.confirm("b");
        let lost_at = |imports: &mut Imports, listed, now| {
            imported(imports, "abc", listed, now);
            imports.lost().into_iter().cloned().collect::<String>()
        };
        assert_eq!(lost_at(&mut imports, "", 1), "c", "its import has failed");
        assert_eq!(lost_at(&mut imports, "ac", 50), "");
        assert_eq!(lost_at(&mut imports, "c", 60), "a", "it was listed before");
        assert_eq!(imported(&mut imports, "abc", "ac", 101), "b");
        imports.confirm("b");
        assert_eq!(lost_at(&mut imports, "ac", 102), "b");
    }

    #[test]
    fn failing_key_is_tried_again_at_once_only_while_no_other_signs() {
        let attempts = |keys, listed| {
            let mut imports = Imports::default();
            [0, 100, 101, 102, 201].map(|now| imported(&mut imports, keys, listed, now))
        };
        assert_eq!(attempts("a", ""), ["", "a", "a", "a", "a"]);
        assert_eq!(attempts("ab", "b"), ["", "a", "", "", "a"]);
    }

    #[test]
    fn key_that_is_lost_right_after_its_import_waits_again() {
        let mut imports = Imports::default();
        assert_eq!([0, 100].map(|now| imported(&mut imports, "a", "", now)), ["", "a"]);
        imports.confirm("a");
        assert_eq!([101, 201].map(|now| imported(&mut imports, "a", "", now)), ["", "a"]);
    }
}
