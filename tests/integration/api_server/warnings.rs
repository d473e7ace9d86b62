//! What the operator says in advance about its own permissions, and about claims that could not grow.

use mainstay_test_support::{
    chart::manifests,
    requests::{JSON, condition, create, get, patch, path_of, send, wait_for_condition, wait_for_object},
};
use serde_json::json;

use crate::api_server::fixtures::{
    installation::{free_lease, install, install_emergency_stop},
    manifests::{network, policy_with},
    operator::Flags,
    pods::{NOT_POLLED, pod, run_pod},
    server::ApiServer,
};

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn permission_without_bounds_is_a_condition_until_it_has_them() {
    let server = ApiServer::in_real_time().await;
    let admin = &server.client;
    install(admin).await;
    let path = path_of(&create(admin, &network()).await);
    let all = manifests(&json!({"jobs": {"enabled": true, "unbounded": true}}));
    let deployment = all.iter().find(|object| object["kind"] == "Deployment").unwrap();
    let variables = deployment["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
    let warning = &variables.iter().find(|variable| variable["name"] == "MAINSTAY_UNBOUNDED").unwrap()["value"];
    let arguments = &["--unbounded", warning.as_str().unwrap()];
    let operator = server.start_operator_with(Flags { arguments, ..Flags::default() });
    wait_for_condition(admin, &path, "Unbounded", "True BoundsMissing", "jobs.images").await;
    let printed = server.cli().run(&["status"]).await.stdout;
    assert!(printed.contains("jobs.images"), "{printed}");

    drop(operator);
    free_lease(admin).await;
    let _operator = server.start_operator();
    wait_for_object(admin, "the warning ends", &path, |network| condition(network, "Unbounded").is_empty()).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn claim_that_could_not_grow_limits_its_policy_before_the_disk_fills() {
    let server = ApiServer::real().await;
    let admin = &server.client;
    install(admin).await;
    install_emergency_stop(admin).await;
    create(admin, &network()).await;
    let mut created = Vec::new();
    for (name, expands, grow, words) in [
        ("fixed", false, json!({"max": "1Ti", "anyClaim": true}), "would not let claim fixed grow to 125Gi"),
        ("largest", true, json!({"max": "100Gi", "anyClaim": true}), "has reached grow.max"),
        ("written", true, json!({"max": "1Ti"}), "write anyClaim: true"),
        ("fine", true, json!({"max": "1Ti", "anyClaim": true}), ""),
    ] {
        let class = json!({"metadata": {"name": name}, "provisioner": "example.org/driver", "allowVolumeExpansion": expands});
        send(admin, "POST", "/apis/storage.k8s.io/v1/storageclasses", JSON, &class).await.unwrap();
        let size = json!({"storage": "100Gi"});
        let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name, "namespace": "default"},
            "spec": {"accessModes": ["ReadWriteOnce"], "storageClassName": name, "resources": {"requests": size}}});
        let status = path_of(&create(admin, &claim).await) + "/status";
        let claim = patch(admin, &status, &json!({"status": {"phase": "Bound", "capacity": size}})).await;
        let mut node = pod("default", name, name, NOT_POLLED);
        node["spec"]["volumes"] = json!([{"name": "data", "persistentVolumeClaim": {"claimName": name}}]);
        run_pod(admin, &node, NOT_POLLED).await;
        let fields = json!({"selector": {"matchLabels": {"app": name}}, "remediation": {"grow": grow}});
        created.push((path_of(&create(admin, &policy_with(name, &fields)).await), claim, words));
    }
    let _operator = server.start_operator_with(Flags { arguments: &["--granted=grow"], ..Flags::default() });
    for (policy, claim, words) in created {
        let limited = wait_for_condition(admin, &policy, "Limited", "True Mode", words).await;
        assert_eq!(limited.contains("spec.remediation.grow"), !words.is_empty(), "{limited}");
        assert_eq!(get(admin, &path_of(&claim)).await.unwrap(), claim);
    }
}
