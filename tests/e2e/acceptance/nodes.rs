//! Full nodes of `CometBFT`.

use mainstay_test_support::cluster::{
    control::{signal, wait_at_most, wait_for},
    scenario::{PRESET_PATIENCE, Scenario},
    traffic::{LABEL, cut_off_peers, moniker, service},
};
use serde_json::json;

use super::scenario::{enforce, finish, start};
use crate::cluster::jobs::jobs;

/// Returns a function that waits until exactly these pods answer behind the Service, and no request fails.
fn add_service(scenario: &Scenario) -> impl Fn(&[&str]) + use<> {
    let template = json!({"metadata": {"labels": {LABEL: "true"}}});
    let address = service(scenario, &template, &json!({"set": "full", LABEL: "true"}));
    move |pods| {
        wait_for(&format!("only {pods:?} to serve"), || {
            let mut answers: Vec<_> = (0..30).map(|_| moniker(address).ok()).collect::<Option<_>>()?;
            answers.sort();
            answers.dedup();
            (answers == pods).then_some(())
        });
    }
}

#[test]
#[ignore = "needs `make acceptance`"]
fn hung_node_of_two_without_references_leaves_its_service_and_is_restarted() {
    let (scenario, sink) = start("hung-node", 0, 2);
    scenario.kubectl(&[
        "patch",
        "network",
        &scenario.namespace,
        "--type=merge",
        "-p",
        r#"{"spec": {"references": []}}"#,
    ]);
    let wait_until_serving = add_service(&scenario);
    enforce(&scenario, "full", json!({}));

    scenario.hang("full-1");
    wait_until_serving(&["full-0"]);
    assert_eq!(scenario.removals(), [], "it has left before its restart");
    scenario.wait_for_success("full-1", "restart");
    wait_until_serving(&["full-0", "full-1"]);
    finish(&scenario, &sink, &["full-1"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn stalled_lone_node_is_restarted() {
    let (scenario, sink) = start("stalled-node", 0, 1);
    enforce(&scenario, "full", json!({}));
    scenario.stall("full-0");
    scenario.wait_for_success("full-0", "restart");
    finish(&scenario, &sink, &["full-0"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn node_that_falls_behind_leaves_its_service_and_returns() {
    let (scenario, sink) = start("lagging-node", 0, 2);
    let wait_until_serving = add_service(&scenario);
    enforce(&scenario, "full", json!({}));

    cut_off_peers(&scenario, "full-1", true);
    wait_until_serving(&["full-0"]);
    cut_off_peers(&scenario, "full-1", false);
    scenario.wait_for_success("full-1", "rejoin");
    wait_until_serving(&["full-0", "full-1"]);
    finish(&scenario, &sink, &[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn job_of_the_owner_runs_once() {
    let (scenario, sink) = start("job", 0, 2);
    let pod = json!({"restartPolicy": "Never", "containers": [{"name": "repair", "image": "mainstay:dev", "args": ["--version"]}]});
    scenario.apply(vec![json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "repair"},
        "spec": {"schedule": "@yearly", "suspend": true, "jobTemplate": {"spec": {"template": {"spec": pod}}}}})]);
    enforce(&scenario, "full", json!({"remediation": {"job": {"cronJob": "repair"}, "page": {}}}));

    let (process, _) = scenario.hang("full-1");
    let find_success = || jobs(&scenario, "repair").into_iter().find(|job| job["status"]["succeeded"] == 1);
    wait_at_most("the job", PRESET_PATIENCE, find_success).expect("a job");
    signal(process, "CONT").expect("a signal");
    scenario.wait_for_success("full-1", "job");
    assert_eq!(jobs(&scenario, "repair").len(), 1);
    finish(&scenario, &sink, &[], 0);
}
