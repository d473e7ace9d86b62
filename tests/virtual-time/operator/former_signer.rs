//! The restart of the former signer after `failover.first`.

use mainstay_demo::virtual_time::SINK;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    interrupted_failover::add_failover_group,
    scenario::{MINUTE, PODS, Scenario, WARM_UP, text},
};

const GROUP: &str = "/apis/mainstay.dev/v1alpha1/namespaces/chain/failovergroups/signer";
const FORMER: &str = "signer-a-0";

/// The signer hangs until its standby has taken over, and looks healthy afterwards.
async fn fail_over(steps: &Value, budget: u32) -> Scenario {
    let mut scenario = Scenario::empty();
    add_failover_group(&scenario);
    scenario.patch(GROUP, &json!({"spec": {"notify": [SINK]}})).await;
    let mut fields =
        json!({"mode": "Enforce", "remediation": steps, "guard": {"budget": [{"actions": budget, "per": "24h"}]}});
    fields["remediation"]["failover"] = json!({"group": "signer", "first": true});
    scenario.edit_policy("signer", &fields).await;
    scenario.start_operator();
    // The first term would wait for the keys of other validators, and then go to the member that has caught up first.
    scenario
        .wait_until("member a to sign", || scenario.get("failovergroups", "signer")["status"]["holder"] == "a")
        .await;
    scenario.add_observed_validators();
    scenario.wait_until_healthy(4).await;
    sleep(WARM_UP).await;
    scenario.hang(FORMER);
    scenario.wait_for_phase(FORMER, "failover", "Succeeded").await;
    scenario.recover(FORMER);
    scenario
}

fn find_alert(scenario: &Scenario, state: &str) -> Option<Value> {
    let is_it = |notice: &Value| notice["state"] == state && notice.to_string().contains("/NotRestarted");
    scenario.fleet.cluster.notices().into_iter().map(|notice| notice.body).find(is_it)
}

#[tokio::test(start_paused = true)]
async fn blocked_restart_has_an_alert_until_the_pod_is_replaced() {
    let scenario = fail_over(&json!({"restart": {}}), 1).await;
    sleep(9 * MINUTE).await;
    assert_eq!(find_alert(&scenario, "firing"), None);
    sleep(2 * MINUTE).await;
    let alert = find_alert(&scenario, "firing").expect("an alert");
    assert!(text(&alert["title"]).starts_with("Member b signs. "), "{alert}");
    assert!(text(&alert["text"]).contains("the budget of the policy is used up"), "{alert}");

    sleep(51 * MINUTE).await;
    assert_eq!(
        find_alert(&scenario, "resolved"),
        None,
        "the restart is given up, and the fault may still be there"
    );
    scenario.assert_removed(&[]);
    scenario.delete(&format!("{PODS}/{FORMER}")).await;
    scenario.wait_for("the end of the alert", || find_alert(&scenario, "resolved")).await;
}

#[tokio::test(start_paused = true)]
async fn restart_that_is_done_or_not_wanted_has_no_alert() {
    for (steps, removed) in [(json!({"restart": {}}), &[FORMER][..]), (json!({}), &[])] {
        let scenario = fail_over(&steps, 2).await;
        sleep(11 * MINUTE).await;
        scenario.assert_removed(removed);
        assert_eq!(find_alert(&scenario, "firing"), None);
    }
}

#[tokio::test(start_paused = true)]
async fn validator_beside_a_failover_group_is_judged_by_its_signatures() {
    let mut scenario = Scenario::empty();
    add_failover_group(&scenario);
    scenario.fleet.add("validators", "Validator", 4);
    scenario.start_operator();
    scenario.wait_until_healthy(6).await;
    sleep(WARM_UP).await;
    scenario.hang("validators-0");
    // Its silence alone would take three minutes.
    sleep(MINUTE * 3 / 2).await;
    scenario.assert_removed(&["validators-0"]);
}
