//! A first sync takes days, and its head stays at genesis until the end.

use crate::{
    facts::SyncFacts,
    plan::{Guard, testing::*},
};

/// The head has been at genesis for two days; `moved` is the time since the last progress of the sync.
fn first_sync(moved: u64) -> Given {
    facts().with(|given| {
        given.target.syncing = true;
        given.target.first_seen = ago(48 * HOUR);
        given.target.head_risen_at = ago(48 * HOUR);
        given.target.sync = SyncFacts::MovedAt(ago(moved));
    })
}

#[test]
fn a_first_sync_with_progress_is_not_restarted() {
    let held = first_sync(5 * SECOND).is_held_by(Guard::Progress);
    assert_eq!(held.until, Some(ago(5 * SECOND).plus(20 * MINUTE)));
    assert_eq!(held.why, "the node is catching up: the last progress was 5 s ago");
    first_sync(20 * MINUTE - 1).is_held_by(Guard::Progress);
}

#[test]
fn a_first_sync_without_progress_is_restarted() {
    first_sync(20 * MINUTE).is_restarted();
}

#[test]
fn progress_counts_without_a_syncing_flag() {
    first_sync(MINUTE).with(|given| given.target.syncing = false).is_held_by(Guard::Progress);
    first_sync(6 * MINUTE).with(|given| given.target.syncing = false).is_restarted();
}

#[test]
fn a_first_sync_that_reports_no_progress_needs_an_operator() {
    let unseen = first_sync(48 * HOUR).with(|given| given.target.sync = SyncFacts::Nothing);
    let held = unseen.is_held_by(Guard::Progress);
    assert!(held.until.is_none() && held.why.contains("delete the pod yourself"), "{}", held.why);
}

#[test]
fn heavy_block_delays_the_restart() {
    let heavy = facts().with(|given| given.target.pace = Some(crate::facts::Pace::HeavyBlock));
    heavy.is_held_by(Guard::HeavyBlock);
}
