//! The guards that keep a restart from discarding the work of a node.

use crate::{
    facts::{Blocked, Pace, SyncFacts},
    plan::Facts,
};

/// A heavy block may take this many times `progress.within`: the migration of an upgrade took large nodes an hour (Kava
/// issue 1593), and starts over after a restart.
const HEAVY_BLOCK: u64 = 4;

/// A restart would discard the progress of a sync. A node that reports that it is catching up has `progress.within` to make
/// progress; any other must have made some since the breach began. During a first sync, which takes days, some clients
/// report no progress at all: then only an operator can decide.
pub(super) fn progress(facts: &Facts<'_>) -> Option<Blocked> {
    let target = facts.target;
    let within = facts.policy.limits.progress_within;
    match target.pace {
        Some(Pace::InStep | Pace::InStepWithoutSigning) => return None,
        Some(Pace::CatchesUp(until)) => {
            return Blocked::until(until, "the validator catches up, or just has: its votes may be on their way");
        }
        Some(Pace::Signs) if !target.by_hand => {
            return Blocked::because(
                "the validator still signs, and only its answers are late or missing: check the load on its port, or request a restart",
            );
        }
        Some(Pace::FallsBehind(_) | Pace::HeavyBlock | Pace::Signs) | None => {}
    }
    if let Some(Pace::FallsBehind(since)) = target.pace
        && !target.syncing
        && facts.now.mono.since(since.max(facts.breach_since())) >= within
    {
        return None;
    }
    let moved_at = match target.sync {
        SyncFacts::Head => target.head_risen_at,
        SyncFacts::MovedAt(moved_at) => moved_at.max(target.head_risen_at),
        SyncFacts::Nothing => {
            return Blocked::because(
                "the node reports no progress of its first sync: delete the pod yourself if its log shows that it is stuck, and keep any signing state",
            );
        }
    };
    let since = if target.syncing {
        moved_at.max(target.first_seen)
    } else if moved_at > facts.breach_since() {
        moved_at
    } else {
        return None;
    };
    let end = since.plus(within);
    if facts.now.mono >= end {
        return None;
    }
    let what = if target.syncing { "the node is catching up" } else { "the node makes progress" };
    Blocked::until(end, format!("{what}: the last progress was {} s ago", facts.now.mono.since(moved_at) / 1000))
}

/// From outside, a node that still executes the block looks like one that is stuck at it.
pub(super) fn heavy_block(facts: &Facts<'_>) -> Option<Blocked> {
    // A chain that waits for the target does not go on by itself.
    let pause = facts.chain.pause.clone().filter(|_| !facts.chain.needs_target && !facts.target.by_hand);
    let end = facts.target.head_risen_at.plus(facts.policy.limits.progress_within.saturating_mul(HEAVY_BLOCK));
    if facts.target.pace != Some(Pace::HeavyBlock) || facts.now.mono >= end {
        return pause;
    }
    Blocked::until(end, "the node may still execute a block that was slow for the whole network: check its log")
}
