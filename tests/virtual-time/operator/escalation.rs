//! Restarts that do not repair a node.

use std::{collections::BTreeSet, time::Duration};

use serde_json::json;
use tokio::time::sleep;

use super::{
    scenario::{FULL_NODES, MINUTE, Scenario, outcome, step, text},
    service::{IN_ROTATION, start_with_label},
};

/// `restart.cooldown` of the preset for full nodes. It doubles with each attempt.
const COOLDOWN: Duration = Duration::from_mins(15);
const POD: &str = "full-nodes-1";

#[tokio::test(start_paused = true)]
async fn useless_restarts_back_off_and_alert_once() {
    // The preset's two attempts have only one cooldown between them.
    let scenario =
        Scenario::of_full_nodes(3, &json!({"remediation": {"restart": {"attempts": 3}, "page": {}}})).await;
    scenario.keep_hanging(&[POD]);
    scenario.wait_for_phase(POD, "restart", "Verifying").await;
    scenario.assert_alerts(0);
    let page = scenario.wait_for_page("firing").await;
    assert!(text(&page["text"]).contains("cooldown after restart 1 of 3"), "{page}");
    for attempt in 2..=3 {
        scenario.wait_until("the next restart", || scenario.removals().len() == attempt).await;
    }
    // Until the third cooldown is over.
    let removed: Vec<_> = scenario.removals().iter().map(|removal| removal.at).collect();
    sleep((removed[2] + 4 * COOLDOWN + 2 * MINUTE).saturating_sub(scenario.elapsed())).await;

    scenario.assert_removed(&[POD; 3]);
    for (pair, cooldown) in removed.windows(2).zip([COOLDOWN, 2 * COOLDOWN]) {
        assert!((pair[0] + cooldown..pair[0] + cooldown + MINUTE).contains(&pair[1]), "{removed:?}");
    }
    let remediations = scenario.remediations(POD);
    let phases: Vec<_> = remediations.iter().map(|of| (step(of), outcome(of).0)).collect();
    let failed = ("restart", "Failed");
    assert_eq!(phases, [failed; 3], "the step page would repeat the alert");
    scenario.assert_alerts(1);
    let record = &scenario.ledger()["slots"][0];
    assert_eq!((&record["slot"], &record["restarts"]), (&json!(POD), &json!(3)));
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn stall_that_returns_after_each_restart_ends_with_one_alert() {
    let scenario = start_with_label().await;
    let steps = json!({"reroute": {}, "restart": {"attempts": 2}, "page": {}});
    scenario.edit_policy(FULL_NODES, &json!({"remediation": steps})).await;
    for restarts in 0..2 {
        scenario.stall(POD);
        scenario.wait_until("a reroute", || scenario.pod(POD)["metadata"]["labels"][IN_ROTATION] == "false").await;
        assert_eq!(scenario.removals().len(), restarts, "it leaves the rotation first");
        if restarts == 1 {
            let why = scenario.wait_until_blocked(FULL_NODES, POD, "Cooldown").await;
            assert!(why.contains("cooldown after restart 1 of 2"), "{why}");
        }
        scenario.wait_for_phase(POD, "restart", "Verifying").await;
        scenario.wait_until_restarted(POD).await;
        // The cooldown keeps it without a repair for more than ten minutes.
        scenario.assert_alerts(restarts);
    }
    scenario.stall(POD);
    scenario.wait_for_page("firing").await;
    // Until the second cooldown is over.
    sleep(2 * COOLDOWN).await;

    assert_eq!(scenario.steps(POD), ["reroute", "restart", "reroute", "restart", "reroute"]);
    scenario.assert_removed(&[POD; 2]);
    let removals = scenario.removals();
    assert!(removals[1].at >= removals[0].at + COOLDOWN, "{removals:?}");
    let remediations = scenario.remediations(POD);
    let pods: BTreeSet<_> = remediations.iter().map(|of| text(&of["spec"]["target"]["uid"])).collect();
    assert_eq!(pods.len(), 3, "it stalled in each of its pods");
    let target = scenario.target(FULL_NODES, POD);
    assert!(
        target["verdict"] == "Unhealthy" && target["evidence"].to_string().contains("its head is stuck at"),
        "{target}"
    );
    scenario.assert_alerts(1);
    scenario.finish();
}
