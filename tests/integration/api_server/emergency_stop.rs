//! `mainstay stop` and `mainstay resume`, with the objects of the chart.

use kube::Client;
use mainstay_test_support::chart::template;
use mainstay_test_support::requests::{MERGE, create, get, path_of, send, wait_for_rejection};
use serde_json::{Value, json};

use crate::api_server::fixtures::{installation::create_namespace, server::ApiServer};

fn path(namespace: &str, name: &str) -> String {
    format!("/api/v1/namespaces/{namespace}/configmaps/{name}")
}

/// The emergency stop, which the operator process of a namespace reads before every action.
async fn stop_reason(client: &Client, namespace: &str) -> Value {
    let map = get(client, &path(namespace, "mainstay-stop")).await.unwrap();
    map["metadata"]["annotations"]["mainstay.dev/stop"].clone()
}

/// Creates the `ConfigMaps` of an installation in its own namespace. `released`: as charts up to 0.1.0 did.
async fn install_config_maps(client: &Client, namespace: &str, released: bool) {
    create_namespace(client, namespace).await;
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
async fn reject_changes(client: &Client, namespace: &str) {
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
    wait_for_rejection("Fridays", async || send(client, "PATCH", &dry_run, MERGE, &change).await).await;
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn stop_reaches_the_other_installations_if_one_rejects_it() {
    let server = ApiServer::real().await;
    let client = &server.client;
    for (namespace, released) in [("first", true), ("second", false), ("third", false)] {
        install_config_maps(client, namespace, released).await;
    }
    reject_changes(client, "second").await;
    let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "mainstay", "namespace": "first"}});
    create(client, &lease).await;
    let on_lease = async || {
        get(client, &path_of(&lease)).await.unwrap()["metadata"]["annotations"]["mainstay.dev/stop"].clone()
    };
    let run = async |arguments: &[&str], installation| {
        let mut cli = server.cli();
        cli.installation = installation;
        let output = cli.run(arguments).await;
        (output.code, output.stdout, output.stderr)
    };

    let (code, reached, not_reached) = run(&["stop", "--all-namespaces", "--why", "chain halt"], "").await;
    assert_eq!(code, Some(2), "{reached}{not_reached}");
    for namespace in ["first", "third"] {
        assert!(reached.contains(&format!("{namespace}/mainstay: stopped")), "{reached}{not_reached}");
        assert_eq!(stop_reason(client, namespace).await, "chain halt", "{namespace}");
    }
    assert_eq!(on_lease().await, "chain halt");
    assert!(!reached.contains("second"), "{reached}");
    assert!(not_reached.contains("second/mainstay: NOT stopped: 422"), "{not_reached}");
    assert!(not_reached.contains("nothing is changed on Fridays"), "{not_reached}");
    assert!(
        not_reached.contains("kubectl annotate --field-manager=mainstay-stop configmap mainstay-stop -n second"),
        "{not_reached}"
    );
    assert!(stop_reason(client, "second").await.is_null());
    let config = get(client, &path("first", "mainstay-config")).await.unwrap();
    assert!(config["metadata"]["annotations"].is_null(), "{config}");

    // The installation is named by its namespace, or by the variable that the chart's notes export.
    let (code, reached, _) = run(&["resume", "--namespace", "first"], "").await;
    assert_eq!((code, reached.as_str()), (Some(0), "first/mainstay: resumed\n"));
    assert_eq!(on_lease().await, Value::Null);
    let (code, reached, _) = run(&["resume"], "third/mainstay").await;
    assert_eq!((code, reached.as_str()), (Some(0), "third/mainstay: resumed\n"));
    for namespace in ["first", "third"] {
        assert!(stop_reason(client, namespace).await.is_null(), "{namespace}");
    }
    let (code, _, error) = run(&["stop", "--why", "x", "--namespace", "default"], "").await;
    assert_eq!(code, Some(2));
    assert!(error.contains("no installation of Mainstay in namespace default"), "{error}");
}
