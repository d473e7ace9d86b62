//! The alert about a fault that keeps returning.

use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, MINUTE, Scenario, condition, text};

const POD: &str = "full-nodes-1";

#[tokio::test(start_paused = true)]
async fn third_repair_sends_one_alert_with_the_count() {
    let scenario = Scenario::of_full_nodes(3, &json!({})).await;
    let list_alerts = || -> Vec<Value> {
        let notices = scenario.fleet.cluster.notices().into_iter().map(|notice| notice.body);
        notices.filter(|notice| text(&notice["dedupeKey"]).ends_with("/Recurring")).collect()
    };
    for repairs in 1..=4 {
        scenario.hang(POD);
        scenario.wait_until("a restart", || scenario.removals().len() == repairs).await;
        // The hung pod takes two of them to end.
        sleep(14 * MINUTE).await;
        assert_eq!(list_alerts().len(), usize::from(repairs >= 3), "{:#?}", list_alerts());
    }
    let alert = list_alerts().remove(0);
    assert_eq!((&alert["severity"], &alert["canWait"]), (&json!("notify"), &json!(true)), "{alert}");
    assert!(text(&alert["text"]).contains("full-nodes-1 was repaired 3 times within a day"), "{alert}");
    assert!(
        condition(&scenario.get("nodehealthpolicies", FULL_NODES), "Recurring").to_string().contains("4 times")
    );
    scenario.assert_alerts(0);
}
