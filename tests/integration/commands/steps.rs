//! `request` and `approve` wait for the end of their step, as long as one can be expected.

use mainstay_apiserver::{Effect, Fault};
use mainstay_test_support::{
    fleet::Fleet,
    requests::{patch, path_of},
    wait::eventually,
};
use serde_json::json;

use super::fleet::{HEALTHY, HUNG, ObservedFleet, run_in_namespace};

/// Does what the operator would with the next request.
async fn answer_request(fleet: &Fleet, phase: &str) {
    let request = eventually("the request exists", async || {
        fleet.list("noderemediations").into_iter().find(|of| of["status"]["phase"].is_null()).ok_or("none is new")
    })
    .await;
    let status = json!({"status": {"phase": phase, "reason": "Test", "message": "as\nwanted"}});
    patch(&fleet.cluster.client().unwrap(), &format!("{}/status", path_of(&request)), &status).await;
}

#[tokio::test(start_paused = true)]
async fn request_that_a_guard_withdraws_fails_with_its_reason() {
    let observed = ObservedFleet::start(1).await;
    let output = run_in_namespace(&observed.cli, &format!("request restart pod/{HEALTHY}")).await;
    output.assert_prints(1, "requested as admin").assert_prints(1, "\nWithdrawn (Evidence): ");
}

#[tokio::test(start_paused = true)]
async fn last_approval_waits_until_the_node_is_repaired() {
    let observed = ObservedFleet::start(1).await;
    let output = run_in_namespace(&observed.cli, &format!("approve {}", observed.find_waiting())).await;
    output.assert_prints(0, "approved as admin").assert_prints(0, "\nSucceeded (");
}

#[tokio::test(start_paused = true)]
async fn approval_that_is_not_the_last_and_a_rejection_succeed() {
    let observed = ObservedFleet::start(2).await;
    let approve = format!("approve nrem/{}", observed.find_waiting());
    run_in_namespace(&observed.cli, &approve).await.assert_prints(0, "approvals still missing: 1: another user");
    let output = run_in_namespace(&observed.cli, &format!("{approve} --timeout 1s")).await;
    output.assert_prints(1, "not finished after 1 s");
    run_in_namespace(&observed.cli, &format!("{approve} --reject")).await.assert_prints(0, "Withdrawn (Rejected)");
}

#[tokio::test(start_paused = true)]
async fn request_exits_by_the_end_of_its_step() {
    let ObservedFleet { cli, operator, fleet } = ObservedFleet::start(1).await;
    operator.kill();
    let request = format!("request restart {HUNG} --policy full-nodes");
    for (phase, code) in
        [("Succeeded", 0), ("DryRun", 0), ("AwaitingApproval", 0), ("Failed", 1), ("Superseded", 1)]
    {
        let (output, ()) = tokio::join!(run_in_namespace(&cli, &request), answer_request(&fleet, phase));
        output.assert_prints(code, &format!("\n{phase} (Test): as\\nwanted\n"));
    }
    let as_data = format!("{request} -o json");
    let (output, ()) = tokio::join!(run_in_namespace(&cli, &as_data), answer_request(&fleet, "Failed"));
    assert_eq!(output.assert_complains(1, "requested as").parse_json()["status"]["phase"], "Failed");
}

#[tokio::test(start_paused = true)]
async fn request_without_an_operator_fails_only_if_a_result_is_demanded() {
    let ObservedFleet { cli, operator, fleet } = ObservedFleet::start(1).await;
    operator.kill();
    let request = async |flags: &str| run_in_namespace(&cli, &format!("request restart {HUNG} {flags}")).await;
    for flags in ["--no-wait", "--wait=false"] {
        assert_eq!(request(flags).await.assert_prints(0, "requested as").stdout.lines().count(), 1);
    }
    request("--timeout 1").await.assert_prints(1, "not finished after 1 s");
    request("").await.assert_prints(0, "not begun after 15 s: it stays recorded");

    // The right to create a request does not include that to read it.
    let effect = Effect::Refused(403, None);
    let fault = Fault { method: "GET", path: "noderemediations/".into(), after: 0, times: u32::MAX, effect };
    fleet.cluster.api.faults().inject(fault);
    request("").await.assert_prints(0, "you may not read the result");
    request("--wait").await.assert_prints(1, "you may not read the result");
}
