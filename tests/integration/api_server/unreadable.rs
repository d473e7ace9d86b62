//! A signing identity that this version cannot read affects only its own group, and such an order is refused.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::api_server::{
    group::{Group, SOON},
    stage::{KEY, MERGE, NAMESPACE, collection, create, get, send, try_to},
};

/// Lets a kind have any fields, as a later version of the definition might.
async fn loosen(group: &Group, plural: &str) {
    let path = format!("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{plural}.mainstay.dev");
    let admin = &group.stage.server.client;
    let mut definition = get(admin, &path).await.unwrap();
    for part in ["spec", "status"] {
        let place = format!("/spec/versions/0/schema/openAPIV3Schema/properties/{part}");
        *definition.pointer_mut(&place).unwrap() =
            json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    }
    send(admin, "PUT", &path, "application/json", &definition).await.unwrap();
    // The definition takes effect with a delay.
    tokio::time::sleep(Duration::from_secs(3)).await;
}

/// Creates another group, and its identity with one change. Returns the identity's name.
async fn another(group: &Group, name: &str, digit: char, change: impl FnOnce(&mut Value)) -> String {
    let admin = &group.stage.server.client;
    let identity = format!("demo-1.{}", digit.to_string().repeat(64));
    let mut object = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningIdentity",
        "metadata": {"name": identity},
        "spec": {"network": "demo", "namespace": NAMESPACE, "group": name, "window": 20}});
    change(&mut object);
    create(admin, &object).await;
    let of = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"network": "demo", "identity": identity, "handover": {"gate": {}},
            "members": [{"name": "c", "statefulSet": "val-c"}, {"name": "d", "statefulSet": "val-d"}]}});
    create(admin, &of).await;
    identity
}

async fn is_invalid(group: &Group, name: &str, reason: &str, words: &str) {
    let path = format!("/apis/mainstay.dev/v1alpha1/namespaces/{NAMESPACE}/failovergroups/{name}");
    let begun = Instant::now();
    loop {
        let found = get(&group.stage.server.client, &path).await.unwrap();
        let all = found["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let invalid = all.into_iter().find(|of| of["type"] == "Invalid").unwrap_or_default();
        let says = invalid["message"].as_str().unwrap_or_default();
        if invalid["status"] == "True" && invalid["reason"] == reason && says.contains(words) {
            return;
        }
        assert!(begun.elapsed() < SOON, "{name}: {invalid}\n{}", group.stage.server.log());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

// P11, for identities.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_identity_that_cannot_be_read_concerns_its_own_group() {
    let group = Group::new().await;
    loosen(&group, "signingidentities").await;
    another(&group, "wide", '1', |object| object["spec"]["window"] = json!("many")).await;
    let odd = another(&group, "odd", '2', |_| ()).await;
    let status = json!({"status": {"phase": "Sometimes", "epoch": 1, "activation": "0".repeat(32), "adopted": 0,
        "handover": "Gate", "floor": 0, "ceiling": 0, "claims": 0, "lowered": false}});
    let path = format!("/apis/mainstay.dev/v1alpha1/signingidentities/{odd}/status");
    let own = group.stage.server.own_account();
    let spoilt = send(&own, "PATCH", &path, MERGE, &status).await.unwrap();
    let _operator = group.stage.server.operator_of_groups("one");
    is_invalid(&group, "wide", "Unreadable", "spec.window").await;
    is_invalid(&group, "odd", "LaterRecord", "status.phase").await;
    // A record that a later version may have written cannot be adopted.
    let adopt = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
        "metadata": {"generateName": "odd-", "namespace": NAMESPACE},
        "spec": {"identity": odd, "epoch": 1, "by": "admin", "adopt": {"floor": 500, "assertion": "all are off"}}});
    let adopt = create(&group.stage.server.client, &adopt).await;
    let adopt = format!("{}/{}", collection(&adopt), adopt["metadata"]["name"].as_str().unwrap());
    let (outcome, why) = group.answer(&adopt).await;
    assert!(outcome == "Refused" && why.contains("upgrade this one"), "{outcome}: {why}");

    group.ordered(&["init", "val", "-n", NAMESPACE, "--assert", "the key was made today"]).await;
    group.signs("a", 1).await;
    group.ordered(&["failover", "val", "-n", NAMESPACE, "--to", "b"]).await;
    group.signs("b", 2).await;
    group.says("Invalid", "False Valid").await;
    let now = get(&group.stage.server.client, &path).await.unwrap();
    assert_eq!(now["metadata"]["resourceVersion"], spoilt["metadata"]["resourceVersion"], "it is unchanged");
    group.chain.has_no_conflict();
}

/// While an order is unfinished, no policy fails over.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn order_of_a_later_version_is_refused_and_keeps_its_fields() {
    let group = Group::new().await;
    let (admin, own) = (&group.stage.server.client, group.stage.server.own_account());
    loosen(&group, "signingorders").await;
    let spec = json!({"identity": KEY, "epoch": 1, "by": "admin", "failover": {}, "notBefore": 900});
    let order = |name: &str| {
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
            "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec})
    };
    let path = |name: &str| format!("{}/{name}", collection(&order(name)));
    let begun = Instant::now();
    while let Err(error) = try_to(admin, &order("new")).await {
        assert!(begun.elapsed() < SOON, "{error}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    for (name, outcome) in [("done", "Done"), ("accepted", "Accepted")] {
        create(admin, &order(name)).await;
        let status = json!({"status": {"outcome": outcome, "zone": "z"}});
        send(&own, "PATCH", &format!("{}/status", path(name)), MERGE, &status).await.unwrap();
    }
    let _operator = group.stage.server.operator_of_groups("one");
    group.ordered(&["init", "val", "-n", NAMESPACE, "--assert", "the key was made today"]).await;
    create(admin, &order("new")).await;

    for name in ["accepted", "new"] {
        let (outcome, why) = group.answer(&path(name)).await;
        assert!(outcome == "Refused" && why.contains("spec.notBefore"), "{outcome}: {why}");
        assert_eq!(why.contains("is not undone"), name == "accepted", "{why}");
    }
    let kept = get(admin, &path("accepted")).await.unwrap();
    assert_eq!((&kept["spec"], &kept["status"]["zone"]), (&spec, &json!("z")));
    assert_eq!(group.answer(&path("done")).await.0, "Done");
    group.signs("a", 1).await;
}
