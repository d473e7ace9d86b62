//! Three clocks with a type each: rules use the monotonic clock, the journal shows wall time, budgets and concurrency locks
//! use the API server's time.

use std::{cell::Cell, time::Duration};

use jiff::Timestamp;
use mainstay_resources::Time;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Milliseconds of this process's monotonic clock. 0 stands for never.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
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
    /// For a question that needs no other clock.
    pub const fn of(mono: Mono) -> Self {
        Self { mono, wall: Wall(0), server: Server(0) }
    }

    /// The instant of a past time that another process has stored.
    pub fn mono_of(&self, at: Wall) -> Mono {
        Mono(self.mono.0.saturating_sub(u64::try_from(self.wall.0.saturating_sub(at.0)).unwrap_or(0)))
    }

    /// The instant of a past time of the API server.
    pub const fn mono_at(&self, at: Server) -> Mono {
        Mono(self.mono.0.saturating_sub(self.server.since(at)))
    }

    /// The wall time of a monotonic instant, by the current difference between the two clocks.
    pub fn wall_of(&self, at: Mono) -> Wall {
        let back = i64::try_from(self.mono.since(at)).unwrap_or(i64::MAX);
        let ahead = i64::try_from(at.since(self.mono)).unwrap_or(i64::MAX);
        Wall(self.wall.0.saturating_sub(back).saturating_add(ahead))
    }
}

thread_local! {
    /// Set while [`Mono::as_origin`] runs.
    static ORIGIN: Cell<Option<Mono>> = const { Cell::new(None) };
}

/// What is stored for `Mono(0)`.
const NEVER: i64 = -1;

impl Mono {
    /// Runs a serialisation in which each instant is the milliseconds before this one. Any state thereby outlasts the process as it
    /// is, on a machine with any clock, and no stored time can be in the future.
    pub fn as_origin<T>(self, serialise: impl FnOnce() -> T) -> T {
        let before = ORIGIN.replace(Some(self));
        let result = serialise();
        ORIGIN.set(before);
        result
    }
}

impl Serialize for Mono {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match ORIGIN.get() {
            None => self.0.serialize(serializer),
            Some(_) if self.0 == 0 => NEVER.serialize(serializer),
            Some(origin) => origin.since(*self).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Mono {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Some(origin) = ORIGIN.get() else { return u64::deserialize(deserializer).map(Self) };
        let age = i64::deserialize(deserializer)?;
        Ok(Self(if age == NEVER { 0 } else { origin.0.saturating_sub(age.max(0).unsigned_abs()).max(1) }))
    }
}
