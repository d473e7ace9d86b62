//! Identities, orders and groups that this version cannot read: each is reported, and affects only its own group.

use std::time::Duration;

use mainstay_signing::Phase;
use mainstay_test_support::{
    requests::{MERGE, condition, create, get, patch, path_of, send, wait_for_condition},
    wait::eventually,
};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::api_server::fixtures::{
    example::{GROUP, KEY, NAMESPACE, NETWORK},
    installation::allow_unknown_fields,
    orders::INIT,
    signing_group::SigningGroup,
};

/// Creates another group, and its identity with one change. Returns the identity's name.
async fn create_other_group(
    group: &SigningGroup,
    name: &str,
    digit: char,
    change: impl FnOnce(&mut Value),
) -> String {
    let admin = &group.server.client;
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

async fn wait_until_invalid(group: &SigningGroup, name: &str, reason: &str, words: &str) {
    let path = format!("/apis/mainstay.dev/v1alpha1/namespaces/{NAMESPACE}/failovergroups/{name}");
    wait_for_condition(&group.server.client, &path, "Invalid", &format!("True {reason}"), words).await;
}

#[tokio::test]
async fn unreadable_identity_affects_only_its_own_group() {
    let group = SigningGroup::start().await;
    allow_unknown_fields(&group.server.client, "signingidentities", &["spec", "status"]).await;
    create_other_group(&group, "wide", '1', |object| object["spec"]["window"] = json!("many")).await;
    let odd = create_other_group(&group, "odd", '2', |_| ()).await;
    let status = json!({"status": {"phase": "Sometimes", "epoch": 1, "activation": "0".repeat(32), "adopted": 0,
        "handover": "Gate", "floor": 0, "ceiling": 0, "claims": 0, "lowered": false}});
    let path = format!("/apis/mainstay.dev/v1alpha1/signingidentities/{odd}/status");
    let own = group.server.operator_client();
    let damaged = send(&own, "PATCH", &path, MERGE, &status).await.unwrap();
    let _operator = group.server.start_failover_operator();
    wait_until_invalid(&group, "wide", "Unreadable", "spec.window").await;
    wait_until_invalid(&group, "odd", "LaterRecord", "status.phase").await;
    // A record that a later version may have written cannot be adopted.
    let adopt = group.create_order(&odd, 1, "adopt", json!({"floor": 500, "assertion": "all are off"})).await;
    let (outcome, why) = group.wait_for_outcome(&adopt).await;
    assert!(outcome == "Refused" && why.contains("upgrade this one"), "{outcome}: {why}");

    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.order(&["failover", "--to", "b"]).await;
    group.wait_until_signing("b", 2).await;
    group.wait_for_condition("Invalid", "False Valid").await;
    let now = get(&group.server.client, &path).await.unwrap();
    assert_eq!(now["metadata"]["resourceVersion"], damaged["metadata"]["resourceVersion"], "it is unchanged");
    group.chain.assert_no_double_signing();
}

/// While an order is unfinished, no policy fails over.
#[tokio::test]
async fn order_of_a_later_version_is_refused_and_keeps_its_fields() {
    let group = SigningGroup::start().await;
    let (admin, own) = (&group.server.client, group.server.operator_client());
    allow_unknown_fields(&group.server.client, "signingorders", &["spec", "status"]).await;
    let spec = json!({"identity": KEY, "epoch": 1, "by": "admin", "failover": {}, "notBefore": 900});
    let order = |name: &str| {
        json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "SigningOrder",
            "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec})
    };
    let path = |name: &str| path_of(&order(name));
    for (name, outcome) in [("done", "Done"), ("accepted", "Accepted")] {
        create(admin, &order(name)).await;
        let status = json!({"status": {"outcome": outcome, "zone": "z"}});
        send(&own, "PATCH", &format!("{}/status", path(name)), MERGE, &status).await.unwrap();
    }
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    create(admin, &order("new")).await;

    for name in ["accepted", "new"] {
        let (outcome, why) = group.wait_for_outcome(&path(name)).await;
        assert!(outcome == "Refused" && why.contains("spec.notBefore"), "{outcome}: {why}");
        assert_eq!(why.contains("is not undone"), name == "accepted", "{why}");
    }
    let kept = get(admin, &path("accepted")).await.unwrap();
    assert_eq!((&kept["spec"], &kept["status"]["zone"]), (&spec, &json!("z")));
    assert_eq!(group.wait_for_outcome(&path("done")).await.0, "Done");
    group.wait_until_signing("a", 1).await;
}

/// A group that this version cannot read reports it, and its status still names the active signer.
#[tokio::test]
async fn unreadable_group_is_reported_and_does_not_fail_over() {
    let mut group = SigningGroup::start().await;
    let admin = group.server.client.clone();
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    // The network does not admit this namespace for a while.
    let before = group.get(NETWORK).await["spec"]["allowedNamespaces"].take();
    group.patch(NETWORK, &json!({"spec": {"allowedNamespaces": ["elsewhere"]}})).await;
    let why = group.wait_for_condition("Ready", "False Invalid").await;
    assert!(why.contains("does not admit the namespace validator"), "{why}");
    group.patch(NETWORK, &json!({"spec": {"allowedNamespaces": before}})).await;
    group.wait_for_condition("Ready", "True Held").await;
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    allow_unknown_fields(&admin, "failovergroups", &["spec"]).await;
    // An open watch keeps the former definition for a while, and then shows the new field only after another change.
    let began = Instant::now();
    eventually("the group is unreadable", async || {
        let annotations = json!({"now": format!("{:?}", began.elapsed())});
        let later =
            json!({"metadata": {"annotations": annotations}, "spec": {"fence": {"accept": ["SignerRefuses"]}}});
        let invalid = condition(&patch(&admin, GROUP, &later).await, "Invalid");
        if invalid.starts_with("True Unreadable") { Ok(()) } else { Err(invalid) }
    })
    .await;
    group.lose_member("a").await;
    let order = group.create_failover_order(1, Some("b")).await;
    group.server.observe_for(Duration::from_secs(70)).await;
    let why = group.wait_for_condition("Ready", "False Invalid").await;
    assert!(why.contains("does not know the field"), "{why}");
    group.wait_for_condition("Invalid", "True Unreadable").await;
    // An unreadable group does nothing, and orders are refused with the reason.
    let (outcome, why) = group.wait_for_outcome(&order).await;
    assert!(outcome == "Refused" && why.contains("val cannot be read"), "{outcome}: {why}");
    let record = group.record().await.unwrap();
    assert!(record.term.epoch.0 == 1 && matches!(record.phase, Phase::Active(_)), "{record:?}");
    assert_eq!(group.get(GROUP).await["status"]["holder"], "a", "the status still names the active signer");
}
