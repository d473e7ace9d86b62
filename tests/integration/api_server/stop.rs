//! `mainstay stop` and `mainstay resume` (by its former name `go`), with the objects of the chart.

use std::time::Duration;

use kube::Client;
use mainstay_test_support::chart::template;
use serde_json::{Value, json};

use crate::api_server::{
    apiserver::ApiServer,
    stage::{MERGE, create, get, send},
};

fn path(namespace: &str, name: &str) -> String {
    format!("/api/v1/namespaces/{namespace}/configmaps/{name}")
}

/// The emergency stop, which the operator process of a namespace reads before every action.
async fn stopped(client: &Client, namespace: &str) -> Value {
    let map = get(client, &path(namespace, "mainstay-stop")).await.unwrap();
    map["metadata"]["annotations"]["mainstay.dev/stop"].clone()
}

/// Creates the `ConfigMaps` of an installation in its own namespace. `released`: as charts up to 0.1.0 did.
async fn install(client: &Client, namespace: &str, released: bool) {
    create(client, &json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})).await;
    for mut object in template("mainstay", namespace, &json!({})).unwrap() {
        if object["kind"] == "ConfigMap" {
            if released {
                // Those charts did not label the `ConfigMap` of the emergency stop.
                object["metadata"]["labels"].as_object_mut().unwrap().remove("app.kubernetes.io/component");
            }
            create(client, &object).await;
        }
    }
}

/// Lets admission control reject every change of a `ConfigMap` in this namespace.
async fn refuse(client: &Client, namespace: &str) {
    let kind = |kind: &str, spec: Value| json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "frozen"}, "spec": spec});
    let rule =
        json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["configmaps"]});
    let policy = json!({"matchConstraints": {"resourceRules": [rule]},
        "validations": [{"expression": "false", "message": "nothing is changed on Fridays"}]});
    let place = json!({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}});
    let binding = json!({"policyName": "frozen", "validationActions": ["Deny"], "matchResources": place});
    create(client, &kind("ValidatingAdmissionPolicy", policy)).await;
    create(client, &kind("ValidatingAdmissionPolicyBinding", binding)).await;
    let change = json!({"metadata": {"annotations": {"a": "b"}}});
    let dry_run = format!("{}?dryRun=All", path(namespace, "mainstay-stop"));
    let mut tries = 300;
    while send(client, "PATCH", &dry_run, MERGE, &change).await.is_ok() {
        tries -= 1;
        assert!(tries > 0, "the policy is not in force");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test]
#[ignore = "needs the real API server: KUBEBUILDER_ASSETS, and helm"]
async fn a_stop_reaches_the_other_installations_when_one_refuses() {
    let server = ApiServer::start().await;
    let client = &server.client;
    for (namespace, released) in [("first", true), ("second", false), ("third", false)] {
        install(client, namespace, released).await;
    }
    refuse(client, "second").await;
    let run = |arguments: &[&str], installation: &str| {
        let output = server.mainstay(arguments).env("MAINSTAY_INSTALLATION", installation).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code(), text(output.stdout), text(output.stderr))
    };

    let (code, reached, not_reached) = run(&["stop", "--all-namespaces", "--why", "chain halt"], "");
    assert_eq!(code, Some(2), "{reached}{not_reached}");
    for namespace in ["first", "third"] {
        assert!(reached.contains(&format!("{namespace}/mainstay: stopped")), "{reached}{not_reached}");
        assert_eq!(stopped(client, namespace).await, "chain halt", "{namespace}");
    }
    assert!(!reached.contains("second"), "{reached}");
    assert!(not_reached.contains("second/mainstay: NOT stopped: 422"), "{not_reached}");
    assert!(not_reached.contains("nothing is changed on Fridays"), "{not_reached}");
    assert!(
        not_reached.contains("kubectl annotate --field-manager=mainstay-stop configmap mainstay-stop -n second"),
        "{not_reached}"
    );
    assert!(stopped(client, "second").await.is_null());
    let config = get(client, &path("first", "mainstay-config")).await.unwrap();
    assert!(config["metadata"]["annotations"].is_null(), "{config}");

    // The installation is named by its namespace, or by the variable that the chart's notes export.
    let (code, reached, _) = run(&["go", "--namespace", "first"], "");
    assert_eq!((code, reached.as_str()), (Some(0), "first/mainstay: resumed\n"));
    let (code, reached, _) = run(&["go"], "third/mainstay");
    assert_eq!((code, reached.as_str()), (Some(0), "third/mainstay: resumed\n"));
    for namespace in ["first", "third"] {
        assert!(stopped(client, namespace).await.is_null(), "{namespace}");
    }
    let (code, _, error) = run(&["stop", "--why", "x", "--namespace", "default"], "");
    assert_eq!(code, Some(2));
    assert!(error.contains("no installation of Mainstay in namespace default"), "{error}");
}
