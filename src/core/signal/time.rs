//! Three clocks with a type each: rules use the monotonic clock, the journal shows wall time, budgets and concurrency locks
//! use the API server's time.

use std::time::Duration;

use jiff::Timestamp;
use mainstay_resources::Time;
use serde::{Deserialize, Serialize};

/// Milliseconds of this process's monotonic clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Mono(pub u64);

/// Milliseconds since the Unix epoch by this machine's clock. For display only.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Wall(pub i64);

/// Milliseconds since the Unix epoch by the API server's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Server(pub i64);

/// One instant on all three clocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Now {
    pub mono: Mono,
    pub wall: Wall,
    pub server: Server,
}

impl Mono {
    /// Milliseconds from `earlier` to `self`; 0 if `earlier` is later.
    pub const fn since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }

    /// The instant `millis` later.
    #[must_use]
    pub const fn plus(self, millis: u64) -> Self {
        Self(self.0.saturating_add(millis))
    }

    /// Zero if `earlier` is later.
    pub const fn time_since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.since(earlier))
    }

    #[must_use]
    pub fn after(self, time: Duration) -> Self {
        self.plus(time.as_millis().try_into().unwrap_or(u64::MAX))
    }

    #[must_use]
    pub fn before(self, time: Duration) -> Self {
        Self(self.0.saturating_sub(time.as_millis().try_into().unwrap_or(u64::MAX)))
    }
}

impl Wall {
    pub fn timestamp(self) -> Timestamp {
        Timestamp::from_millisecond(self.0).unwrap_or_default()
    }

    /// As Kubernetes writes it: in whole seconds.
    pub fn to_time(self) -> Time {
        Time(Timestamp::from_second(self.0.div_euclid(1000)).unwrap_or_default())
    }
}

/// How far a stored time may be ahead of the API server's clock (milliseconds): it may come from another API server.
const AHEAD: u64 = 300_000;

impl Server {
    pub fn of(time: &Time) -> Self {
        Self(time.0.as_millisecond())
    }

    pub fn timestamp(self) -> Timestamp {
        Wall(self.0).timestamp()
    }

    /// Whether the time of a past event is so far ahead that it comes from a wrong clock.
    pub const fn is_of_the_future(self, now: Self) -> bool {
        self.since(now) > AHEAD
    }

    /// Milliseconds from `earlier` to `self`; 0 if `earlier` is later.
    pub const fn since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0).unsigned_abs() * (self.0 > earlier.0) as u64
    }

    /// The instant `millis` later.
    #[must_use]
    pub fn plus(self, millis: u64) -> Self {
        Self(self.0.saturating_add(i64::try_from(millis).unwrap_or(i64::MAX)))
    }
}

impl Now {
    /// The instant of a past time that another process has stored.
    pub fn mono_of(&self, at: Wall) -> Mono {
        Mono(self.mono.0.saturating_sub(u64::try_from(self.wall.0.saturating_sub(at.0)).unwrap_or(0)))
    }

    /// The wall time of a monotonic instant, by the current difference between the two clocks.
    pub fn wall_of(&self, at: Mono) -> Wall {
        let back = i64::try_from(self.mono.since(at)).unwrap_or(i64::MAX);
        let ahead = i64::try_from(at.since(self.mono)).unwrap_or(i64::MAX);
        Wall(self.wall.0.saturating_sub(back).saturating_add(ahead))
    }
}

/// Converts instants to and from what a status stores: the milliseconds before it was written, by the API server's clock.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    pub written_at: Mono,
}

impl Times {
    /// For a status that was written at this time. One of a wrong clock counts as written just now.
    pub fn of(written_at: Server, now: Now) -> Self {
        // Times before this process's clock began would all be the same.
        let age = now.server.since(written_at).min(now.mono.0 / 2);
        Self { written_at: Mono(now.mono.0 - age) }
    }

    pub fn store(self, at: Mono) -> i64 {
        self.written_at.since(at).cast_signed()
    }

    pub fn load(self, before: i64) -> Mono {
        Mono(self.written_at.0.saturating_sub(before.max(0).unsigned_abs()))
    }
}
