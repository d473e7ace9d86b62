//! A job of a node's owner, run by the real job controller and kubelet.

use std::path::PathBuf;

use mainstay_test_support::cluster::{
    control::{apply, get, signal, state, wait_for},
    scenario::{SILENT, Scenario},
};
use serde_json::{Value, json};

/// Creates a suspended `CronJob` whose container works on the home of the target.
fn cron_job(scenario: &Scenario, name: &str, args: &[&str]) {
    let path = "metadata.annotations['mainstay.dev/target']";
    let pod = json!({
        "restartPolicy": "Never", "automountServiceAccountToken": false,
        "containers": [{
            "name": name, "image": "mainstay:dev", "imagePullPolicy": "Never", "args": args,
            "resources": {"requests": {"cpu": "10m"}},
            "env": [{"name": "TARGET", "valueFrom": {"fieldRef": {"fieldPath": path}}}],
            "volumeMounts": [{"name": "homes", "mountPath": "/home/node", "subPathExpr": "$(TARGET)"}],
        }],
        "volumes": [{"name": "homes", "hostPath": {"path": homes(scenario), "type": "Directory"}}],
    });
    let cron_job = json!({
        "apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": {"name": name, "namespace": scenario.namespace},
        "spec": {
            "schedule": "0 0 1 1 *", "suspend": true,
            "jobTemplate": {"spec": {"backoffLimit": 0, "template": {"spec": pod}}},
        },
    });
    apply(&cron_job.to_string()).expect("a CronJob");
}

/// The folder with the homes of a chain's nodes.
fn homes(scenario: &Scenario) -> PathBuf {
    state().join("chains").join(&scenario.namespace)
}

/// The jobs that were created from a `CronJob`.
pub fn jobs(scenario: &Scenario, cron_job: &str) -> Vec<Value> {
    let mut all = get(&["-n", &scenario.namespace, "jobs"])["items"].as_array().cloned().unwrap_or_default();
    all.retain(|job| job["metadata"]["ownerReferences"][0]["name"] == cron_job);
    all
}

#[test]
#[ignore = "needs the local cluster"]
fn job_runs_once_on_the_home_of_its_target_and_its_failure_is_reported() {
    let scenario =
        Scenario::with("jobs", &["--validators", "1"], &["--set", "jobs.enabled=true,jobs.unbounded=true"]);
    cron_job(&scenario, "resync", &["crds", "--out", "/home/node/resynced"]);
    cron_job(&scenario, "broken", &["check", "/nowhere"]);
    let enforce = |cron_job: &str| {
        let (selector, steps) = ("{app: cometbft, role: full}", format!("{{job: {{cronJob: {cron_job}}}}}"));
        scenario.policy_on("full-nodes", "FullNode", "Enforce", selector, SILENT, &steps, "{warmUp: 5s}");
        scenario.wait_until_healthy("full-nodes", 3);
    };

    enforce("resync");
    let (pid, _) = scenario.hang("full-0");
    wait_for("the job to succeed", || {
        jobs(&scenario, "resync").into_iter().find(|job| job["status"]["succeeded"] == 1)
    });
    let resynced = |pod: &str| homes(&scenario).join(pod).join("resynced").is_dir();
    assert_eq!(["full-0", "full-1", "full-2"].map(resynced), [true, false, false]);
    signal(pid, "CONT").expect("a signal");
    scenario.wait_until_healed("full-0");

    enforce("broken");
    scenario.hang("full-1");
    let failed = scenario.wait_for_phase("full-1", "Failed");
    assert_eq!(failed["status"]["reason"], "JobFailed", "{failed}");
    assert!(failed["status"]["message"].as_str().unwrap_or_default().contains("BackoffLimitExceeded"), "{failed}");
    assert_eq!(["resync", "broken"].map(|cron_job| jobs(&scenario, cron_job).len()), [1, 1]);
    assert_eq!(scenario.removals(), Vec::new());
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
