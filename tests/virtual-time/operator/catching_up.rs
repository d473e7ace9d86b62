//! Nodes that are behind: one catches up, the other only reports that it does.

use std::time::Duration;

use mainstay_demo::Condition;
use mainstay_test_support::fleet::BLOCK_TIME;
use serde_json::json;
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, Scenario};

/// `guard.progress.within` of the presets.
const PROGRESS_WITHIN: Duration = Duration::from_mins(20);

#[tokio::test(start_paused = true)]
async fn node_that_catches_up_slowly_is_not_restarted() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let (mut head, until) = (1, scenario.elapsed() + PROGRESS_WITHIN + 5 * MINUTE);
    while scenario.elapsed() < until {
        scenario.set_node("full-nodes-1", |_| Condition::Syncing(head));
        head += 2;
        sleep(BLOCK_TIME).await;
    }
    let target = scenario.target(FULL_NODES, "full-nodes-1");
    assert_eq!(target["guard"], "Progress", "{target}");
    assert!(target["guardMessage"].as_str().unwrap().contains("catching up"), "{target}");

    scenario.fleet.cluster.machines.set("full-nodes-1", |_, _, now| Condition::CatchesUp(head, now));
    scenario.wait_until_healthy(3).await;
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn node_that_reports_a_sync_without_progress_is_restarted() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    sleep(MINUTE).await;
    let stalled_at = scenario.elapsed();
    scenario.set_node("full-nodes-0", Condition::Syncing);
    scenario.wait_until_blocked(FULL_NODES, "full-nodes-0", "Progress").await;
    scenario.wait_until_restarted("full-nodes-0").await;

    scenario.assert_removed(&["full-nodes-0"]);
    // The time counts from its last block.
    let waited = scenario.removals()[0].at.saturating_sub(stalled_at) + BLOCK_TIME;
    assert!((PROGRESS_WITHIN..PROGRESS_WITHIN + MINUTE).contains(&waited), "{waited:?}");
    scenario.wait_until_healthy(3).await;
    scenario.finish();
}
