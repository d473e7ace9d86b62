//! Orders that cannot be carried out are refused, with a reason.

use mainstay_test_support::requests::create;
use serde_json::json;

use crate::api_server::fixtures::{
    example::{KEY, NAMESPACE},
    orders::INIT,
    signing_group::SigningGroup,
};

#[tokio::test]
async fn order_for_an_unknown_or_invalid_group_is_refused() {
    let group = SigningGroup::start().await;
    let lost = format!("demo-1.{}", "3".repeat(64));
    let of = json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "FailoverGroup",
        "metadata": {"name": "lost", "namespace": NAMESPACE},
        "spec": {"network": "demo", "identity": lost, "handover": {"gate": {}},
            "members": [{"name": "c", "statefulSet": "val-c"}, {"name": "d", "statefulSet": "val-d"}]}});
    create(&group.server.client, &of).await;
    let mistyped = KEY.replace("d75a", "d75b");
    let orders = [
        group.create_order(&mistyped, 1, "failover", json!({})).await,
        group.create_order(&lost, 1, "failover", json!({})).await,
    ];
    let _operator = group.server.start_failover_operator();

    let (outcome, why) = group.wait_for_outcome(&orders[0]).await;
    assert_eq!(outcome, "Refused");
    assert!(
        why.contains(&format!("has the identity {mistyped}")) && why.contains(&format!("val has {KEY}")),
        "{why}"
    );
    let (outcome, why) = group.wait_for_outcome(&orders[1]).await;
    assert_eq!(outcome, "Refused");
    assert!(why.contains("FailoverGroup lost is invalid") && why.contains("there is no SigningIdentity"), "{why}");

    // A later one is refused, too. Meanwhile, a valid order is carried out.
    let later = group.create_order(&mistyped, 1, "failover", json!({})).await;
    group.order(&INIT).await;
    group.wait_until_signing("a", 1).await;
    assert_eq!(group.wait_for_outcome(&later).await.0, "Refused");
}
