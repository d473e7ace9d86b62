//! `mainstay canary` compares a changed policy with the current one.

use std::time::Duration;

use mainstay_test_support::fleet::{Fleet, NAMESPACE, policy, stateful_set};
use serde_json::json;
use tokio::time::{self, sleep};

use super::runner::{Cli, listen};

#[tokio::test(start_paused = true)]
async fn canary_lists_the_restart_that_only_the_changed_policy_decides() {
    let fleet = Fleet::new(1);
    let (mut current, mut changed) = (policy("full-nodes", "FullNode"), policy("full-nodes", "FullNode"));
    current["spec"]["rules"] = json!([{"name": "preset/silent", "signal": "reachable", "below": 1, "for": "1h"}]);
    (changed["metadata"]["name"], changed["spec"]["mode"]) = (json!("next"), json!("DryRun"));
    for object in [stateful_set("full-nodes", 3), current, changed] {
        fleet.create(object);
    }
    let operator = fleet.cluster.start_operator("mainstay").unwrap();
    fleet.wait_until_healthy(6).await;
    assert!(fleet.cluster.machines.hang("full-nodes-1"));
    // Longer than the preset's warm-up, and than its rule `silent` holds.
    sleep(Duration::from_mins(7)).await;
    operator.kill();

    // The command reads what the operator has left, over a socket and so in real time.
    time::resume();
    let cli = Cli::new(&listen(fleet.cluster.api.clone()).await, "token");
    let canary = async |current, changed| cli.run(&["canary", current, changed, "-n", NAMESPACE]).await;
    let output = canary("full-nodes", "next").await;
    let difference = "restart full-nodes-1: only the changed policy (preset/silent)";
    assert!(output.code == Some(1) && output.stdout.contains(difference), "{output:?}");
    let data = cli.read_data(&format!("canary nhp full-nodes next -n {NAMESPACE}")).await;
    assert!(data["changed"] == "next" && data["differences"].to_string().contains(difference), "{data}");
    assert_eq!(canary("next", "next").await.code, Some(0));
    assert_eq!(canary("next", "full-nodes").await.code, Some(2));
}
