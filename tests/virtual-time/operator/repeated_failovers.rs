//! A group never stands beside a fit standby, and its standby wakes no person for what Mainstay repairs.

use mainstay_demo::{
    signer::conflict,
    virtual_time::{Interference, SINK},
};
use mainstay_test_support::fleet::NAMESPACE;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    interrupted_failover::add_failover_group,
    scenario::{MINUTE, PODS, SECOND, Scenario, WARM_UP, name, text},
};

pub const FIRST: &str = "signer-a-0";
pub const STANDBY: &str = "signer-b-0";

/// Member a signs. `failover` and `guard` are fields of its policy.
async fn start(failover: Value, guard: Value) -> Scenario {
    start_with_steps(json!({"failover": failover}), guard).await
}

pub async fn start_with_steps(mut steps: Value, guard: Value) -> Scenario {
    let mut scenario = Scenario::empty();
    add_failover_group(&scenario);
    (steps["failover"]["group"], steps["failover"]["first"]) = (json!("signer"), json!(true));
    (steps["restart"], steps["page"]) = (json!({}), json!({}));
    scenario
        .edit_policy("signer", &json!({"mode": "Enforce", "remediation": steps, "guard": guard, "notify": [SINK]}))
        .await;
    scenario.start_operator();
    wait_for_signer(&scenario, "a").await;
    scenario.add_observed_validators();
    scenario.wait_until_healthy(4).await;
    sleep(WARM_UP).await;
    scenario
}

/// Returns the height of its newest signature.
pub async fn wait_for_signer(scenario: &Scenario, member: &str) -> u64 {
    let find = || scenario.fleet.cluster.machines.signatures().pop().filter(|last| last.member == member);
    scenario.wait_for(&format!("{member} to sign"), find).await.height
}

pub async fn switch_to(scenario: &Scenario, member: &str) {
    let identity = scenario.fleet.list("signingidentities").remove(0);
    let term = &identity["status"]["epoch"];
    scenario.fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
        "metadata": {"name": format!("leave-term-{term}"), "namespace": NAMESPACE},
        "spec": {"identity": name(&identity), "epoch": term, "by": "ann", "failover": {"to": member}}}));
    wait_for_signer(scenario, member).await;
    sleep(20 * SECOND).await;
}

/// Hangs member a, and waits for its failover and its restart.
async fn fail_over(scenario: &Scenario) {
    let (restarts, last) = (scenario.removals().len(), wait_for_signer(scenario, "a").await);
    scenario.hang(FIRST);
    let missed = wait_for_signer(scenario, "b").await - last - 1;
    assert!(missed <= 4, "{missed} blocks were missed: {}", scenario.describe());
    scenario.wait_until("the restart", || scenario.removals().len() > restarts).await;
    sleep(MINUTE).await;
    scenario.wait_until_healthy(4).await;
}

#[tokio::test(start_paused = true)]
async fn group_fails_over_again_from_a_new_pod_also_with_the_policy_that_protect_printed() {
    let printed = json!({"budget": [{"actions": 6, "per": "1h"}, {"actions": 10, "per": "24h"}]});
    for (failover, guard) in [(json!({}), json!({})), (json!({"cooldown": "10m"}), printed)] {
        let scenario = start(failover, guard).await;
        for _ in 0..2 {
            fail_over(&scenario).await;
            switch_to(&scenario, "a").await;
        }
        assert_eq!(conflict(&scenario.fleet.cluster.machines.signatures()), None);
        scenario.assert_alerts(0);
    }
}

#[tokio::test(start_paused = true)]
async fn commits_with_two_thirds_of_the_votes_cause_no_switch_in_a_day() {
    let scenario = start(json!({}), json!({})).await;
    scenario.fleet.cluster.machines.close_commits_early();
    sleep(24 * 60 * MINUTE).await;
    let signatures = scenario.fleet.cluster.machines.signatures();
    assert!(signatures.iter().all(|signature| signature.member == "a"), "{}", scenario.describe());
    scenario.assert_alerts(0);
}

#[tokio::test(start_paused = true)]
async fn signer_that_answers_is_not_switched_for_a_few_missed_blocks() {
    let scenario = start(json!({}), json!({})).await;
    let machines = &scenario.fleet.cluster.machines;
    for _ in 0..10 {
        machines.withhold_signatures("a");
        sleep(2 * SECOND).await;
        machines.deliver_signatures("a");
        sleep(2 * MINUTE).await;
    }
    assert_eq!(scenario.steps(FIRST), [""; 0], "{}", scenario.describe());
}

