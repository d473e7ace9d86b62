//! The step `job`. No job controller runs here: the tests write the status that it would.

use mainstay_apiserver::Object;
use mainstay_test_support::fleet::NAMESPACE;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{FULL_NODES, SEVERAL_EVALUATIONS, Scenario, name, outcome, text};

const POD: &str = "full-nodes-1";

/// `POD` hangs, and the policy's steps are the `CronJob` `resync` and a page.
async fn start(suspend: bool) -> Scenario {
    let fields = json!({"remediation": {"job": {"cronJob": "resync"}, "page": {}}});
    let scenario = Scenario::of_full_nodes(3, &fields).await;
    let pod = json!({"restartPolicy": "Never", "containers": [{"name": "resync", "image": "resync"}]});
    scenario.fleet.create(json!({"apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": {"name": "resync", "namespace": NAMESPACE},
        "spec": {"schedule": "0 0 1 1 *", "suspend": suspend, "jobTemplate": {"spec": {"template": {"spec": pod}}}}}));
    scenario.hang(POD);
    scenario
}

fn jobs(scenario: &Scenario) -> Vec<Object> {
    scenario.fleet.cluster.api.list("batch", "v1", "jobs")
}

/// Waits for the job, and ends it with this condition.
async fn end_job(scenario: &Scenario, condition: &Value) -> Object {
    let job = scenario.wait_for("a job", || jobs(scenario).pop()).await;
    let path = format!("/apis/batch/v1/namespaces/{NAMESPACE}/jobs/{}/status", name(&job));
    scenario.patch(&path, &json!({"status": {"conditions": [condition]}})).await;
    job
}

async fn assert_ends_with_one_page(scenario: &Scenario, steps: &[&str]) {
    let page = scenario.wait_for_phase(POD, "page", "Succeeded").await;
    assert_eq!(outcome(&page).1, "Paged");
    sleep(SEVERAL_EVALUATIONS).await;
    assert_eq!(scenario.steps(POD), steps);
    scenario.assert_alerts(1);
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn job_runs_once_and_succeeds_only_when_the_node_answers() {
    let scenario = start(true).await;
    let job = end_job(&scenario, &json!({"type": "Complete", "status": "True"})).await;
    sleep(SEVERAL_EVALUATIONS).await;
    let [remediation] = &scenario.remediations(POD)[..] else { panic!("{}", scenario.describe()) };
    assert_eq!(outcome(remediation).0, "Verifying", "the node does not answer yet");
    assert_eq!(name(&job), name(remediation));
    assert_eq!(job["metadata"]["ownerReferences"][0]["name"], "resync");
    for object in [&job, &job["spec"]["template"]] {
        let annotation = |key| text(&object["metadata"]["annotations"][format!("mainstay.dev/{key}")]);
        let expected = [POD, POD, text(&remediation["metadata"]["uid"])];
        assert_eq!(["target", "slot", "remediation"].map(annotation), expected);
    }

    scenario.recover(POD);
    scenario.wait_for_phase(POD, "job", "Succeeded").await;
    assert_eq!(jobs(&scenario).len(), 1);
    scenario.assert_alerts(0);
    scenario.assert_removed(&[]);
    scenario.finish();
}

#[tokio::test(start_paused = true)]
async fn failed_job_ends_the_step_at_once_and_alerts() {
    let scenario = start(true).await;
    end_job(&scenario, &json!({"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded"})).await;
    let failed_at = scenario.elapsed();
    let failed = scenario.wait_for_phase(POD, "job", "Failed").await;
    assert!(scenario.elapsed() < failed_at + SEVERAL_EVALUATIONS);
    assert_eq!(outcome(&failed).1, "JobFailed");
    assert!(text(&failed["status"]["message"]).contains("BackoffLimitExceeded"), "{failed}");
    assert_ends_with_one_page(&scenario, &["job", "page"]).await;
    assert_eq!(jobs(&scenario).len(), 1);
}

#[tokio::test(start_paused = true)]
async fn cron_job_that_is_not_suspended_is_not_run_and_alerts() {
    let scenario = start(false).await;
    let why = scenario.wait_until_blocked(FULL_NODES, POD, "CronJob").await;
    assert!(why.contains("resync") && why.contains("suspend: true"), "{why}");
    assert_ends_with_one_page(&scenario, &["page"]).await;
    assert_eq!(jobs(&scenario).len(), 0);
}
