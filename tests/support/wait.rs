//! Waits for a condition. No test asserts how soon it holds in real time: that would measure the machine.

use std::{fmt::Display, time::Duration};

use tokio::time::{Instant, sleep};

/// After this time a test gives up. Long enough for a machine that runs many other things.
pub const PATIENCE: Duration = Duration::from_secs(300);
const INTERVAL: Duration = Duration::from_millis(50);

/// The first value of `check`. Its last error is in the panic if there is none in time. Works in virtual time too.
pub async fn eventually<T, E: Display>(what: &str, mut check: impl AsyncFnMut() -> Result<T, E>) -> T {
    let began = Instant::now();
    loop {
        match check().await {
            Ok(value) => return value,
            Err(error) => assert!(began.elapsed() < PATIENCE, "gave up waiting until {what}: {error}"),
        }
        sleep(interval(began.elapsed())).await;
    }
}

/// Waits until `holds` is true.
pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    eventually(what, async || holds().then_some(()).ok_or("not yet")).await;
}

/// [`eventually`] for tests without a runtime.
pub fn eventually_blocking<T, E: Display>(what: &str, mut check: impl FnMut() -> Result<T, E>) -> T {
    let began = std::time::Instant::now();
    loop {
        match check() {
            Ok(value) => return value,
            Err(error) => assert!(began.elapsed() < PATIENCE, "gave up waiting until {what}: {error}"),
        }
        std::thread::sleep(interval(began.elapsed()));
    }
}

/// Long waits check less often, and leave the CPU to what they wait for.
fn interval(waited: Duration) -> Duration {
    (waited / 20).clamp(INTERVAL, 10 * INTERVAL)
}
