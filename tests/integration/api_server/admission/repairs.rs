//! The bounds of `grow`, `memory` and `resync`, with Mainstay's own token at a real API server.

use mainstay_test_support::{
    chart::{repair_values, workload_values},
    requests::{JSON, MERGE, create, dry_run, patch, path_of, send, wait_for_rejection},
    wait::eventually,
};
use serde_json::{Value, json};

use super::own_token::{STRATEGIC, check, install, pod};
use crate::api_server::fixtures::{
    control_plane::RESTRICTED_TOKEN,
    installation::{grant_to_all, install_admission_policies, install_definitions},
    server::ApiServer,
};

fn claim(name: &str, size: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name, "namespace": "default"},
        "spec": {"accessModes": ["ReadWriteOnce"], "storageClassName": "fast", "resources": {"requests": {"storage": size}}}})
}

async fn read_minor_version(client: &kube::Client) -> u32 {
    client.apiserver_version().await.unwrap().git_version.split('.').nth(1).unwrap().parse().unwrap()
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn claim_only_grows_and_only_up_to_the_declared_size() {
    let (server, own) = install(&repair_values(), &["-grow"]).await;
    let class = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "fast"},
        "provisioner": "example.org/driver", "allowVolumeExpansion": true});
    send(&server.client, "POST", "/apis/storage.k8s.io/v1/storageclasses", JSON, &class).await.unwrap();
    let path = &path_of(&create(&server.client, &claim("data-0", "500Gi")).await);
    let bound = json!({"status": {"phase": "Bound", "capacity": {"storage": "100Gi"}}});
    patch(&server.client, &format!("{path}/status"), &bound).await;
    let to = |size: &str, metadata: Value| json!({"metadata": metadata, "spec": {"resources": {"requests": {"storage": size}}}});
    let owner = json!([{"apiVersion": "v1", "kind": "Pod", "name": "gone", "uid": "1"}]);
    // An older API server refuses a smaller size before it asks the admission policy.
    let smaller = if read_minor_version(&own).await < 32 { "less than previous value" } else { "only enlarge" };
    let cases = [
        (path.as_str(), to("1025Gi", json!({})), "up to 1Ti"),
        (path, to("1Ti", json!({"annotations": {"mainstay.dev/grown-at": "1"}})), ""),
        (path, to("400Gi", json!({})), smaller),
        (path, to("600Gi", json!({"ownerReferences": owner})), "only its own annotations"),
        (path, to("600Gi", json!({"annotations": {"other": "1"}})), "only its own annotations"),
    ];
    check(&own, "PATCH", MERGE, &cases).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn memory_limit_only_rises_and_only_up_to_the_declared_size() {
    let (server, own) = install(&repair_values(), &["-memory"]).await;
    let path = path_of(&create(&server.client, &pod("node-0", &json!({}))).await);
    let status = json!({"name": "node", "image": "i", "imageID": "", "ready": true, "restartCount": 0, "resources": {},
        "state": {"running": {}}});
    patch(&server.client, &format!("{path}/status"), &json!({"status": {"containerStatuses": [status]}})).await;
    let (path, refused) = (&format!("{path}/resize"), "only raise a memory limit, up to 64Gi");
    let to = |resources: Value| json!({"spec": {"containers": [{"name": "node", "resources": resources}]}});
    let cases = [
        (path.as_str(), to(json!({"limits": {"memory": "65Gi"}})), refused),
        (path, to(json!({"limits": {"memory": "64Gi"}})), ""),
        (path, to(json!({"limits": {"memory": "9Gi"}, "requests": {"memory": "9Gi"}})), ""),
        (path, to(json!({"limits": {"memory": "9Gi"}, "requests": {"memory": "1Gi"}})), refused),
        (path, to(json!({"limits": {"memory": "9Gi", "cpu": "8"}})), refused),
    ];
    // An older API server cannot resize a pod, and the chart refuses memory.enabled there.
    let can_resize = read_minor_version(&own).await >= 33;
    let cases = cases.map(|(path, change, refusal)| {
        (path, change, if can_resize { refusal } else { "could not find the requested resource" })
    });
    check(&own, "PATCH", STRATEGIC, &cases).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn only_staging_claims_are_created_and_only_declared_ones_deleted() {
    let (server, own) = install(&repair_values(), &["-claims"]).await;
    let staged = |name, size| {
        let mut claim = claim(name, size);
        claim["spec"]["dataSource"] =
            json!({"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": "s"});
        claim
    };
    let (all, refused) = ("/api/v1/namespaces/default/persistentvolumeclaims", "can create only a claim");
    let cases = [
        (all, staged("mainstay-resync-p", "3Ti"), refused),
        (all, staged("mainstay-resync-p", "2Ti"), ""),
        (all, staged("data-full-0", "1Gi"), refused),
        (all, claim("mainstay-resync-p", "1Gi"), refused),
    ];
    check(&own, "POST", JSON, &cases).await;
    let full = path_of(&create(&server.client, &claim("data-full-0", "1Gi")).await);
    let validator = path_of(&create(&server.client, &claim("data-validator-0", "1Gi")).await);
    let options = json!({"dryRun": ["All"]});
    check(&own, "DELETE", JSON, &[(&validator, options.clone(), "claimPrefixes"), (&full, options, "")]).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn volume_is_only_retained_or_handed_from_a_staging_claim_to_a_declared_one() {
    let (server, own) = install(&repair_values(), &["-volumes"]).await;
    let volume = async |claim: &str, policy: &str| {
        let spec = json!({"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"},
            "persistentVolumeReclaimPolicy": policy, "claimRef": {"namespace": "default", "name": claim, "uid": "1"}});
        let object =
            json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": claim}, "spec": spec});
        path_of(&create(&server.client, &object).await)
    };
    let (validator, staged) =
        (volume("data-validator-0", "Delete").await, volume("mainstay-resync-p", "Retain").await);
    let (full, kept) = (volume("data-full-0", "Delete").await, volume("data-full-1", "Retain").await);
    let note = json!({"annotations": {"mainstay.dev/reclaim-policy": "Delete"}});
    let retain = json!({"metadata": note, "spec": {"persistentVolumeReclaimPolicy": "Retain"}});
    let hand_to =
        |namespace, name| json!({"spec": {"claimRef": {"namespace": namespace, "name": name, "uid": null}}});
    let (replaced, release) = (volume("data-full-2", "Retain").await, json!({"spec": {"claimRef": {"uid": "2"}}}));
    let reserved = json!({"metadata": {"annotations": {"mainstay.dev/replaced-by": "new"}}, "spec": {"claimRef": {"uid": null}}});
    mainstay_test_support::requests::patch(&server.client, &replaced, &reserved).await;
    let cases = [
        (validator.as_str(), retain.clone(), "claimPrefixes"),
        (&full, retain.clone(), ""),
        (&kept, retain, "only retain a volume"),
        (&kept, json!({"spec": {"persistentVolumeReclaimPolicy": "Delete"}}), "only retain a volume"),
        (&full, hand_to("default", "data-full-1"), "that it has made from a snapshot"),
        (&full, json!({"spec": {"capacity": {"storage": "2Gi"}}}), "that it has made from a snapshot"),
        (&staged, hand_to("default", "data-full-0"), ""),
        (&replaced, release.clone(), ""),
        (&full, release, "that it has made from a snapshot"),
        (&staged, hand_to("default", "data-validator-0"), "claimPrefixes"),
        (&staged, hand_to("other", "data-full-0"), "claimPrefixes"),
    ];
    check(&own, "PATCH", MERGE, &cases).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn users_need_the_rights_that_mainstay_would_use_for_them() {
    let server = ApiServer::real().await;
    let (admin, user) = (&server.client, server.client_with_token(RESTRICTED_TOKEN));
    install_definitions(admin).await;
    install_admission_policies(&server, &repair_values(), &["-enforce", "-orders", "-log-lines"]).await;
    let rule = |group, resources, verb| json!({"apiGroups": [group], "resources": [resources], "verbs": [verb]});
    let usual =
        [("mainstay.dev", "nodehealthpolicies", "create"), ("", "configmaps", "create"), ("", "pods", "delete")];
    grant_to_all(admin, "author", json!(usual.map(|(group, resource, verb)| rule(group, resource, verb)))).await;
    let policy = |field: &str, value: Value| {
        let kind = if value["standby"].is_null() { "FullNode" } else { "Relayer" };
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy", "metadata": {"name": "p", "namespace": "default"},
            "spec": {"network": "hub", "role": kind, "mode": "Enforce", "selector": {"matchLabels": {"app": "a"}}, field: value}})
    };
    let order = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "mainstay-resync", "namespace": "default"},
        "data": {"node-0": "{}"}});
    let objects = [
        (policy("remediation", json!({"grow": {"max": "1Ti"}})), "would enlarge volumes"),
        (policy("remediation", json!({"memory": {"max": "1Gi"}})), "would resize pods"),
        (policy("remediation", json!({"resync": {"from": [{"prepare": "reset"}]}})), "would replace the data"),
        (
            policy("remediation", json!({"resync": {"from": [{"snapshot": {"cronJob": "keys"}}]}})),
            "would create Jobs",
        ),
        (policy("remediation", json!({"standby": {"primary": "a", "secondary": "b"}})), "would scale workloads"),
        (policy("remediation", json!({"upgrade": {}})), "would change the images"),
        (policy("remediation", json!({"rollout": {"rollbackTo": ["gaia:v1"]}})), "rollbackTo changes the images"),
        (policy("logLines", json!([{"contains": "password: a", "cause": "Key"}])), "pods/log"),
        (order, "replaces the data of a node"),
    ];
    for (object, words) in &objects {
        wait_for_rejection(words, async || dry_run(&user, object).await).await;
    }
    let mut values = repair_values();
    (values["jobs"], values["standby"]) = (workload_values()["jobs"].take(), workload_values()["standby"].take());
    let chart = server.chart_manifests(&values);
    let author = chart.iter().find(|object| object["metadata"]["name"] == "mainstay-system.mainstay-author");
    grant_to_all(admin, "repairs", author.expect("the role for authors")["rules"].clone()).await;
    for (object, _) in &objects {
        eventually("it is accepted", async || dry_run(&user, object).await).await;
    }
    let approved = policy("remediation", json!({"upgrade": {"approved": ["gaia:v2"]}}));
    wait_for_rejection("needs the verb approve", async || dry_run(&user, &approved).await).await;
    grant_to_all(admin, "approver", json!([rule("mainstay.dev", "noderemediations", "approve")])).await;
    eventually("it is accepted", async || dry_run(&user, &approved).await).await;
}
