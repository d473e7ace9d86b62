//! The clock by which a permission to sign expires.

use rustix::time::{ClockId, clock_gettime};

#[cfg(target_os = "linux")]
const BOOT: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const BOOT: ClockId = ClockId::Monotonic;

/// Milliseconds of the monotonic clock, which also runs while the machine is suspended and is the same for all processes.
pub fn boot_time() -> u64 {
    let now = clock_gettime(BOOT);
    let whole = u64::try_from(now.tv_sec).unwrap_or(0).saturating_mul(1_000);
    whole.saturating_add(u64::try_from(now.tv_nsec).unwrap_or(0) / 1_000_000)
}
