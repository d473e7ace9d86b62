//! The operator with objects that it cannot read, and with definitions older than itself.

use std::time::Duration;

use mainstay_core::signal::Server;
use mainstay_test_support::requests::{create, get, patch, path_of, wait_for_condition, wait_for_object};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    installation::{allow_unknown_fields, definition_path, install, install_emergency_stop},
    manifests::{self, policy_with},
    pods::{self, NOT_POLLED, run_pod, set_ready},
    server::ApiServer,
};

const POLICIES: &str = "/apis/mainstay.dev/v1alpha1/namespaces/default/nodehealthpolicies";

async fn wait_for_policy(server: &ApiServer, name: &str, kind: &str, state: &str) -> String {
    wait_for_condition(&server.client, &format!("{POLICIES}/{name}"), kind, state, "").await
}

async fn set_schema_number(server: &ApiServer, schema: &str) {
    let change = json!({"metadata": {"annotations": {"mainstay.dev/schema": schema}}});
    patch(&server.client, &definition_path("nodehealthpolicies"), &change).await;
}

#[tokio::test]
async fn unreadable_policy_or_network_does_not_affect_the_others() {
    let server = ApiServer::start().await;
    install(&server.client).await;
    allow_unknown_fields(&server.client, "nodehealthpolicies", &["spec"]).await;
    allow_unknown_fields(&server.client, "networks", &["spec"]).await;
    create(&server.client, &manifests::network()).await;
    let mut odd = manifests::network();
    odd["metadata"]["name"] = "odd".into();
    odd["spec"]["chainId"] = json!(["not", "a", "name"]);
    create(&server.client, &odd).await;
    let good: Vec<_> = (0..10).map(|n| format!("good-{n}")).collect();
    for name in &good[..5] {
        create(&server.client, &policy_with(name, &json!({}))).await;
    }
    let unreadable = [
        ("wrong-type", json!({"guard": {"maxConcurrent": "many"}}), "maxConcurrent"),
        ("unknown-value", json!({"mode": "Sometimes"}), "Sometimes"),
        ("unknown-field", json!({"guard": {"quorum": 3}}), "guard.quorum"),
    ];
    for (name, change, _) in &unreadable {
        create(&server.client, &policy_with(name, change)).await;
    }

    let _operator = server.start_operator();
    for (name, _, says) in &unreadable {
        let invalid = wait_for_policy(&server, name, "Invalid", "True").await;
        assert!(invalid.contains(says), "{name}: {invalid}");
        wait_for_policy(&server, name, "Ready", "False Invalid").await;
    }
    wait_for_condition(&server.client, &path_of(&odd), "Invalid", "True", "chainId").await;
    // An unreadable object may also arrive in an open watch.
    create(&server.client, &policy_with("late", &json!({"role": 7}))).await;
    for name in &good[5..] {
        create(&server.client, &policy_with(name, &json!({}))).await;
    }
    wait_for_policy(&server, "late", "Invalid", "True").await;
    for name in &good {
        wait_for_policy(&server, name, "Ready", "True").await;
        wait_for_policy(&server, name, "Invalid", "False").await;
    }

    // Corrected objects are used, and those that become invalid are not.
    let at = |name: &str| format!("{POLICIES}/{name}");
    patch(&server.client, &at("unknown-field"), &json!({"spec": {"guard": {"quorum": null}}})).await;
    patch(&server.client, &at("good-3"), &json!({"spec": {"mode": "Sometimes"}})).await;
    wait_for_policy(&server, "unknown-field", "Ready", "True").await;
    wait_for_policy(&server, "good-3", "Invalid", "True").await;
    let version =
        async || get(&server.client, &at("wrong-type")).await.unwrap()["metadata"]["resourceVersion"].take();
    // The status is written only once.
    let before = version().await;
    server.observe_for(Duration::from_secs(60)).await;
    assert_eq!(version().await, before);
}

