//! The age and the remaining time of objects, by this process's monotonic clock.
//!
//! `creationTimestamp` and deadlines were written by the clock of some API server or process, which may be wrong. So they
//! are compared with the API server's time only once, when this process first sees the object. An object that appears while
//! this process leads is new, whatever its timestamp says.

use std::collections::BTreeMap;

use mainstay_core::signal::{Mono, Now, Server};
use parking_lot::Mutex;

/// An object that is first seen this soon after this process began to lead may be older (milliseconds).
const TAKEN_OVER: u64 = 30_000;
/// An object that was not looked up for this long is forgotten (milliseconds).
const FORGOTTEN: u64 = 3_600_000;

/// When this process first saw each object, by uid.
#[derive(Debug, Default)]
pub struct Ages(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// When this process began to lead.
    led: Mono,
    seen: BTreeMap<String, Seen>,
}

#[derive(Clone, Copy, Debug)]
struct Seen {
    first: Mono,
    /// Its age then (milliseconds).
    age: u64,
    /// Its last deadline, and when that passes.
    ends: Option<(Server, Mono)>,
    last: Mono,
}

impl Ages {
    /// Begins a term as leader: existing objects may be older than their first sighting.
    pub fn lead(&self, now: Mono) {
        self.0.lock().led = now;
    }

    /// The age of an object (milliseconds).
    pub fn age(&self, uid: &str, created: Server, now: Now) -> u64 {
        let mut state = self.0.lock();
        let seen = state.see(uid, created, now);
        seen.age.saturating_add(now.mono.since(seen.first))
    }

    /// When an object was created, relative to the current estimate of the API servers' time.
    pub fn created(&self, uid: &str, stamped: Server, now: Now) -> Server {
        let age = i64::try_from(self.age(uid, stamped, now)).unwrap_or(i64::MAX);
        Server(now.server.0.saturating_sub(age))
    }

    /// When a deadline of an object passes, relative to the current estimate of the API servers' time. It passes at most
    /// `most` milliseconds after it was first seen.
    pub fn deadline(&self, uid: &str, (deadline, most): (Server, u64), created: Server, now: Now) -> Server {
        let mut state = self.0.lock();
        let seen = state.see(uid, created, now);
        let (_, end) = *seen.ends.insert(
            seen.ends
                .filter(|(known, _)| *known == deadline)
                .unwrap_or((deadline, now.mono.plus(deadline.since(now.server).min(most)))),
        );
        now.server.plus(end.since(now.mono))
    }
}

impl State {
    fn see(&mut self, uid: &str, created: Server, now: Now) -> &mut Seen {
        if !self.seen.contains_key(uid) {
            self.seen.retain(|_, seen| now.mono.since(seen.last) < FORGOTTEN);
        }
        let is_new = now.mono.since(self.led) > TAKEN_OVER;
        let age = if is_new { 0 } else { now.server.since(created) };
        let seen =
            self.seen.entry(uid.to_owned()).or_insert(Seen { first: now.mono, age, ends: None, last: now.mono });
        seen.last = now.mono;
        seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_core::signal::Wall;

    const MINUTE: u64 = 60_000;

    /// The time `millis` after this process began to lead, if the API server's clock is wrong by `wrong`.
    fn at(millis: u64, wrong: i64) -> Now {
        let server = Server(1_800_000_000_000 + wrong).plus(millis);
        Now { mono: Mono(1_000_000 + millis), wall: Wall(0), server }
    }

    fn leading() -> Ages {
        let ages = Ages::default();
        ages.lead(Mono(1_000_000));
        ages
    }

    #[test]
    fn new_object_has_age_zero_despite_a_wrong_api_server_clock() {
        for wrong in [-3 * MINUTE.cast_signed(), 3 * MINUTE.cast_signed(), 315_360_000_000] {
            let ages = leading();
            let created = at(MINUTE, wrong).server;
            assert_eq!(ages.age("a", created, at(MINUTE, 0)), 0);
            assert_eq!(ages.age("a", created, at(3 * MINUTE, 0)), 2 * MINUTE);
            assert_eq!(ages.age("a", created, at(4 * MINUTE, wrong)), 3 * MINUTE, "the estimate jumps");
        }
    }

    #[test]
    fn existing_object_has_the_age_of_its_timestamp() {
        let (ages, created) = (leading(), Server(at(0, 0).server.0 - 600_000));
        assert_eq!(ages.age("a", created, at(1_000, 0)), 601_000);
        assert_eq!(ages.age("a", created, at(MINUTE, 0)), 660_000);
    }

    #[test]
    fn deadline_is_capped_and_unaffected_by_clock_jumps() {
        let (ages, created) = (leading(), at(0, 0).server);
        let most = 10 * MINUTE;
        let left = |deadline, now: Now| ages.deadline("a", (deadline, most), created, now).since(now.server);
        let far = at(0, 315_360_000_000).server;
        assert_eq!(left(far, at(0, 0)), most, "written by a clock ten years ahead");
        assert_eq!(left(far, at(10 * MINUTE, 0)), 0);
        let soon = at(12 * MINUTE, 0).server;
        assert_eq!(left(soon, at(10 * MINUTE, 0)), 2 * MINUTE, "another deadline");
        assert_eq!(left(soon, at(11 * MINUTE, 3_600_000)), MINUTE);
        assert_eq!(left(soon, at(11 * MINUTE, -3_600_000)), MINUTE);
    }

    #[test]
    fn unused_objects_are_forgotten() {
        let ages = leading();
        for hour in 0..100 {
            ages.age(&hour.to_string(), Server(0), at(hour * FORGOTTEN, 0));
        }
        assert_eq!(ages.0.lock().seen.len(), 1);
    }
}
