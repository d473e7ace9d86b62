//! Reads the signing record periodically and writes the guard's changes to it. Requests of the node never wait for this.

use std::time::Duration;

use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::{
    counts::Counts,
    durable_guard::{SharedGuard, lock},
    registry::{Registry, RegistryError},
    store::Medium,
};

/// Most writes after one read. A claim and a raised ceiling are two; more mean conflicts with other writers.
const WRITES: usize = 4;
/// Shortest pause between two reads, also when a request of the node triggers one early.
const PAUSE: Duration = Duration::from_millis(50);
/// How long a process that shuts down tries to release its unused reserved heights.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the record every `every` until `stop`, then releases the unused reserved heights and returns.
pub async fn follow<M: Medium, R: Registry>(
    guard: &SharedGuard<M>,
    registry: &R,
    every: Duration,
    counts: &Counts,
    stop: &CancellationToken,
) {
    let hurry = lock(guard).hurry();
    let mut said = String::new();
    while !stop.is_cancelled() {
        // A cancelled write may still arrive; the version check then rejects the next one.
        let Some(seen) = stop.run_until_cancelled(look(guard, registry)).await else { break };
        counts.record_unreadable.set(seen.is_err().into());
        if let Err(error) = seen {
            counts.api_errors.inc();
            let words = error.to_string();
            if words != said {
                warn!(
                    "{words}; an active signer goes on up to the confirmed ceiling, and for as long as commits renew its heights"
                );
            }
            said = words;
        } else if !said.is_empty() {
            info!("the signing record can be read again");
            said.clear();
        }
        stop.run_until_cancelled(rest(PAUSE, every, &hurry)).await;
    }
    lock(guard).stop();
    if give_back(guard, registry, SHUTDOWN_TIMEOUT).await {
        info!("the unused reserved heights are released");
    } else {
        warn!("failed to release the unused reserved heights: the next process signs only above them");
    }
}

/// Waits for `every`, or until `hurry` is notified, but at least for `least`.
pub(super) async fn rest(least: Duration, every: Duration, hurry: &Notify) {
    tokio::time::sleep(least).await;
    let _ = tokio::time::timeout(every.saturating_sub(least), hurry.notified()).await;
}

/// Writes the last changes of a process that shuts down. Returns whether that succeeded within the time.
pub async fn give_back<M: Medium, R: Registry>(guard: &SharedGuard<M>, registry: &R, within: Duration) -> bool {
    let written = async {
        loop {
            match settle(guard, registry).await {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => warn!("{error}; retrying to release the unused reserved heights"),
            }
            tokio::time::sleep(PAUSE).await;
        }
    };
    tokio::time::timeout(within, written).await.is_ok()
}

/// Reads the record once and writes what has changed, with a limited number of writes: the next read continues.
pub async fn look<M: Medium, R: Registry>(guard: &SharedGuard<M>, registry: &R) -> Result<(), RegistryError> {
    settle(guard, registry).await.map(drop)
}

/// Like [`look`]; returns whether nothing is left to be written.
async fn settle<M: Medium, R: Registry>(guard: &SharedGuard<M>, registry: &R) -> Result<bool, RegistryError> {
    let mut seen = registry.read().await?;
    for _ in 0..WRITES {
        // An identity that was never adopted has no record, and one that has lost its record has nothing new.
        let Some(record) = seen.record.clone() else { return Ok(true) };
        let Some(wanted) = lock(guard).seen(record, seen.window()) else { return Ok(true) };
        seen = match registry.write(&seen, &wanted).await {
            Ok(seen) => seen,
            Err(RegistryError::Conflict) => registry.read().await?,
            Err(error) => return Err(error),
        };
    }
    Ok(false)
}
