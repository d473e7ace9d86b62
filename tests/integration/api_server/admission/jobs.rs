//! Which Jobs Mainstay's own token can create, at a real API server.

use mainstay_test_support::requests::JSON;
use serde_json::{Value, json};

use super::own_token::{check, install};
use crate::api_server::fixtures::manifests::merge;

const JOBS: &str = "/apis/batch/v1/namespaces/default/jobs";

/// With these fields in its pod. Its `CronJob` does not exist, which Kubernetes does not check.
fn job(fields: &Value) -> Value {
    let mut pod = json!({"restartPolicy": "Never", "serviceAccountName": "resync",
        "containers": [{"name": "job", "image": "resync:1"}]});
    merge(&mut pod, fields);
    let owner =
        json!({"apiVersion": "batch/v1", "kind": "CronJob", "name": "resync", "uid": "1", "controller": true});
    json!({"metadata": {"name": "job", "ownerReferences": [owner], "annotations": {"mainstay.dev/remediation": "1"}},
        "spec": {"activeDeadlineSeconds": 60, "template": {"spec": pod}}})
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn job_has_only_listed_accounts_images_secrets_and_claims() {
    let values = json!({"jobs": {"enabled": true, "serviceAccounts": ["default/resync"], "images": ["resync:*"],
        "secrets": ["default/bucket"], "claims": ["default/data-full-*"]}});
    let (_server, own) = install(&values, &["-jobs"]).await;
    let container = |field: &str, value: Value| {
        let mut container = json!({"name": "first", "image": "resync:2"});
        container[field] = value;
        job(&json!({"initContainers": [container]}))
    };
    let volume = |kind: &str, source: Value| job(&json!({"volumes": [{"name": "v", kind: source}]}));
    let mut cases = vec![
        ("/apis/batch/v1/namespaces/mainstay-system/jobs", job(&json!({})), "jobs.serviceAccounts"),
        (JOBS, job(&json!({})), ""),
        (JOBS, job(&json!({"serviceAccountName": "admin"})), "jobs.serviceAccounts"),
        (JOBS, job(&json!({"serviceAccountName": null})), "jobs.serviceAccounts"),
        (JOBS, job(&json!({"containers": [{"name": "job", "image": "other"}]})), "jobs.images"),
        (JOBS, container("image", json!("other")), "jobs.images"),
        (JOBS, volume("persistentVolumeClaim", json!({"claimName": "data-validator-0"})), "jobs.claims"),
        (JOBS, volume("persistentVolumeClaim", json!({"claimName": "data-full-0"})), ""),
        (JOBS, volume("emptyDir", json!({})), ""),
        (JOBS, volume("hostPath", json!({"path": "/data"})), "only volumes of the kinds"),
        (JOBS, volume("csi", json!({"driver": "secrets.example.org"})), "only volumes of the kinds"),
        (JOBS, job(&json!({"hostPID": true})), "cannot be privileged"),
        (
            JOBS,
            container("securityContext", json!({"capabilities": {"add": ["SYS_ADMIN"]}})),
            "cannot be privileged",
        ),
        (JOBS, container("securityContext", json!({"capabilities": {"drop": ["ALL"]}})), ""),
        (JOBS, container("env", json!([{"name": "A", "value": "1"}])), ""),
    ];
    for (name, words) in [("validator-key", "jobs.secrets"), ("bucket", "")] {
        let uses = [
            volume("secret", json!({"secretName": name})),
            volume("projected", json!({"sources": [{"configMap": {"name": "a"}}, {"secret": {"name": name}}]})),
            container("env", json!([{"name": "A", "valueFrom": {"secretKeyRef": {"name": name, "key": "a"}}}])),
            container("envFrom", json!([{"secretRef": {"name": name}}])),
        ];
        cases.extend(uses.map(|job| (JOBS, job, words)));
    }
    check(&own, "POST", JSON, &cases).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn job_without_bounds_is_accepted_outside_of_kube_system() {
    let (_server, own) =
        install(&json!({"jobs": {"enabled": true, "unbounded": true}}), &["-jobs", "-kube-system"]).await;
    let any = job(&json!({"volumes": [{"name": "v", "secret": {"secretName": "any"}}]}));
    let mut endless = any.clone();
    endless["spec"]["activeDeadlineSeconds"].take();
    let cases = [
        ("/apis/batch/v1/namespaces/kube-system/jobs", any.clone(), "cannot act in the namespace kube-system"),
        (JOBS, endless, "with a deadline"),
        (JOBS, any, ""),
    ];
    check(&own, "POST", JSON, &cases).await;
}
