//! A failover group takes a new release without a person, and keeps its key from one that fails.

use mainstay_demo::signer::conflict;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    repeated_failovers::{FIRST, STANDBY, start_with_steps, switch_to, wait_for_signer},
    scenario::{MINUTE, Scenario, condition, text},
};

async fn start(steps: Value) -> Scenario {
    let scenario = start_with_steps(steps, json!({})).await;
    change_sets(&scenario, &json!({"updateStrategy": {"type": "OnDelete"}})).await;
    scenario
}

async fn change_sets(scenario: &Scenario, spec: &Value) {
    for set in ["signer-a", "signer-b"] {
        scenario
            .patch(&format!("/apis/apps/v1/namespaces/chain/statefulsets/{set}"), &json!({"spec": spec}))
            .await;
    }
}

async fn release(scenario: &Scenario, image: &str) {
    let node = json!({"name": "cometbft", "image": image, "ports": [{"name": "rpc", "containerPort": 26657}]});
    change_sets(scenario, &json!({"template": {"spec": {"containers": [node]}}})).await;
}

fn list_images(scenario: &Scenario) -> [Value; 2] {
    [FIRST, STANDBY].map(|pod| scenario.pod(pod)["spec"]["containers"][0]["image"].clone())
}

fn read_condition(scenario: &Scenario, kind: &str) -> String {
    let found = condition(&scenario.get("nodehealthpolicies", "signer"), kind);
    text(if found["status"] == "True" { &found["message"] } else { &Value::Null }).into()
}

/// The heights since the first signature that no member of these has signed.
fn count_missed_blocks(scenario: &Scenario, since: u64, members: &[&str]) -> usize {
    let mut signatures = scenario.fleet.cluster.machines.signatures();
    assert_eq!(conflict(&signatures), None);
    signatures.retain(|signature| members.contains(&signature.member.as_str()));
    let last = signatures.last().expect("a signature").height;
    (since..last).filter(|height| signatures.iter().all(|signature| signature.height != *height)).count()
}

#[tokio::test(start_paused = true)]
async fn standby_goes_first_and_the_other_member_after_the_release_has_signed_also_if_mainstay_restarts() {
    for restarts_every in [None, Some(4 * MINUTE)] {
        let mut scenario = start(json!({"rollout": {}})).await;
        let since = wait_for_signer(&scenario, "a").await;
        release(&scenario, "simulated:2").await;
        for _ in 0..7 {
            sleep(restarts_every.unwrap_or(4 * MINUTE)).await;
            if restarts_every.is_some() {
                scenario.operators.last().unwrap().kill();
                scenario.start_operator();
            }
        }
        scenario.wait_for_phase(FIRST, "rollout", "Succeeded").await;
        let removals = scenario.removals();
        assert_eq!(removals.iter().map(|of| of.pod.as_str()).collect::<Vec<_>>(), [STANDBY, FIRST]);
        assert!(removals[1].at > removals[0].at + 20 * MINUTE, "{removals:?}");
        assert_eq!(scenario.steps(FIRST), ["failover", "rollout"]);
        assert_eq!(
            (list_images(&scenario), count_missed_blocks(&scenario, since, &["a", "b"])),
            (["simulated:2"; 2].map(Value::from), 0)
        );
        sleep(15 * MINUTE).await;
        assert_eq!(read_condition(&scenario, "RollingOut"), "");
        scenario.assert_alerts(0);
    }
}

#[tokio::test(start_paused = true)]
async fn release_that_does_not_sign_gives_the_key_back_and_is_paged_until_a_second_try() {
    let scenario = start(json!({"rollout": {}})).await;
    let since = wait_for_signer(&scenario, "a").await;
    scenario.fleet.cluster.machines.withhold_signatures("b");
    release(&scenario, "simulated:2").await;
    let page = scenario.wait_for_page("firing").await;
    assert!(page["cause"] == "BadRelease" && text(&page["text"]).contains("simulated:2"), "{page}");
    sleep(40 * MINUTE).await;
    let missed = count_missed_blocks(&scenario, since, &["a"]);
    assert!((1..=10).contains(&missed), "{missed} blocks: {}", scenario.describe());
    assert_eq!(list_images(&scenario), ["simulated", "simulated:2"]);
    scenario.assert_removed(&[STANDBY]);
    scenario.assert_alerts(1);

    scenario.fleet.cluster.machines.deliver_signatures("b");
    switch_to(&scenario, "b").await;
    scenario.wait_for_page("resolved").await;
    sleep(5 * MINUTE).await;
    scenario.assert_removed(&[STANDBY]);
    scenario.wait_for_phase(FIRST, "rollout", "Succeeded").await;
    switch_to(&scenario, "a").await;
    sleep(MINUTE).await;
    assert_eq!(read_condition(&scenario, "RolloutStopped"), "");
}

#[tokio::test(start_paused = true)]
async fn release_that_does_not_answer_never_gets_the_key() {
    let scenario = start(json!({"rollout": {}})).await;
    release(&scenario, "simulated:2").await;
    scenario.wait_for_phase(STANDBY, "rollout", "Verifying").await;
    scenario.keep_hanging(&[STANDBY]);
    scenario.wait_for_page("firing").await;
    sleep(40 * MINUTE).await;
    assert_eq!((scenario.steps(FIRST).len(), &list_images(&scenario)[0]), (0, &json!("simulated")));
}

#[tokio::test(start_paused = true)]
async fn status_names_the_members_with_the_old_template_also_without_the_step() {
    let scenario = start(json!({})).await;
    release(&scenario, "simulated:2").await;
    sleep(2 * MINUTE).await;
    let said = read_condition(&scenario, "RollingOut");
    assert!(said.contains("(signer-a-0, signer-b-0): add the step rollout"), "{said}");
    scenario.assert_removed(&[]);
}
