//! Who may write which failover groups.

use std::{fs, path::Path};

use mainstay_test_support::chart::documents;
use mainstay_test_support::requests::{MERGE, create, dry_run, send, wait_for_rejection};
use serde_json::{Value, json};

use crate::api_server::fixtures::{
    example::{Example, GROUP, NAMESPACE, example_manifests},
    server::ApiServer,
};

const FORBIDDEN: &str = "may not order failovers in namespace validator";

/// An account that may write groups, and one that may also order failovers.
async fn writers(example: &Example) -> [kube::Client; 2] {
    let admin = &example.server.client;
    let rbac = "rbac.authorization.k8s.io";
    for (name, verbs) in
        [("dev", json!(["create", "get", "patch"])), ("lead", json!(["create", "get", "patch", "failover"]))]
    {
        for object in [
            json!({"apiVersion": "v1", "kind": "ServiceAccount"}),
            json!({"apiVersion": format!("{rbac}/v1"), "kind": "Role",
                "rules": [{"apiGroups": ["mainstay.dev"], "resources": ["failovergroups"], "verbs": verbs}]}),
            json!({"apiVersion": format!("{rbac}/v1"), "kind": "RoleBinding",
                "roleRef": {"apiGroup": rbac, "kind": "Role", "name": name},
                "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": NAMESPACE}]}),
        ] {
            let mut object = object;
            object["metadata"] = json!({"name": name, "namespace": NAMESPACE});
            create(admin, &object).await;
        }
    }
    [example.account_client("dev", None).await, example.account_client("lead", None).await]
}

fn group() -> Value {
    let mut group = example_manifests().into_iter().find(|object| object["kind"] == "FailoverGroup").unwrap();
    group["metadata"]["name"] = json!("another");
    group
}

/// Changes that decide which member signs, or allow automatic failovers.
fn signing_changes() -> [(&'static str, Value); 5] {
    let members = |members: Value| json!({"members": members});
    [
        ("the active signer is removed", members(json!([{"name": "b", "statefulSet": "val-b"}]))),
        (
            "another StatefulSet for the same member",
            members(json!([{"name": "a", "statefulSet": "val-x"}, {"name": "b", "statefulSet": "val-b"}])),
        ),
        (
            "another order of preference",
            members(json!([{"name": "b", "statefulSet": "val-b"}, {"name": "a", "statefulSet": "val-a"}])),
        ),
        ("another key", json!({"identity": format!("demo-1.{}", "ab".repeat(32))})),
        ("automatic failovers", json!({"automatic": true})),
    ]
}

#[tokio::test]
#[ignore = "needs the real API server (KUBEBUILDER_ASSETS) and Helm"]
async fn change_of_who_signs_needs_the_right_to_order_failovers() {
    let example = Example::install(ApiServer::real().await).await;
    let [dev, lead] = writers(&example).await;
    let dry = format!("{GROUP}?dryRun=All");
    let change = async |client: &kube::Client, spec: &Value| {
        send(client, "PATCH", &dry, MERGE, &json!({"spec": spec})).await
    };
    let [.., (_, automatic)] = signing_changes();
    wait_for_rejection(FORBIDDEN, async || change(&dev, &automatic).await).await;
    for (title, spec) in signing_changes() {
        let error = change(&dev, &spec).await.expect_err(title);
        assert!(
            error.contains(FORBIDDEN) && error.contains("the verb failover on failovergroups"),
            "{title}: {error}"
        );
        change(&lead, &spec).await.unwrap_or_else(|error| panic!("{title}: {error}"));
    }
    // Otherwise, the group could be deleted and created again with other members.
    let error = dry_run(&dev, &group()).await.unwrap_err();
    assert!(error.contains(FORBIDDEN), "{error}");
    dry_run(&lead, &group()).await.unwrap();

    // Other changes need only the right to write the group. So does disabling automatic failovers.
    change(&dev, &json!({"notify": ["night"], "standby": {"maxLag": 5}})).await.unwrap();
    send(&dev, "PATCH", GROUP, MERGE, &json!({"metadata": {"annotations": {"note": "x"}}})).await.unwrap();
    send(&lead, "PATCH", GROUP, MERGE, &json!({"spec": automatic})).await.unwrap();
    change(&dev, &json!({"automatic": true, "notify": []})).await.expect("it was automatic before");
    change(&dev, &json!({"automatic": false})).await.expect("automatic failovers may be disabled");
}

#[tokio::test]
async fn single_member_has_no_automatic_successor() {
    let example = Example::install(ApiServer::start().await).await;
    let admin = &example.server.client;
    let mut alone = group();
    alone["spec"]["members"].as_array_mut().unwrap().truncate(1);
    dry_run(admin, &alone).await.expect("it may have one member if it is not automatic");
    alone["spec"]["automatic"] = json!(true);
    let error = dry_run(admin, &alone).await.unwrap_err();
    assert!(error.contains("a group with one member cannot fail over: name another one in members"), "{error}");
    // These handover methods have proofs that need no operator, so with two members they can be automatic.
    for way in ["gate", "launcher", "keymanager"] {
        let mut two = group();
        (two["spec"]["automatic"], two["spec"]["handover"]) = (json!(true), json!({way: {}}));
        dry_run(admin, &two).await.unwrap_or_else(|error| panic!("{way}: {error}"));
    }
}

#[tokio::test]
async fn manifests_of_the_documentation_are_accepted() {
    let example = Example::install(ApiServer::start().await).await;
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/failover");
    let mut accepted = 0;
    for file in fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()) {
        if file.extension().is_none_or(|ending| ending != "md") {
            continue;
        }
        let text = fs::read_to_string(&file).unwrap();
        let blocks = text.split("```yaml\n").skip(1).map(|block| block.split("```").next().unwrap());
        let whole = |object: &Value| object["apiVersion"].is_string() && object["metadata"]["name"].is_string();
        for mut object in blocks.flat_map(documents).filter(whole) {
            if object["metadata"]["namespace"].is_string() {
                object["metadata"]["namespace"] = json!(NAMESPACE);
            }
            dry_run(&example.server.client, &object)
                .await
                .unwrap_or_else(|error| panic!("{}: {error}", file.display()));
            accepted += 1;
        }
    }
    assert!(accepted >= 4, "{accepted}");
}