#[tokio::test(start_paused = true)]
async fn page_about_a_written_limit_names_the_fit_standby_and_the_command() {
    let scenario = start(json!({"attempts": 1}), json!({})).await;
    scenario.edit_policy("signer", &json!({"remediation": {"restart": {"attempts": 1}}})).await;
    fail_over(&scenario).await;
    switch_to(&scenario, "a").await;
    scenario.hang(FIRST);
    let page = scenario.wait_for_page("firing").await;
    assert!(
        text(&page["text"]).contains("member b is fit: let it sign with `mainstay failover signer -n chain`"),
        "{page}"
    );
}

#[tokio::test(start_paused = true)]
async fn hung_standby_is_restarted_without_a_page() {
    let scenario = start(json!({}), json!({})).await;
    scenario.hang(STANDBY);
    scenario.wait_until_restarted(STANDBY).await;
    scenario.assert_alerts(0);
}

#[tokio::test(start_paused = true)]
async fn member_that_follows_the_chain_and_signs_nothing_is_restarted_for_a_failed_sidecar() {
    for failing in [&[STANDBY][..], &[FIRST, STANDBY]] {
        let scenario = start(json!({}), json!({})).await;
        // The height of a fixed block stands in for the gauge of a sidecar.
        let sidecar = json!({"name": "sidecar", "httpJson": {"port": "rpc", "path": "/commit?height=7"},
            "signals": [{"signal": "custom/ready", "pointer": "/result/signed_header/header/height"}]});
        let fields = json!({"telemetry": [{"name": "rpc", "cometbft": {"port": "rpc"}}, sidecar],
            "rules": [{"name": "sidecar", "signal": "custom/ready", "below": 7, "for": "10s"}]});
        scenario.edit_policy("signer", &fields).await;
        sleep(MINUTE).await;
        let hosts: Vec<_> = failing.iter().map(|pod| scenario.pod(pod)["status"]["podIP"].clone()).collect();
        scenario.operators[0].intercept(move |request| {
            let fails = hosts.contains(&json!(request.uri().host())) && request.uri().query() == Some("height=7");
            fails.then_some(Interference::Redirect { from: "height=7", to: "height=6" })
        });
        if failing.contains(&FIRST) {
            sleep(10 * MINUTE).await;
            assert!(!scenario.steps(FIRST).contains(&"restart".into()), "it still signs: {}", scenario.describe());
            scenario.fleet.cluster.machines.withhold_signatures("a");
        }
        let (pod, since) = (scenario.pod(failing[0])["metadata"]["uid"].clone(), scenario.elapsed());
        let is_replaced = || scenario.fleet.pods().iter().all(|other| other["metadata"]["uid"] != pod);
        scenario.wait_until("the restart", is_replaced).await;
        assert!(scenario.elapsed() < since + 6 * MINUTE, "{}", scenario.describe());
    }
}

#[tokio::test(start_paused = true)]
async fn drained_standby_is_not_paged() {
    let scenario = start(json!({}), json!({})).await;
    scenario.patch("/api/v1/nodes/machine-b", &json!({"spec": {"unschedulable": true}})).await;
    scenario.delete(&format!("{PODS}/{STANDBY}")).await;
    sleep(15 * MINUTE).await;
    assert_eq!(scenario.pod(STANDBY)["status"]["phase"], "Pending");
    scenario.assert_alerts(0);
}

#[tokio::test(start_paused = true)]
async fn killed_signer_says_when_it_signs_again_and_is_not_failed_over() {
    let scenario = start(json!({}), json!({})).await;
    let identity = || scenario.fleet.list("signingidentities").remove(0);
    scenario
        .patch(
            &format!("/apis/mainstay.dev/v1alpha1/signingidentities/{}", name(&identity())),
            &json!({"spec": {"window": 40}}),
        )
        .await;
    sleep(MINUTE).await;
    let (last, before) = (wait_for_signer(&scenario, "a").await, identity()["status"].clone());
    scenario.fleet.cluster.machines.kill_signer("a");
    let next = before["ceiling"].as_u64().expect("a ceiling") + 1;
    assert!(next > last + 10, "the gap must be long enough for a failover");
    let status = || scenario.fleet.list("failovergroups")[0]["status"].to_string();
    scenario
        .wait_until("the height in the status", || status().contains(&format!("signs again at height {next}")))
        .await;
    let find = || scenario.fleet.cluster.machines.signatures().into_iter().find(|one| one.height > last + 1);
    let first = scenario.wait_for("its next signature", find).await;
    assert_eq!((first.member.as_str(), first.height), ("a", next));
    sleep(MINUTE).await;
    assert_eq!((&identity()["status"]["epoch"], scenario.removals().len()), (&before["epoch"], 0));
    assert!(!status().contains("signs again"), "{}", status());
}
