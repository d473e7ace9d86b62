//! A fault beside another: a second hang on the same network, a new process of Mainstay, or a ledger that is nearly unusable.

use std::time::Duration;

use mainstay_demo::virtual_time::SINK;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    interrupted_failover::add_failover_group,
    scenario::{MINUTE, SECOND, Scenario, WARM_UP, text},
};

pub const SIGNER: &str = "signer-a-0";
const VALIDATOR: &str = "validators-0";

/// Beside four plain validators. Member `a` signs.
pub async fn start_group() -> Scenario {
    let mut scenario = Scenario::empty();
    add_failover_group(&scenario);
    let group = "/apis/mainstay.dev/v1alpha1/namespaces/chain/failovergroups/signer";
    scenario.patch(group, &json!({"spec": {"notify": [SINK]}})).await;
    let steps = json!({"failover": {"group": "signer", "first": true}, "restart": {}});
    scenario.edit_policy("signer", &json!({"mode": "Enforce", "remediation": steps})).await;
    scenario.start_operator();
    scenario
        .wait_until("member a to sign", || scenario.get("failovergroups", "signer")["status"]["holder"] == "a")
        .await;
    scenario.fleet.add("validators", "Validator", 4);
    scenario.wait_until_healthy(6).await;
    sleep(WARM_UP).await;
    scenario
}

/// Returns how long it took until member `b` signed.
pub async fn wait_for_standby(scenario: &Scenario) -> Duration {
    let (began, machines) = (scenario.elapsed(), &scenario.fleet.cluster.machines);
    scenario
        .wait_until("member b to sign", || machines.signatures().pop().is_some_and(|last| last.member == "b"))
        .await;
    scenario.elapsed().saturating_sub(began)
}

/// Alone, its restart begins within a minute.
async fn assert_hang_is_repaired_at_once(scenario: &Scenario) {
    scenario.hang(VALIDATOR);
    sleep(MINUTE).await;
    assert_eq!(scenario.steps(VALIDATOR), ["restart"], "{}", scenario.describe());
    scenario.wait_until_restarted(VALIDATOR).await;
}

#[tokio::test(start_paused = true)]
async fn validator_does_not_wait_for_the_restart_of_a_standby() {
    let scenario = start_group().await;
    scenario.hang(SIGNER);
    scenario.wait_for_phase(SIGNER, "restart", "Verifying").await;
    assert_hang_is_repaired_at_once(&scenario).await;
}

#[tokio::test(start_paused = true)]
async fn validator_that_stops_together_with_a_group_is_not_slower() {
    let scenario = start_group().await;
    scenario.hang(SIGNER);
    assert_hang_is_repaired_at_once(&scenario).await;
}

#[tokio::test(start_paused = true)]
async fn new_process_gives_an_old_signing_term_no_time_for_a_first_signature() {
    let mut scenario = start_group().await;
    scenario.hang(SIGNER);
    sleep(8 * SECOND).await;
    scenario.operators[0].kill();
    scenario.start_operator();
    let took = wait_for_standby(&scenario).await;
    assert!(took < 90 * SECOND, "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn old_entries_and_the_largest_numbers_in_the_ledger_block_no_restart() {
    let scenario = start_group().await;
    let at = scenario.fleet.cluster.now().as_millisecond() - 6 * 86_400_000;
    let uid = scenario.get("nodehealthpolicies", "validators")["metadata"]["uid"].clone();
    let action =
        |number| json!({"policy": format!("gone-{number}"), "remediation": format!("old-{number}"), "at": at});
    let record = |number| json!({"policy": format!("gone-{number}"), "slot": "pod-0", "attempt": 1, "restarts": 1, "lastAt": at});
    let own =
        json!({"policy": uid, "slot": VALIDATOR, "attempt": i32::MAX, "restarts": i32::MAX, "lastAt": i64::MIN});
    let (actions, slots): (Value, Value) =
        ((0..256).map(action).collect(), (0..255).map(record).chain([own]).collect());
    let ledger = scenario.fleet.list("networkledgers").remove(0);
    let path = format!("/apis/mainstay.dev/v1alpha1/networkledgers/{}", text(&ledger["metadata"]["name"]));
    scenario.patch(&path, &json!({"spec": {"actions": actions, "slots": slots}})).await;
    assert_hang_is_repaired_at_once(&scenario).await;
}
