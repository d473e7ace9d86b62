//! The process's clocks. Modules without I/O take the time as an argument.

use std::time::{Instant, SystemTime, UNIX_EPOCH};

use mainstay_core::signal::{Mono, Wall};

pub trait Clock: Send + Sync {
    /// This process's monotonic clock (milliseconds).
    fn mono(&self) -> Mono;

    /// This machine's wall clock (milliseconds since the Unix epoch), which may jump.
    fn wall(&self) -> Wall;
}

/// The clocks of this machine.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    origin: Instant,
}

/// The monotonic clock's start value (milliseconds): a year, so that what earlier processes have seen has a time too.
const START: u64 = 365 * 86_400_000;

impl SystemClock {
    /// Starts a monotonic clock. Instants of two such clocks cannot be compared: create one per process.
    pub fn start() -> Self {
        Self { origin: Instant::now() }
    }
}

impl Clock for SystemClock {
    fn mono(&self) -> Mono {
        Mono(u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX).saturating_add(START))
    }

    fn wall(&self) -> Wall {
        let millis = match SystemTime::now().duration_since(UNIX_EPOCH) {
            Ok(since) => i64::try_from(since.as_millis()).unwrap_or(i64::MAX),
            Err(before) => i64::try_from(before.duration().as_millis()).map_or(i64::MIN, |millis| -millis),
        };
        Wall(millis)
    }
}

/// Clocks that follow tokio's. If that is paused, time passes only while every task waits, and then at once.
#[derive(Clone, Copy, Debug)]
pub struct VirtualClock {
    origin: tokio::time::Instant,
    wall_at_origin: Wall,
}

impl VirtualClock {
    /// Starts a monotonic clock, and a wall clock that shows `wall` now.
    pub fn start(wall: Wall) -> Self {
        Self { origin: tokio::time::Instant::now(), wall_at_origin: wall }
    }

    fn elapsed_millis(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl Clock for VirtualClock {
    fn mono(&self) -> Mono {
        Mono(self.elapsed_millis().saturating_add(START))
    }

    fn wall(&self) -> Wall {
        Wall(self.wall_at_origin.0.saturating_add_unsigned(self.elapsed_millis()))
    }
}
