//! Members of a failover group whose pods belong to other operators.

use mainstay_test_support::requests::{MERGE, send};
use serde_json::json;

use crate::api_server::fixtures::{
    example::{Example, GROUP, pass_to_operator, pod_path},
    orders::INIT,
    server::ApiServer,
    signing_group::SigningGroup,
};

#[tokio::test]
async fn pods_of_another_operator_take_over_from_each_other() {
    let mut group = SigningGroup::start().await;
    for member in ["a", "b"] {
        group.lose_member(member).await;
        group.start_member_with(member, pass_to_operator).await;
    }
    let members = json!([{"name": "a", "pod": "val-a-0"}, {"name": "b", "pod": "val-b-0"}]);
    group.patch(GROUP, &json!({"spec": {"members": members}})).await;
    let _operator = group.server.start_failover_operator();
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    group.order(&["failover", "--to", "b"]).await;
    let (second, _) = group.wait_until_signing("b", 2).await;

    // Its operator replaces the pod without waiting for its end. The name is the same, and gives no right to the term.
    group.lose_member("b").await;
    group.start_member_with("b", pass_to_operator).await;
    let (third, _) = group.wait_until_signing("b", 3).await;
    assert!(third.floor >= second.ceiling, "{third:?}");

    // The signer runs on without a pod.
    group.patch(GROUP, &json!({"spec": {"automatic": true}})).await;
    group.delete_by_force(&pod_path("b")).await;
    group.wait_until_signing("a", 4).await;
    group.chain.assert_no_double_signing();
}

#[tokio::test]
async fn pod_is_a_member_only_of_a_handover_without_a_finalizer() {
    let example = Example::install(ApiServer::start().await).await;
    let path = format!("{GROUP}?dryRun=All");
    let change = async |spec| send(&example.server.client, "PATCH", &path, MERGE, &json!({"spec": spec})).await;
    let members = json!([{"name": "a", "statefulSet": "val-a"}, {"name": "b", "pod": "nibiru-validator"}]);
    for way in ["launcher", "keymanager", "solanaIdentity"] {
        let error = change(json!({"members": members, "handover": {"gate": null, way: {}}})).await.unwrap_err();
        assert!(error.contains("write statefulSet for each member"), "{way}: {error}");
    }
    for (way, settings) in [("label", json!({"service": "signer"})), ("job", json!({"cronJob": "handover"}))] {
        let mut handover = json!({"gate": null, "label": null});
        handover[way] = settings;
        change(json!({"members": members, "handover": handover})).await.unwrap();
    }
    for member in [json!({"name": "a"}), json!({"name": "a", "statefulSet": "val-a", "pod": "val-a-0"})] {
        let error = change(json!({"members": [member]})).await.unwrap_err();
        assert!(error.contains("write either statefulSet: NAME or pod: NAME"), "{error}");
    }
}
