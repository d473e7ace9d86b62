//! Reference nodes outside the cluster, polled for the network's head.

use std::time::Duration;

/// The interval for polling a reference. The leader times stalls by it, and asks twice in a block time. Another replica
/// asks once in two, which keeps the reference's vote valid.
pub fn reference_every(block_time: Duration, leads: bool) -> Duration {
    let (every, least) = if leads { (block_time / 2, 2) } else { (block_time * 2, 5) };
    every.clamp(Duration::from_secs(least), Duration::from_secs(30))
}