#[tokio::test]
async fn operator_only_observes_while_the_definitions_are_older() {
    let server = ApiServer::start().await;
    install(&server.client).await;
    set_schema_number(&server, "0").await;
    create(&server.client, &manifests::network()).await;
    let rules = json!([{"name": "not-ready", "signal": "ready", "below": 1, "for": "1s"}]);
    create(&server.client, &policy_with("rpc", &json!({"mode": "Enforce", "rules": rules}))).await;
    install_emergency_stop(&server.client).await;
    let pod = run_pod(&server.client, &pods::pod("default", "rpc-0", "gaiad", NOT_POLLED), NOT_POLLED).await;
    set_ready(&server.client, &pod, false).await;

    let _operator = server.start_operator();
    let wait_for_guard = async |blocks: bool| {
        let is_wanted = |policy: &Value| {
            let target = &policy["status"]["targets"][0];
            target["verdict"] == "Unhealthy" && (target["guard"] == "OldSchema") == blocks
        };
        let what = format!("the guard OldSchema blocks: {blocks}");
        wait_for_object(&server.client, &what, &format!("{POLICIES}/rpc"), is_wanted).await["status"]["targets"][0]
            .take()
    };
    let blocked = wait_for_guard(true).await;
    assert!(blocked["guardMessage"].as_str().unwrap().contains("upgrade the chart"), "{blocked}");
    server.wait_for_log("it only observes").await;
    set_schema_number(&server, &mainstay_resources::SCHEMA.to_string()).await;
    wait_for_guard(false).await;
}

/// A remediation that this version cannot read blocks neither the others nor the uninstallation.
#[tokio::test]
async fn uninstall_removes_the_finalizer_of_an_unreadable_remediation() {
    let server = ApiServer::start().await;
    install(&server.client).await;
    allow_unknown_fields(&server.client, "noderemediations", &["spec"]).await;
    let mut paths = Vec::new();
    for (name, broken) in [("odd", true), ("plain", false)] {
        let mut object = manifests::remediation();
        object["metadata"]["name"] = name.into();
        object["metadata"]["finalizers"] = json!(["mainstay.dev/remediation"]);
        if broken {
            object["spec"]["attempt"] = json!("first");
        }
        create(&server.client, &object).await;
        paths.push(path_of(&object));
    }
    let ended = mainstay::cli::retire::retire(&server.client, "default/mainstay", &[], Server(0)).await.unwrap();
    assert_eq!(ended, 2);
    for path in paths {
        let object = get(&server.client, &path).await.unwrap();
        assert!(object["metadata"]["finalizers"].as_array().is_none_or(Vec::is_empty), "{object}");
    }
}

/// A remediation that a later version began and did not end, with a field that this one does not know.
#[tokio::test]
async fn remediation_of_a_later_version_ends_at_its_deadline() {
    let server = ApiServer::start().await;
    install(&server.client).await;
    allow_unknown_fields(&server.client, "noderemediations", &["spec"]).await;
    create(&server.client, &manifests::network()).await;
    create(&server.client, &manifests::policy()).await;
    let mut object = manifests::remediation();
    object["spec"]["snapshot"] = json!("before");
    object["metadata"]["finalizers"] = json!(["mainstay.dev/remediation"]);
    create(&server.client, &object).await;
    let path = "/apis/mainstay.dev/v1alpha1/namespaces/default/noderemediations/rpc-0-a";
    let status = json!({"status": {"phase": "Verifying", "deadline": 1_000_000}});
    patch(&server.client, &format!("{path}/status"), &status).await;
    let uid = get(&server.client, path).await.unwrap()["metadata"]["uid"].take();
    let mut ledger = manifests::ledger();
    let policy = json!({"namespace": "default", "name": "rpc", "uid": "u"});
    ledger["spec"] = json!({"installation": "mainstay-system/mainstay", "seats": [{"slot": "rpc-0", "since": 1,
        "deadline": 9_999_999_999_999_i64, "previousAt": 0, "policy": policy,
        "remediation": {"namespace": "default", "name": "rpc-0-a", "uid": uid}}]});
    create(&server.client, &ledger).await;

    let _operator = server.start_operator();
    let has_ended = |object: &Value| object["metadata"]["finalizers"][0].is_null();
    let object = wait_for_object(&server.client, "the finalizer is removed", path, has_ended).await;
    assert_eq!(
        (&object["status"]["phase"], &object["status"]["reason"]),
        (&json!("Failed"), &json!("LaterVersion"))
    );
    assert_eq!(object["spec"]["snapshot"], "before", "its other fields are kept");
    let ledger = get(&server.client, &path_of(&ledger)).await.unwrap();
    assert!(ledger["spec"]["seats"].as_array().is_none_or(Vec::is_empty), "{ledger}");
}
