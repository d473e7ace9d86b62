//! Which key of a signing term is imported next. Pure.
//!
//! A key is imported at once only the first time. If the client does not have it afterwards, it may have signed with it and
//! lost the history of that, so a whole pause without signatures comes first.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct Imports {
    /// The keys that may be imported now.
    due: BTreeSet<String>,
    /// Since when the client is known not to have a key that it was given (milliseconds).
    lost: BTreeMap<String, u64>,
}

impl Imports {
    /// Every key is due.
    pub fn of(keys: &BTreeSet<String>) -> Self {
        Self { due: keys.clone(), lost: BTreeMap::new() }
    }

    /// Compares the keys of the term with those that the client lists. Times are in milliseconds.
    pub fn compare(&mut self, keys: &BTreeSet<String>, listed: &BTreeSet<String>, now: u64, silence: u64) {
        self.due.retain(|key| keys.contains(key));
        self.lost.retain(|key, _| keys.contains(key) && !listed.contains(key));
        let others_sign = !keys.is_disjoint(listed);
        for key in keys.difference(listed) {
            if self.due.contains(key) || now.saturating_sub(*self.lost.entry(key.clone()).or_insert(now)) < silence
            {
                continue;
            }
            self.due.insert(key.clone());
            // Each attempt to decrypt a key occupies the client. One that keeps failing must not delay the duties of others.
            if others_sign {
                self.lost.remove(key);
            }
        }
    }

    /// The next key to import. It counts as given to the client, whatever the answer is.
    pub fn take_next(&mut self) -> Option<String> {
        self.due.pop_first()
    }

    /// The client has confirmed the import: if it loses the key again, a new pause begins.
    pub fn confirm(&mut self, key: &str) {
        self.lost.remove(key);
    }

    /// The keys that wait for the end of their pause.
    pub fn lost(&self) -> impl ExactSizeIterator<Item = &String> {
        self.lost.keys()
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
        std::iter::from_fn(|| imports.take_next()).collect()
    }

    #[test]
    fn each_lost_key_waits_for_a_pause_of_its_own() {
        let mut imports = Imports::of(&set("abc"));
        assert_eq!(imports.take_next().as_deref(), Some("a"));
        let mut at = |listed, now| imported(&mut imports, "abc", listed, now);
        assert_eq!(at("", 10), "bc", "the client was never given these");
        assert_eq!(at("c", 50), "");
        assert_eq!(at("c", 109), "");
        assert_eq!(at("c", 110), "a");
        assert_eq!(at("ac", 150), "b");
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
