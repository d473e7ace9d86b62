//! Steps that people approve or request. Who may do so is up to admission control, which the local cluster tests.

use mainstay_test_support::fleet::{NAMESPACE, NETWORK};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{
    FULL_NODES, MINUTE, SEVERAL_EVALUATIONS, Scenario, WARM_UP, has_ended, name, outcome, text,
};

const POD: &str = "full-nodes-1";

fn approve(scenario: &Scenario, remediation: &Value, approver: &str) {
    answer(scenario, remediation, approver, false);
}

fn answer(scenario: &Scenario, remediation: &Value, approver: &str, reject: bool) {
    let object = format!("{}.{}", name(remediation), scenario.fleet.list("remediationapprovals").len());
    scenario.fleet.create(json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "RemediationApproval",
        "metadata": {"name": object, "namespace": NAMESPACE},
        "spec": {"approver": approver, "reject": reject,
            "remediation": {"name": name(remediation), "uid": remediation["metadata"]["uid"]}}}));
}

/// Requests a restart of `POD`, and waits for its end.
async fn request_restart(scenario: &Scenario, request: &str, network: &str) -> mainstay_apiserver::Object {
    scenario.request_restart(POD, request, network);
    let ended = || Some(scenario.get("noderemediations", request)).filter(|found| has_ended(found));
    scenario.wait_for("the end of a request", ended).await
}

#[tokio::test(start_paused = true)]
async fn restart_waits_until_enough_people_have_approved_it() {
    let fields = json!({"mode": "Approve", "guard": {"approvals": {"required": 2}}});
    let scenario = Scenario::of_full_nodes(3, &fields).await;
    let current = |remediation: &Value| scenario.get("noderemediations", name(remediation));
    scenario.hang(POD);
    let first = scenario.wait_for_phase(POD, "restart", "AwaitingApproval").await;
    sleep(SEVERAL_EVALUATIONS).await;
    assert_eq!(outcome(&current(&first)), ("AwaitingApproval", "Approval"));
    let (command, pages) = (format!("mainstay approve {} -n {NAMESPACE}", name(&first)), scenario.pages());
    assert!(pages.iter().any(|page| text(&page["text"]).contains(&command)), "{pages:?}");

    // An edit of the policy withdraws it, and approvals that come too late do not count for the next one.
    scenario.edit_policy(FULL_NODES, &json!({"guard": {"minHealthy": 1}})).await;
    scenario.wait_until("the first to end", || has_ended(&current(&first))).await;
    assert_eq!(outcome(&current(&first)), ("Withdrawn", "Approval"));
    approve(&scenario, &first, "ann");
    approve(&scenario, &first, "ben");
    let second = scenario.wait_for_phase(POD, "restart", "AwaitingApproval").await;
    assert_ne!(name(&first), name(&second));

    // One person of two is not enough, even if she approves twice.
    approve(&scenario, &second, "ann");
    approve(&scenario, &second, "ann");
    sleep(SEVERAL_EVALUATIONS).await;
    assert_eq!(outcome(&current(&second)).0, "AwaitingApproval");
    scenario.assert_removed(&[]);

    approve(&scenario, &second, "ben");
    let restart = scenario.wait_until_restarted(POD).await;
    assert_eq!(name(&restart), name(&second));
    scenario.assert_removed(&[POD]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn rejected_restart_is_not_proposed_again_for_an_hour() {
    let scenario = Scenario::of_full_nodes(3, &json!({"mode": "Approve"})).await;
    let restarts = || scenario.steps(POD).iter().filter(|step| *step == "restart").count();
    scenario.hang(POD);
    let first = scenario.wait_for_phase(POD, "restart", "AwaitingApproval").await;
    answer(&scenario, &first, "ann", true);
    let rejected = scenario.wait_for_phase(POD, "restart", "Withdrawn").await;
    assert_eq!(outcome(&rejected).1, "Rejected");
    scenario.wait_until_blocked(FULL_NODES, POD, "Withdrawn").await;

    sleep(59 * MINUTE).await;
    assert_eq!(restarts(), 1, "{}", scenario.describe());
    sleep(2 * MINUTE).await;
    assert_eq!(restarts(), 2, "{}", scenario.describe());
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn manual_request_bypasses_the_mode_and_no_other_guard() {
    let scenario = Scenario::of_full_nodes(3, &json!({"mode": "Observe"})).await;
    sleep(WARM_UP).await;
    let healthy = request_restart(&scenario, "while-healthy", NETWORK).await;
    assert_eq!(outcome(&healthy), ("Withdrawn", "Evidence"), "{healthy}");

    scenario.hang(POD);
    scenario.wait_until_blocked(FULL_NODES, POD, "Mode").await;
    // The ledger of another network would have other limits.
    let elsewhere = request_restart(&scenario, "other-network", "elsewhere").await;
    assert_eq!(outcome(&elsewhere), ("Withdrawn", "Request"), "{elsewhere}");
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&[]);

    let hung = request_restart(&scenario, "while-hung", NETWORK).await;
    assert_eq!(outcome(&hung).0, "Succeeded", "{hung}");
    scenario.wait_until_restarted(POD).await;
    sleep(SEVERAL_EVALUATIONS).await;
    scenario.assert_removed(&[POD]);
    assert_eq!(scenario.remediations(POD).len(), 3, "only the requested ones");
    scenario.finish();
}
