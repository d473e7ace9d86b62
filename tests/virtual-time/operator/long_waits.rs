//! An alert that waits for an hour comes although no leader lasts that long.

use mainstay_demo::virtual_time::SINK;
use serde_json::json;
use tokio::time::sleep;

use super::{
    interrupted_failover::add_failover_group,
    scenario::{MINUTE, Scenario, text},
};

async fn assert_alert_across_leaders(scenario: &mut Scenario, kind: &str) {
    for _ in 0..3 {
        sleep(22 * MINUTE).await;
        scenario.operators.last().expect("a leader").kill();
        scenario.start_operator();
    }
    let notices = scenario.fleet.cluster.notices();
    assert!(
        notices.iter().any(|notice| text(&notice.body["dedupeKey"]).ends_with(kind)),
        "{}",
        scenario.describe()
    );
}

#[tokio::test(start_paused = true)]
async fn missing_signal_has_its_alert() {
    let rules = json!({"rules": [{"name": "disk", "signal": "disk_used_ratio", "above": "0.5", "for": "1m", "severity": "Warning"}]});
    assert_alert_across_leaders(&mut Scenario::of_full_nodes(2, &rules).await, "SignalsMissing").await;
}

#[tokio::test(start_paused = true)]
async fn missing_standby_has_its_alert() {
    let mut scenario = Scenario::empty();
    add_failover_group(&scenario);
    scenario
        .patch(
            "/apis/mainstay.dev/v1alpha1/namespaces/chain/failovergroups/signer",
            &json!({"spec": {"notify": [SINK]}}),
        )
        .await;
    scenario.start_operator();
    scenario
        .wait_until("member a to sign", || scenario.get("failovergroups", "signer")["status"]["holder"] == "a")
        .await;
    scenario.keep_hanging(&["signer-b-0"]);
    assert_alert_across_leaders(&mut scenario, "NoStandby").await;
}
